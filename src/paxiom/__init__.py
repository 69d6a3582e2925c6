"""Write consensus protocols in plain Python, model-check them, prove them and run them.

docs/api/index.md says what is public. Everything else may change without notice.
"""

from pathlib import Path

import lazy_loader

if Path(__file__).with_name("impl").is_file():  # Git or unzip wrote the links as plain files
    raise ImportError(
        "this copy of paxiom has no symbolic links. In a clone, run "
        "`git config core.symlinks true && git checkout -- src`. In an unpacked ZIP file, delete "
        "impl, model_check, proofs and spec in src/paxiom, and run `make test`, which adds the "
        "links. If you need only the command and the library, run `pip install .` instead"
    )
if not Path(__file__).with_name("impl").exists():
    raise ImportError("an sdist of paxiom has no symbolic links; run: make test, which adds them")

# The names are listed in __init__.pyi.
__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
