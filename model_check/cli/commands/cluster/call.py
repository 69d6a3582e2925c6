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
from paxiom.impl.runtime.encoding.codec import Codec, Schema
from paxiom.impl.runtime.network.addresses import Certificates
from paxiom.model_check.base.errors import UserError
from paxiom.model_check.base.json_values import plain
from paxiom.model_check.cli.addresses import parse_endpoints
from paxiom.model_check.cli.commands.cluster.nodes import user_errors
from paxiom.model_check.cli.output import notify, show
from paxiom.model_check.report.exit_codes import INCOMPLETE, SUCCESS, VIOLATED


@Parameter(name="*")
@dataclass(frozen=True, slots=True, kw_only=True)
class Connection:
    """How to connect to a running service."""

    endpoints: str = "127.0.0.1:7001"
    """The HOST:PORT of any node, or a comma-separated list of such addresses."""
    certificates: Path | None = None
    """A directory with ca.pem, cert.pem and key.pem."""
    insecure: bool = False
    """Without TLS, trust a node that is on another machine, or may be another user's."""
    timeout: float = 10.0
    """Seconds to wait for a response."""

    def client(self, codec: Codec) -> AsyncClient:
        """Return a client."""
        tls = Certificates(self.certificates) if self.certificates else None
        endpoints = parse_endpoints(self.endpoints)
        return AsyncClient(codec, endpoints, tls, self.timeout, insecure=self.insecure)

    @contextmanager
    def user_errors(self) -> Iterator[None]:
        """Turn connection errors and rejected requests into UserError."""
        try:
            with user_errors():
                yield
        except OSError as error:
            reason = error.strerror or error
            raise UserError(
                f"no node responds at {self.endpoints}: {reason}. If that address is wrong, give "
                "another with --endpoints"
            ) from None


def call(
    operation: Annotated[str, Parameter(name="OPERATION")],
    /,
    *,
    stale: bool = False,
    connection: Connection = Connection(),
) -> int:
    """Execute OPERATION on a running service and print the result.

    OPERATION is written as in Python: "Put('x', '1')". Give every field, even one with a default.

    Exit codes: 0 executed, 1 the service raised an exception, 2 invalid command or no node is
    reachable, 3 timed out: the operation may or may not have been executed.

    :param stale: Serve a read from one node's local state, which may be stale.
    """
    try:
        with connection.user_errors():
            result = asyncio.run(_call(operation, connection, stale=stale))
    except OperationError as error:
        notify(f"{operation} raised {error}")
        return VIOLATED
    except UnknownOutcome as error:
        notify(f"{operation} may or may not have been executed: {error}")
        return INCOMPLETE
    show(lambda _: [Text(plain(repr(result)))])
    return SUCCESS


async def _call(operation: str, connection: Connection, *, stale: bool) -> Any:
    """Call the service, after rebuilding its types from the schemas that it sends."""
    async with connection.client(codec_of_clients()) as client:
        welcome = await client.welcome()
        responsive = client.channel().core.preferred
    classes = {schema.kind: _class_of(schema) for schema in welcome.schemas}
    operation_classes = {classes[kind].__name__: classes[kind] for kind in welcome.operations}
    async with connection.client(codec_of_clients(*classes.values())) as client:
        client.channel().core.preferred = responsive
        return await client.call(parse_operation(operation, operation_classes), stale=stale)


class _Enum(Enum):
    """An enum whose members print as in source code: ``Class.MEMBER``."""

    def __repr__(self) -> str:
        return str(self)


def _class_of(schema: Schema) -> type:
    """Build a class that is serialized like the service's class with this ``schema``."""
    name = schema.name
    if schema.kind in ("NodeId", "Client"):  # the runtime's own messages use these classes too
        return NodeId if name == "NodeId" else Client
    cls: type
    if schema.form == "dataclass":
        cls = make_dataclass(name, [(field_name, Any) for field_name in schema.names], frozen=True)
    elif schema.form == "enum":
        base: Any = _Enum
        cls = base(name, list(schema.names))
    else:
        cls = type(name, (Label,), {})
    # ``wire_name`` adds a dot before the name of a class defined outside paxiom. Set ``__module__``
    # so that ``wire_name`` returns ``schema.kind``.
    cls.__module__ = __name__ if schema.kind == name else ""
    return cls


def parse_operation(text: str, classes: Mapping[str, Any]) -> Any:
    """Parse a Python literal that may contain instances of ``classes``."""

    def value(node: ast.expr) -> Any:
        match node:
            case ast.Call(ast.Name(name)) if name in classes:
                keywords = {keyword.arg or "": value(keyword.value) for keyword in node.keywords}
                return classes[name](*map(value, node.args), **keywords)
            case ast.Attribute(ast.Name(name), member) if name in classes:
                return classes[name][member]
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
    except SyntaxError, KeyError, TypeError, ValueError, RecursionError:
        signatures = [
            f"{name}({', '.join(field.name for field in fields(cls))})"
            for name, cls in classes.items()
            if is_dataclass(cls)
        ]
        expected = f"{', '.join(signatures)}. Give every field, even one with a default"
        hint = f"; expected one of {expected}" if signatures else ""
        raise UserError(f"{text!r} is not an operation of this service{hint}") from None
