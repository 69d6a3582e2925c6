"""The reference semantics of a model: what its states and steps are, in plain Python.

Every search, walk and replay takes its steps from here. To follow one step, read in this order:

1. declarations.py and states.py: the state of a node, its events, and the state of the system.
2. queries.py and timing.py: which events may occur next.
3. execution.py and effects.py: the call of a handler, and the ways in which a fault cuts it short.
4. outcomes.py: all that one event can do at one node.
5. global_state.py: how an outcome changes the network (channels.py), the history (history.py) and
   the budgets (budgets.py).
6. evaluation.py: the properties, in a state or on a step.
7. trace.py and cursor.py: a whole behaviour, and a position in one.

The other modules each add one thing. For the environment, they are connections.py, byzantine.py,
fairness.py, partial_synchrony.py with gst.py, and adapter.py. For the user's values, shapes.py
takes them apart, and values.py, annotations.py and rounds.py compare, check and renumber them.
interning.py shares equal values. purity/ tests that the user's code keeps its contract, since its
results are cached.
"""
