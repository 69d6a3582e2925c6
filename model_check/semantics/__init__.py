"""The reference semantics of a model: effects, faults, budgets and global states."""
