"""Nodes that wait, in the tasks of asyncio or in threads."""
