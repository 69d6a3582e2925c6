"""A Sphinx extension for the generated reference pages, and for links into the repository.

Pages link to source files by relative path, which works in a checkout and on a Git host. The site
gets a highlighted copy of each such file.
"""

import ast
import re
from collections.abc import Iterator
from contextlib import redirect_stdout
from dataclasses import is_dataclass
from enum import Enum
from html import escape
from importlib import import_module
from inspect import Signature, isclass, isfunction, signature
from io import StringIO
from itertools import takewhile
from pathlib import Path
from pkgutil import walk_packages

from docutils.nodes import Node
from pygments import highlight
from pygments.formatters import HtmlFormatter
from pygments.lexers import get_lexer_by_name
from sphinx.application import Sphinx
from sphinx.util import logging
from sphinx.util.docutils import SphinxDirective

import paxiom
from claims.page import tables
from generate_pages import with_tables
from paxiom import ByzantineProtocol, LogProtocol, Model, Protocol, impl
from paxiom.impl.service import Service, Sessions
from paxiom.model_check.cli.app import run
from paxiom.model_check.protocols import MODELS
from paxiom.spec import properties
from paxiom.spec.property import Property, PropertyDecorator

DOCS = Path(__file__).resolve().parent
ROOT = DOCS.parent
LINK = re.compile(r"\]\((\.\./[^)#]*)[^)]*\)")
ALIASES = {
    "MonitorEvent": "Any event that a :class:`~paxiom.Monitor` may receive.",
    "Round": "An ``int`` that is a ballot, term or view. :class:`~paxiom.UnboundedRounds` "
    "renumbers the fields that have this annotation. 0 means no round yet.",
}
HANDLERS = {*dir(LogProtocol), *dir(ByzantineProtocol), *dir(Service)}
SHARED_VALUES = ("paxiom.impl.ballots", "paxiom.impl.requests")  # parts of states and messages
LANGUAGES = {".py": "python", ".md": "markdown", ".toml": "toml"}


class BuiltInModels(SphinxDirective):
    """One section for each built-in model, with the output of ``paxiom models NAME``."""

    def run(self) -> list[Node]:
        """Return the sections."""
        sections = []
        for name in sorted(MODELS):
            with redirect_stdout(StringIO()) as output:
                if run(["models", name]):
                    raise self.error(f"paxiom models {name} failed")
            function = f"paxiom.protocols.{name.replace('-', '_')}"
            names = f"`{function}()`, `{name.title().replace('-', '')}Model`"
            sections.append(f"## {name}\n\n{names}\n\n```text\n{output.getvalue()}```\n")
        return self.parse_text_to_nodes("\n".join(sections), allow_section_headings=True)


class ModelFunctions(SphinxDirective):
    """The function of each built-in model, with its parameters."""

    def run(self) -> list[Node]:
        """Return the entries."""
        names = (name.replace("-", "_") for name in sorted(MODELS))
        directives = "\n".join(f".. autofunction:: paxiom.protocols.{name}" for name in names)
        return self.parse_text_to_nodes(f"```{{eval-rst}}\n{directives}\n```")


class Claims(SphinxDirective):
    """The claims in ``tests/claims``, as one table for each topic."""

    def run(self) -> list[Node]:
        """Return the sections."""
        return self.parse_text_to_nodes("".join(tables()), allow_section_headings=True)


class PublicNames(SphinxDirective):
    """The names that a public module exports, under the comments of its stub as headings."""

    required_arguments = 1

    def run(self) -> list[Node]:
        """Return the sections."""
        module = import_module(self.arguments[0])
        stub = Path(module.__file__).with_suffix(".pyi").read_text()
        lines, text = stub.splitlines(), []
        for statement in ast.parse(stub).body:
            if (above := lines[statement.lineno - 2]).startswith("# "):
                text.append(f"## {above.removeprefix('# ')}")
            for alias in statement.names:
                directive = autodoc(module.__name__, alias.asname, getattr(module, alias.asname))
                text.append(f"```{{eval-rst}}\n.. {directive}\n```")
        return self.parse_text_to_nodes("\n".join(text), allow_section_headings=True)


class BuiltInProtocols(SphinxDirective):
    """The rules, states and messages in some modules of ``impl``, or in the packages given."""

    required_arguments = 1
    final_argument_whitespace = True

    def run(self) -> list[Node]:
        """Return the sections."""
        wanted = tuple(f"paxiom.impl.{name}." for name in self.arguments[0].split())
        text = []
        for found in walk_packages(impl.__path__, "paxiom.impl."):
            if not f"{found.name}.".startswith(wanted):
                continue
            classes = classes_in(found.name)
            protocols = [each for each in classes if issubclass(each, Protocol | Sessions)]
            if not protocols and found.name not in SHARED_VALUES:
                continue
            text.append(f"## {found.name.removeprefix('paxiom.')}")
            directives = [f".. automodule:: {found.name}"]
            for each in protocols:
                directives.append(f".. autoclass:: {each.__name__}\n   :show-inheritance:")
                directives += [f"   .. automethod:: {rule}" for rule in rules_of(each)]
            values = [each for each in classes if is_dataclass(each) or issubclass(each, Enum)]
            directives += [autodoc_value(each) for each in values if each not in protocols]
            text.append("```{eval-rst}\n" + "\n\n".join(directives) + "\n```")
        return self.parse_text_to_nodes("\n".join(text), allow_section_headings=True)


