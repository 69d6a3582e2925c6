"""Sphinx configuration. ``make docs`` builds the site."""

import sys
from importlib.metadata import version as installed_version
from pathlib import Path

DOCS = Path(__file__).resolve().parent
sys.path += [str(DOCS), str(DOCS.parent / "tests")]  # for paxiom_sphinx and claims

project = "paxiom"
author = "paxiom authors"
project_copyright = author
release = installed_version("paxiom")

extensions = [
    "cyclopts.sphinx_ext",
    "myst_parser",
    "sphinx.ext.autodoc",
    "sphinx.ext.napoleon",
    "sphinx.ext.viewcode",
    "paxiom_sphinx",
]

myst_enable_extensions = ["attrs_block", "attrs_inline", "deflist"]
myst_heading_anchors = 3
smartquotes = False  # would turn --option into a dash

autodoc_member_order = "bysource"
autodoc_preserve_defaults = True
autodoc_typehints_format = "short"
maximum_signature_line_length = 90
napoleon_use_ivar = True
python_use_unqualified_type_names = True
toc_object_entries_show_parents = "hide"

html_theme = "furo"
html_title = "paxiom"
html_static_path = ["_static"]
html_css_files = ["paxiom.css"]
