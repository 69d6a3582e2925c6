"""Locate the source checkout, which ``make wheel`` names when it tests an installed wheel."""

import os
from pathlib import Path

SOURCE = Path(os.environ.get("PAXIOM_SOURCE", Path(__file__).parents[3]))