class ReadyMadeProperties(SphinxDirective):
    """One section for each module of ``spec.properties``, with the properties that it defines."""

    def run(self) -> list[Node]:
        """Return the sections."""
        text = []
        for found in walk_packages(properties.__path__, "paxiom.spec.properties."):
            module = import_module(found.name)
            text.append(f"## {found.name.rpartition('.')[2]}")
            text.append(f"```{{eval-rst}}\n.. automodule:: {found.name}\n   :members:\n```")
            for name, value in vars(module).items():
                if isinstance(value, Property) and value.predicate.__module__ == found.name:
                    text.append(f"\n`{name}`\n: {value.description}\n")
        return self.parse_text_to_nodes("\n".join(text), allow_section_headings=True)


def classes_in(module: str) -> list[type]:
    """Return the classes that a module defines, except those that paxiom exports."""
    return [
        value
        for name, value in vars(import_module(module)).items()
        if isclass(value) and value.__module__ == module
        if getattr(paxiom, name, None) is not value
    ]


def autodoc_value(value: type) -> str:
    """Return the directive for a state, message or timer. Its signature shows its fields."""
    options = ["members", "undoc-members"] if issubclass(value, Enum) else ["members"]
    if value.__base__ is not object:
        options.append("show-inheritance")
    return "\n".join([f".. autoclass:: {value.__name__}", *(f"   :{each}:" for each in options)])


def rules_of(protocol: type) -> list[str]:
    """Return the public methods that precede the first handler of a class."""
    methods = (
        name
        for name, value in vars(protocol).items()
        if isfunction(value) and not name.startswith("_")
        if name not in protocol.__dataclass_fields__
    )
    return list(takewhile(lambda name: name not in HANDLERS, methods))


def autodoc(module: str, name: str, value: object) -> str:
    """Return the directive that documents an exported name."""
    if isfunction(value) or isinstance(value, PropertyDecorator):
        return f"autofunction:: {module}.{name}"
    if name in ("TRUE", "FALSE"):
        return f"py:data:: {module}.{name}\n\n   The formula that is always {name.lower()}."
    if not isclass(value):  # a type alias, which has no docstring
        return f"py:type:: {module}.{name}\n\n   {ALIASES[name]}"
    if is_dataclass(value) and value.__module__ == Model.__module__:  # methods are internal
        return f"autoclass:: {module}.{name}"
    return f"autoclass:: {module}.{name}\n   :members:"


def simplify_signature(
    _app: Sphinx,
    _kind: str,
    _name: str,
    value: object,
    _options: object,
    text: str | None,
    *_: object,
) -> tuple[str, None] | None:
    """Shorten a signature that Sphinx cannot parse, because a default prints as ``<...>``."""
    if "<" not in (text or ""):
        return None
    parameters = [
        p.replace(annotation=p.empty, default=... if "<" in str(p).partition("=")[2] else p.default)
        for p in signature(value).parameters.values()
        if not p.name.startswith("_")
    ]
    return str(Signature(parameters)).replace("Ellipsis", "..."), None


def source_path(page: Path, link: str) -> Path | None:
    """Return the target of a link relative to the repository, or None if it is part of the site."""
    target = (page.parent / link).resolve()
    return None if target.is_relative_to(DOCS) else target.relative_to(ROOT)


def prepare_page(_app: Sphinx, docname: str, source: list[str]) -> None:
    """Fill in the tables, and point links that leave docs/ to the pages of :func:`source_pages`."""

    def redirect(link: re.Match[str]) -> str:
        path = source_path(DOCS / docname, link[1])
        if path is None:
            return link[0]
        if not (ROOT / path).exists():
            logging.getLogger(__name__).warning("no such file: %s", path, location=docname)
        return f"]({'../' * docname.count('/')}source/{path.as_posix()}.html){{.external}}"

    source[0] = LINK.sub(redirect, with_tables(source[0]))


def source_pages(_app: Sphinx) -> Iterator[tuple[str, dict[str, str], str]]:
    """Yield a page for each linked file or directory."""
    texts = {page: with_tables(page.read_text()) for page in DOCS.rglob("*.md")}
    links = ((page, link) for page, text in texts.items() for link in LINK.findall(text))
    for path in sorted(filter(None, {source_path(page, link) for page, link in links})):
        target, name = ROOT / path, path.as_posix()
        if target.is_file():
            text = target.read_text()
        else:
            text = "\n".join(sorted(file.name for file in target.glob("[!_]*")))
        code = highlight(
            text, get_lexer_by_name(LANGUAGES.get(path.suffix, "text")), HtmlFormatter()
        )
        yield (
            f"source/{name}",
            {"title": name, "body": f"<h1>{escape(name)}</h1>{code}"},
            "page.html",
        )


def remove_links_from_source(
    _app: Sphinx, page: str, _template: str, context: dict[str, str], _tree: object
) -> None:
    """Remove the links "[docs]", which Sphinx gets wrong if a file's names are on two pages."""
    if page.startswith("_modules/"):
        context["body"] = re.sub(r'<a class="viewcode-back".*?</a>\n?', "", context["body"])


def setup(app: Sphinx) -> None:
    """Register the extension."""
    app.add_directive("built-in-models", BuiltInModels)
    app.add_directive("built-in-protocols", BuiltInProtocols)
    app.add_directive("claims", Claims)
    app.add_directive("model-functions", ModelFunctions)
    app.add_directive("public-names", PublicNames)
    app.add_directive("ready-made-properties", ReadyMadeProperties)
    app.connect("autodoc-process-signature", simplify_signature)
    app.connect("source-read", prepare_page)
    app.connect("html-collect-pages", source_pages)
    app.connect("html-page-context", remove_links_from_source)
