"""Analyses of traces and results: replay, shrinking, comparison and end-to-end verification."""
