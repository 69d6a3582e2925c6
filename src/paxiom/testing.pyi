# Each name is imported on first use.

from .model_check.testing.fixture import ModelCheck as ModelCheck
from .model_check.testing.stateful import ProtocolMachine as ProtocolMachine
from .model_check.testing.regression import regression as regression
from .model_check.simulator.stateful import simulated as simulated
