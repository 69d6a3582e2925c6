"""Deployment: presets of protocols, founding a cluster, local nodes, and disaster recovery."""
