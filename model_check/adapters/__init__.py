"""Adapters: protocols that run code which was not written for paxiom."""
