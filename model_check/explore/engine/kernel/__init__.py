"""The inner loops of the engine, compiled by Numba.

These terms and parameter names are used throughout:

- A state has ``slots`` *slots*: one per node, then one for the history and one for the budgets.
- A *component* is the value of a slot, a pair (local state, inbox). Components are interned, as in
  Spin's collapse compression. ``ids`` holds the *index* of each slot's component. An index is
  unique only within its slot; ``g = index * slots + slot`` is the component's global number.
- ``c`` is :class:`.maps.Components`, the tables that all shards share. ``record`` is the offset of
  a transition in ``c.transitions``; :mod:`.encoding` defines its format.
- A packed state is ``width`` 64-bit words, with bit fields given by :class:`.states.Layout`.
- A *superstep* is one iteration of the search: expand states, insert their successors, and compute
  the table entries that were missing.

The covering search, in :mod:`.covering`, has states and tables of its own.

Docstrings give array parameters as ``name: dtype[shape]``; the arrays in a named tuple are
described where the tuple is defined. All arrays are C-contiguous. A function never allocates
memory, and it mutates only what its docstring lists as mutated. Boolean options of entry points are
passed as integers.
"""
