# The public API. Each name is imported on first use.

# What most models need
from .impl.protocol import (
    Protocol as Protocol,
    Step as Step,
    Send as Send,
    Persist as Persist,
    broadcast as broadcast,
)
from .impl.names import node_ids as node_ids
from .spec.property import always as always, reachable as reachable, Subject as Subject
from .model_check.model.model import Model as Model
from .model_check.model.environment import Network as Network, Faults as Faults
from .model_check.api import check as check

# Writing protocols
from .impl.names import (
    NodeId as NodeId,
    Round as Round,
    Value as Value,
    values as values,
)
from .impl.protocol import (
    Fairness as Fairness,
    Effect as Effect,
    Decide as Decide,
    Apply as Apply,
    Lead as Lead,
    Reply as Reply,
)
from .impl.roles import Roles as Roles
from .impl.transition_system import TransitionSystem as TransitionSystem, action as action
from .impl.log_protocol import LogProtocol as LogProtocol
from .impl.byzantine.protocol import ByzantineProtocol as ByzantineProtocol

# Choosing quorums
from .impl.quorum import (
    QuorumPair as QuorumPair,
    flexible as flexible,
    majorities as majorities,
    majority as majority,
)

# Building models
from .model_check.model.gst import after_gst as after_gst
from .model_check.protocols.mutant import mutant as mutant
from .model_check.model.environment import (
    Delivery as Delivery,
    Requests as Requests,
    Bound as Bound,
    UnboundedRounds as UnboundedRounds,
)
from .model_check.base.errors import ModelError as ModelError, UserError as UserError
from .model_check.parameters.functions import (
    Parameters as Parameters,
    model_function as model_function,
)
from .model_check.parameters.options import Limits as Limits
from .model_check.parameters.ranges import Vary as Vary
from .model_check.parameters.rows import suite as suite
from .model_check.model.source import equivalent as equivalent
from .model_check.semantics.adapter import AdapterError as AdapterError

# Recording history
from .model_check.model.events import (
    Monitor as Monitor,
    MonitorEvent as MonitorEvent,
    Requested as Requested,
    Received as Received,
    Entered as Entered,
    Emitted as Emitted,
)
from .model_check.model.monitors import (
    ConsensusMonitor as ConsensusMonitor,
    LogMonitor as LogMonitor,
    RaftMonitor as RaftMonitor,
    CallMonitor as CallMonitor,
)

# Stating properties
from .spec.property import (
    Property as Property,
    Observations as Observations,
    Explanation as Explanation,
    step as step,
    eventually as eventually,
    always_eventually as always_eventually,
    eventually_always as eventually_always,
    leads_to as leads_to,
    stays_reachable as stays_reachable,
    at_terminal_states as at_terminal_states,
)
from .model_check.semantics.declarations import Envelope as Envelope
from .spec.properties.linearizability import Calls as Calls, linearizable as linearizable

# Checking existing code
from .model_check.adapters.objects.node import Node as Node
from .model_check.adapters.concurrency.async_node import (
    AsyncNode as AsyncNode,
    ThreadedNode as ThreadedNode,
)
from .model_check.adapters.objects.objects import Objects as Objects
from .model_check.adapters.states.clock import FakeClock as FakeClock
from .model_check.adapters.processes.processes import Processes as Processes

# Simulating, replaying and proving
from .model_check.api import (
    simulate as simulate,
    replay as replay,
    prove as prove,
    verify as verify,
)
from .model_check.logs.steps import TakenStep as TakenStep
from .model_check.report.report import Report as Report, Counts as Counts
from .model_check.explore.result import Verdict as Verdict

# Stepping through a run
from .model_check.choices import Choice as Choice, StepError as StepError
from .model_check.run import (
    Run as Run,
    EnabledStep as EnabledStep,
    Violated as Violated,
)

# Running a replicated service
from .model_check.service import replicated as replicated
from .model_check.serving.embedding import init_cluster as init_cluster, serve as serve
from .impl.runtime.client import connect as connect
from .impl.maps import Map as Map
from .impl.runtime.client import OperationError as OperationError
from .impl.runtime.client_core import UnknownOutcome as UnknownOutcome
from .impl.runtime.disk.data_dir import RefusedError as RefusedError
