"""Deployment: presets of protocols, local and embedded nodes, and disaster recovery."""
