# Runs the ruff that make dev installs. To enable: pre-commit install
minimum_pre_commit_version: 4.4.0  # the first with the language "unsupported", formerly "system"
repos:
  - repo: local
    hooks:
      - id: ruff-check
        name: ruff check
        entry: .venv/bin/ruff check --fix --force-exclude
        language: unsupported
        types_or: [python, pyi]
      - id: ruff-format
        name: ruff format
        entry: .venv/bin/ruff format --force-exclude
        language: unsupported
        types_or: [python, pyi]
