"""Analyses of traces and results: replay, comparison and end-to-end verification."""
