"""What knows nothing of models: errors, files, JSON values, and the layout of text."""
