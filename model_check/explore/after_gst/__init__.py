"""The search after GST, on states that are tuples of numbers.

The plain search builds each state from Python objects, and asks the semantics about it as a whole.
But most of its questions concern one node or one message, and have been asked before. This search
asks the semantics each distinct question once, and looks the answer up from then on. With
``--reference``, the plain search runs instead, as its oracle.

Read the modules in this order:

- tables.py numbers the parts of a state, and takes steps on those numbers.
- search.py visits the states, and space.py hands their graph to the check of temporal properties.
- views.py evaluates the properties, and ample.py leaves out orders that they cannot tell apart.
- rounds.py renumbers unbounded rounds, and orbits.py leaves out symmetric starts. Each assumes that
  the model's code treats some states alike, and tests that with behaviour.py.
"""
