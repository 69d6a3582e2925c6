"""The transition tables that the kernel reads, and the Python objects that fill them on demand.

``steps.Tables`` is the entry point. It owns one instance of each class below. Each class depends
only on those listed before it:

- ``native.NativeTables``: allocates and grows the arrays that the kernel reads.
- ``reduction.Reduction``: records whether the search is reduced and whether it must restart.
- ``interning.Interner``: assigns numbers to local states, messages, observations and operations.
- ``canonical.Canonicalizer``: finds the representative of a state under symmetry.
- ``evaluations.Evaluations``: caches the results of properties.
- ``outcomes.OutcomeEncoder`` and ``outcomes.OutcomeTable``: encode handler results as transition
  records, and store them.
- ``handler_cache.HandlerCache``: calls handlers on a cache miss, and tracks dead messages.
- ``auxiliary.AuxiliarySlots``: applies operations to the history variable and the budgets.
"""
