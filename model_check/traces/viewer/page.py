"""A trace as a self-contained HTML file, which needs no network access and no server.

The page is page.html with the style sheet, the scripts and the data inserted. The scripts are ES
modules, so that they can be tested under Node.js; here they are bundled into one script. The page's
content security policy allows only that script and the style sheet, identified by their hashes, so
the contents of a trace are displayed but never executed.

The data is embedded as JSON, in the format that ``paxiom explore`` serves, with one or two traces::

    {"traces": [{"title", "document", "analysis", "heading", "headlines", "constraints",
                 "log_rows", "lanes", "step_lanes", "omits_messages"}, ...],
     "comparison": {...} | null}   # how the two differ: see comparison.py

If the trace of ``explore`` goes on after a violation, "counterexample" has it up to that step.
"""

import base64
import hashlib
import json
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from importlib.resources import files
from itertools import pairwise

import msgspec
from rich.text import Text

from paxiom.model_check.base.json_values import Json
from paxiom.model_check.traces.causal_analysis import analyse_trace
from paxiom.model_check.traces.files import TraceFileError
from paxiom.model_check.traces.format import TraceDocument
from paxiom.model_check.traces.lanes import lane_of, lanes_of
from paxiom.model_check.traces.logs import as_run, saved_rows
from paxiom.model_check.traces.step_text import BAD, NODE_STYLE, event_text, headline
from paxiom.model_check.traces.text import listed_constraints, violation_heading, why_fair
from paxiom.model_check.traces.viewer.comparison import compare, omits_messages

IMPORT = re.compile(r'^import \{([\w\s,$]+)\} from "\./([a-z]+\.js)";$', re.MULTILINE)
EXPORT = re.compile(r"^export (?:const|function|class) ([\w$]+)", re.MULTILINE)
CLASSES = {NODE_STYLE: "node", BAD: "bad", "bold": "value"}  # CSS classes, by headline style


@dataclass(frozen=True, slots=True, kw_only=True)
class TitledTrace:
    """A trace and its title."""

    title: str
    document: TraceDocument

    def data(self) -> dict[str, Json]:
        """Return the trace and its derived data, for the page's scripts."""
        run = as_run(self.document)
        prop = run.property
        logs = self.document.log_verdict
        constraints = listed_constraints(self.document)
        return {
            "title": self.title,
            "document": msgspec.to_builtins(self.document),
            "analysis": msgspec.to_builtins(analyse_trace(run)),
            "heading": violation_heading(self.document, prop) if prop else None,
            "headlines": [spans_of(headline(step)) for step in self.document.steps],
            "constraints": [
                [spans_of(event_text(constraint)), why_fair(constraint)]
                for constraint in constraints
            ],
            "log_rows": list(map(list, saved_rows(logs))) if logs else [],
            "lanes": lanes_of(self.document),
            "step_lanes": [lane_of(self.document, step) for step in self.document.steps],
            "omits_messages": omits_messages(self.document),
        }


def page_data(traces: Sequence[TitledTrace]) -> dict[str, Json]:
    """Return the data of a page with one trace, or with two to compare."""
    shown = [trace.data() for trace in traces]
    comparison = compare(*(trace.document for trace in traces)) if len(traces) > 1 else None
    return {"traces": shown, "comparison": msgspec.to_builtins(comparison)}


def spans_of(line: Text) -> list[Json]:
    """Split a headline into spans, each with its CSS class."""
    styles = {span.start: CLASSES.get(str(span.style), "") for span in line.spans}
    edges = {0, len(line), *styles, *(span.end for span in line.spans)}
    return [
        [line.plain[start:end], styles.get(start, "")] for start, end in pairwise(sorted(edges))
    ]


def page(data: Mapping[str, Json], *, start: str = "start.js", connects: bool = False) -> str:
    """Return the page that shows ``data``; ``start`` is its JavaScript entry module.

    With ``connects``, the page's scripts may send same-origin requests.
    """
    style = read_asset("page.css")
    script = bundle(start)
    policy = [
        "default-src 'none'",
        f"script-src {_hash(script)}",
        f"style-src {_hash(style)}",
        "img-src data:",
        "base-uri 'none'",
        "form-action 'none'",
    ]
    if connects:
        policy.append("connect-src 'self'")
    parts = {
        "csp": "; ".join(policy),
        "title": "paxiom",
        "css": style,
        "js": script,
        "data": embeddable_json(data),
    }
    return re.sub(r"\{\{(\w+)\}\}", lambda match: parts[match[1]], read_asset("page.html"))


def page_of(trace: TraceDocument) -> str:
    """Return the page of one trace, with the name of its model as the title."""
    return page(page_data([TitledTrace(title=trace.model.name, document=trace)]))


def embeddable_json(data: Mapping[str, Json]) -> str:
    """Return data as JSON with HTML's special characters escaped."""
    try:
        text = json.dumps(data, ensure_ascii=True, allow_nan=False, separators=(",", ":"))
    except ValueError:
        raise TraceFileError(
            "this trace contains a number that JSON cannot represent, such as NaN or Infinity"
        ) from None
    return text.replace("<", "\\u003c").replace(">", "\\u003e").replace("&", "\\u0026")


def _hash(text: str) -> str:
    digest = hashlib.sha256(text.encode()).digest()
    return f"'sha256-{base64.b64encode(digest).decode()}'"


@cache
def read_asset(name: str) -> str:
    """Return the content of a file in this package."""
    return files(__package__).joinpath(name).read_text(encoding="utf-8")


@cache
def bundle(start: str) -> str:
    """Join a module and its imports into one script, in dependency order."""
    return "\n".join(_as_function(name) for name in _dependency_order(start, set()))


def _dependency_order(name: str, visited: set[str]) -> Iterator[str]:
    if name in visited:
        return
    visited.add(name)
    for _, needed in IMPORT.findall(read_asset(name)):
        yield from _dependency_order(needed, visited)
    yield name


def _as_function(name: str) -> str:
    """Wrap a module in a function that returns its exports, so that other names stay local."""
    source = read_asset(name)
    exports = ", ".join(EXPORT.findall(source))
    body = EXPORT.sub(lambda match: match[0].removeprefix("export "), source)
    body = IMPORT.sub(_import_as_constant, body)
    return f"const {_variable(name)} = (() => {{\n{body}return {{ {exports} }};\n}})();\n"


def _import_as_constant(statement: re.Match[str]) -> str:
    names, module = statement.groups()
    return f"const {{{names}}} = {_variable(module)};"


def _variable(name: str) -> str:
    return "module_" + name.removesuffix(".js")
