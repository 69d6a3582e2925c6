"""Models of the guides and the examples, as a reader has them."""

import re
import sys
from functools import cache
from types import ModuleType

from support.helpers.checkout import SOURCE


def _module(name, source, file):
    module = ModuleType(f"documented_{name}")
    sys.modules[module.__name__] = module
    exec(compile(source, file, "exec"), vars(module))  # noqa: S102 - our own page
    return module


@cache
def from_guide(name):
    """Return the module that a guide to models shows as NAME.py."""
    pages = "".join(page.read_text() for page in (SOURCE / "docs" / "models").glob("*.md"))
    (source,) = re.findall(rf"^# {name}\.py\n(.*?)^```", pages, re.DOTALL | re.MULTILINE)
    return _module(name, source, f"<{name}>")


LOCK_FILE = SOURCE / "examples" / "lock_service" / "lock.py"
lock = _module("lock", LOCK_FILE.read_text(), LOCK_FILE)
