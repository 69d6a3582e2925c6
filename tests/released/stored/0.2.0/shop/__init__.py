"""A shop, whose service lives in a package."""
