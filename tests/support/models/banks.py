"""Small services, each of which is written to a file, for the tests of a cluster's admission."""

from itertools import count
from pathlib import Path
from textwrap import indent
from typing import Any

from paxiom.impl.names import node_ids
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.deploy.presets import cluster
from paxiom.impl.service import attempt
from paxiom.model_check.serving.scan import scanned
from paxiom.model_check.targets.load import import_file

TEMPLATE = """
import argparse, dataclasses, datetime, decimal, enum, functools, logging, os, random, re, sys
import bisect, collections, contextlib, heapq, itertools, time, types, uuid
from dataclasses import dataclass, field
from typing import ClassVar
from frozendict import frozendict
from paxiom import Map

V = int(os.environ.get("V", "1"))

@dataclass(frozen=True)
class Op:
    name: str = ""
{definitions}

class Bank:
    initial = 0

    def apply(self, state: int, op: Op) -> tuple[int, object]:
{body}
"""
Source = tuple[str, str]  # module-level definitions, and the body of apply()
NUMBERS = count()


def source_of(source: Source) -> str:
    definitions, body = source
    *statements, result = body.split("\n")
    body = "\n".join([*statements, f"return state + 1, ({result})"])
    return TEMPLATE.format(definitions=definitions, body=indent(body, " " * 8))


def module_of(folder: Path, source: Source) -> Any:
    file = folder / f"bank{next(NUMBERS)}.py"
    file.write_text(source_of(source))
    return import_file(file)


def admit(service: Any, groups: int = 1) -> Cluster:
    return scanned(cluster(service, "bank", node_ids(1), groups=groups))


def result_of(admitted: Cluster, operation: Any) -> Any:
    """Return the result of an operation in the initial state, or the Failure."""
    return attempt(admitted.admitted, admitted.admitted.initial, operation)[1]
