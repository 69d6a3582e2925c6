# Each name is imported on first use.

from .model_check.testing.fixture import ModelCheck as ModelCheck
from .model_check.testing.stateful import machine as machine
from .model_check.testing.saved_run import check_saved_run as check_saved_run
from .model_check.testing.cluster.stateful import simulated as simulated
