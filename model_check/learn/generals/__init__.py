"""The Byzantine generals problem."""
