"""A small first-order language in which specs of protocols are written.

:mod:`~paxiom.spec.logic.formulas` defines sorts, relations and formulas,
:mod:`~paxiom.spec.logic.rewriting` traverses formulas and substitutes into them,
:mod:`~paxiom.spec.logic.system` defines specs and their actions,
:mod:`~paxiom.spec.logic.structure` evaluates them in finite structures, and
:mod:`~paxiom.spec.logic.text` prints them in mathematical notation.
"""
