"""The transition tables that the kernel reads, and the Python objects that fill them on demand.

``steps.Tables`` is the entry point. It owns one instance of each class below. Each class depends
only on those listed before it:

- ``native.NativeTables``: the arrays, and their growth.
- ``reduction.Reduction``: whether the search is reduced, and whether it must restart.
- ``interning.Interner``: numbers for local states, messages, observations and operations.
- ``canonical.Canonicalizer``: the representative of a state under symmetry.
- ``evaluations.Evaluations``: cached results of properties.
- ``outcomes.OutcomeEncoder`` and ``outcomes.OutcomeTable``: handler results as transition records.
- ``handler_cache.HandlerCache``: calls handlers on a cache miss, and tracks dead messages.
- ``auxiliary.AuxiliarySlots``: operations on the history variable and the budgets.
"""
