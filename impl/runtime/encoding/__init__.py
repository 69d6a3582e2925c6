"""Serialization: the codec, snapshot chunks, and deltas between records."""
