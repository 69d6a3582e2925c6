"""A reader of specs in the format of mypyvy; :func:`pyv.reader.read` is its entry point."""
