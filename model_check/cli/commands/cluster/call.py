"""The command ``paxiom cluster call``."""

import ast
import asyncio
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, fields, is_dataclass, make_dataclass
from enum import Enum
from pathlib import Path
from typing import Annotated, Any

from cyclopts import Parameter
from frozendict import frozendict
from rich.text import Text

from paxiom.impl.names import Label, NodeId
from paxiom.impl.requests import Client
from paxiom.impl.runtime.client import AsyncClient, OperationError
from paxiom.impl.runtime.client_core import UnknownOutcome
from paxiom.impl.runtime.cluster import codec_of_clients
from paxiom.impl.runtime.disk.data_dir import RefusedError
from paxiom.impl.runtime.encoding.codec import Codec, Schema, UnsupportedTypeError
from paxiom.impl.runtime.network.addresses import Certificates
from paxiom.model_check.cli.exit_codes import INCOMPLETE, SUCCESS, VIOLATED
from paxiom.model_check.cli.output import say, show
from paxiom.model_check.model.json_values import plain
from paxiom.model_check.model.model import UserError


@Parameter(name="*")
@dataclass(frozen=True, slots=True, kw_only=True)
class Reach:
    """How to reach a running service."""

    endpoints: str = "127.0.0.1:7001"
    """HOST:PORT of any node, or several, separated by commas."""
    certificates: Path | None = None
    """A folder with ca.pem, cert.pem and key.pem."""
    timeout: float = 10.0
    """How many seconds to wait for an answer."""

    def client(self, codec: Codec) -> AsyncClient:
        """Return a client."""
        known = Certificates(self.certificates) if self.certificates else None
        return AsyncClient(codec, self.endpoints.split(","), known, self.timeout)

    @contextmanager
    def explained(self) -> Iterator[None]:
        """Explain why the service cannot be reached or asked."""
        try:
            yield
        except OSError as error:
            reason = error.strerror or error
            raise UserError(
                f"no node answers at {self.endpoints}: {reason}; --endpoints names one"
            ) from None
        except (RefusedError, UnsupportedTypeError) as error:
            raise UserError(str(error)) from None


def call(
    operation: Annotated[str, Parameter(name="OPERATION")],
    /,
    *,
    stale: bool = False,
    reach: Reach = Reach(),
) -> int:
    """Have a running service carry out OPERATION, and print its answer.

    OPERATION is written as in Python: "Put('x', '1')".

    Exit codes: 0 carried out, 1 the service raised an exception, 2 the command is wrong or no node
    can be reached, 3 there was no answer in time, so it may have been carried out or not.

    :param stale: Let one node answer a read from its own state, which may be old.
    """
    try:
        with reach.explained():
            answer = asyncio.run(_call(operation, reach, stale=stale))
    except OperationError as error:
        say(f"{operation} raised {error}")
        return VIOLATED
    except UnknownOutcome as error:
        say(f"{operation} may have been carried out or not: {error}")
        return INCOMPLETE
    show(lambda _: [Text(plain(repr(answer)))])
    return SUCCESS


async def _call(operation: str, reach: Reach, *, stale: bool) -> Any:
    """Call the service, whose types are known by their description alone."""
    async with reach.client(codec_of_clients()) as client:
        welcome = await client.welcome()
    classes = {each.kind: _made(each) for each in welcome.schemas}
    known = {classes[kind].__name__: classes[kind] for kind in welcome.operations}
    async with reach.client(codec_of_clients(*classes.values())) as client:
        return await client.call(parse_operation(operation, known), stale=stale)


class _Enum(Enum):
    """An enum whose members print as they are written."""

    def __repr__(self) -> str:
        return str(self)


def _made(schema: Schema) -> type:
    """Make a class that is serialized like that of the service."""
    name = schema.kind.removeprefix(".")
    if schema.kind in ("NodeId", "Client"):  # the runtime's own messages have them too
        return NodeId if name == "NodeId" else Client
    made: type
    if schema.form == "dataclass":
        made = make_dataclass(name, [(each, Any) for each in schema.names], frozen=True)
    elif schema.form == "enum":
        base: Any = _Enum
        made = base(name, list(schema.names))
    else:
        made = type(name, (Label,), {})
    made.__module__ = __name__ if schema.kind == name else ""  # see kind_of
    return made


def parse_operation(text: str, known: Mapping[str, Any]) -> Any:
    """Return the value that ``text`` describes; it may have instances of the ``known`` classes."""

    def value(node: ast.expr) -> Any:
        match node:
            case ast.Call(ast.Name(name)) if name in known:
                named = {each.arg or "": value(each.value) for each in node.keywords}
                return known[name](*map(value, node.args), **named)
            case ast.Attribute(ast.Name(name), member) if name in known:
                return known[name][member]
            case ast.Tuple(items):
                return tuple(map(value, items))
            case ast.Set(items):
                return frozenset(map(value, items))
            case ast.Dict(keys, values) if all(keys):
                return frozendict(
                    zip(map(value, filter(None, keys)), map(value, values), strict=True)
                )
            case _:
                return ast.literal_eval(node)

    try:
        return value(ast.parse(text, mode="eval").body)
    except (SyntaxError, KeyError, TypeError, ValueError, RecursionError):
        calls = [
            f"{name}({', '.join(each.name for each in fields(cls))})"
            for name, cls in known.items()
            if is_dataclass(cls)
        ]
        hint = f"; there are {', '.join(calls)}" if calls else ""
        raise UserError(f"{text!r} is no operation of this service{hint}") from None
