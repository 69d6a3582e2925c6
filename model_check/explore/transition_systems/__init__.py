"""The searches of a transition system, which call its actions directly.

:mod:`.batched` is the usual search, and runs on many cores. :mod:`.in_memory` is for what that
search cannot do, such as liveness.
"""
