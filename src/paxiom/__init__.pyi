# What a user writes models and protocols with. Each name is loaded on first use.

# A protocol: names, handlers, effects, quorums
from .impl.names import (
    NodeId as NodeId,
    Round as Round,
    Value as Value,
    node_ids as node_ids,
    values as values,
)
from .impl.protocol import (
    Apply as Apply,
    Decide as Decide,
    Lead as Lead,
    Persist as Persist,
    Protocol as Protocol,
    Reply as Reply,
    Send as Send,
    Step as Step,
    broadcast as broadcast,
)
from .impl.quorum import QuorumPair as QuorumPair, flexible as flexible, majorities as majorities

# A model: the protocol in a bounded environment
from .model_check.model.model import (
    Bound as Bound,
    Delivery as Delivery,
    Emitted as Emitted,
    Faults as Faults,
    Model as Model,
    Monitor as Monitor,
    Network as Network,
    Received as Received,
    Requested as Requested,
    Requests as Requests,
    UnboundedRounds as UnboundedRounds,
    after_gst as after_gst,
)

# What must hold
from .spec.property import (
    Property as Property,
    Subject as Subject,
    always as always,
    at_terminal_states as at_terminal_states,
    eventually as eventually,
    leads_to as leads_to,
    reachable as reachable,
    always_eventually as always_eventually,
    eventually_always as eventually_always,
    stays_reachable as stays_reachable,
    step as step,
)

# Whether it holds
from .model_check.explore.engine import explore as explore
from .model_check.explore.result import Result as Result, Verdict as Verdict, Violation as Violation
from .model_check.explore.walks.simulate import simulate as simulate

# A service, checked on Raft and called where it runs
from .impl.maps import Map as Map
from .impl.runtime.deploy.embedding import serve as serve
from .impl.runtime.client import OperationError as OperationError, connect as connect
from .impl.runtime.client_core import UnknownOutcome as UnknownOutcome
from .impl.runtime.disk.data_dir import RefusedError as RefusedError
from .model_check.protocols.raft.service import replicated as replicated
