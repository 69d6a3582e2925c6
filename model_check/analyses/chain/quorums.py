"""Prove the theorems about quorums."""

import time
from collections.abc import Callable
from typing import Final

from paxiom.model_check.analyses.chain.records import (
    ProofVerdict,
    QuorumProofs,
    Theorem,
    WeakenedTheorem,
    worst,
)
from paxiom.model_check.analyses.chain.specs import CROSS_CHECK
from paxiom.proofs.quorum import THEOREMS, prove
from paxiom.proofs.quorum.counting import Statement, format_conjunction
from paxiom.proofs.solving import in_parallel

QUORUM: Final = "quorum"  # the command-line name for the collection of quorum theorems


def prove_quorums(
    count: Callable[[int], None], *, cross_check: bool, workers: int | None = None
) -> QuorumProofs:
    """Prove all theorems; after Ctrl-C, return the results so far."""
    start, complete = time.perf_counter(), True
    theorems: list[Theorem] = []
    try:
        for each in in_parallel(
            lambda statement: prove_one(statement, cross_check=cross_check),
            THEOREMS.values(),
            workers,
        ):
            theorems.append(each)
            count(len(theorems))
    except KeyboardInterrupt:
        complete = False
    completion = ProofVerdict.PROVED if complete else ProofVerdict.INTERRUPTED
    return QuorumProofs(
        name=QUORUM,
        verdict=worst([completion, *(each.verdict for each in theorems)]),
        expected=len(THEOREMS),
        seconds=round(time.perf_counter() - start, 3),
        cross_check=cross_check,
        complete=complete,
        theorems=theorems,
    )


def prove_one(statement: Statement, *, cross_check: bool) -> Theorem:
    """Prove a theorem, and check that it is tight: weakening any hypothesis by 1 falsifies it."""
    proof = prove(statement, cross_check=cross_check)
    weaker = [_prove_weakened(statement, index) for index in range(len(statement.hypotheses))]
    outcomes = {each.outcome for each in weaker}
    verdict = worst(
        {ProofVerdict(proof.outcome), CROSS_CHECK[proof.cross_check] or ProofVerdict.PROVED}
    )
    if verdict is not ProofVerdict.REFUTED and ProofVerdict.PROVED in outcomes:
        verdict = ProofVerdict.NOT_TIGHT
    elif ProofVerdict.UNKNOWN in outcomes:
        verdict = worst([verdict, ProofVerdict.UNKNOWN])
    return Theorem(
        name=statement.name,
        description=statement.description,
        statement=str(statement),
        source=statement.source,
        outcome=ProofVerdict(proof.outcome),
        verdict=verdict,
        cross_check=CROSS_CHECK[proof.cross_check],
        seconds=round(proof.seconds, 3),
        counterexample=str(proof.counterexample or ""),
        looser=weaker,
    )


def _prove_weakened(statement: Statement, index: int) -> WeakenedTheorem:
    weaker = statement.weakened(index)
    proof = prove(weaker)
    return WeakenedTheorem(
        rule=format_conjunction(statement.hypotheses[index]),
        loosened=format_conjunction(weaker.hypotheses[index]),
        outcome=ProofVerdict(proof.outcome),
        counterexample=str(proof.counterexample or ""),
    )


def theorem_lines() -> list[str]:
    """Return the theorems in mathematical notation."""
    return [QUORUM, "", *(f"  {name}: {each}" for name, each in THEOREMS.items())]
