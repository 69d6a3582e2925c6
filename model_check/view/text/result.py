"""What ``paxiom check`` prints.

The sections are, in order: the verdict, warnings, the model's bounds and assumptions, the
properties, action coverage, search statistics, and the trace.
"""

from collections.abc import Iterator

from rich.text import Text

from paxiom.model_check.analyses.record import ResultRecord, Walks
from paxiom.model_check.explore.result import DIRECT, Verdict
from paxiom.model_check.model.environment import BYZANTINE, FAULTS, Delivery
from paxiom.model_check.model.json_values import Json, plain, short
from paxiom.model_check.model.options import spelling
from paxiom.model_check.refinement.spec_model import SpecProtocol
from paxiom.model_check.report.layout import (
    BAD,
    DIM,
    HEAD,
    Row,
    count,
    duration,
    hang,
    rate,
    rows,
    size,
)
from paxiom.model_check.report.trace.causal_analysis import ending
from paxiom.model_check.report.trace.format import ModelSummary, NetworkSummary
from paxiom.model_check.report.trace.text import DEFAULT, View, trace_lines
from paxiom.model_check.semantics.assumptions import TIMER_BOUND
from paxiom.model_check.view.text.sweep import reproduction_lines, sweep_lines, totals
from paxiom.spec.property import Kind

STYLES = {
    Verdict.HOLDS: "bold green",
    Verdict.PASSED: "bold",
    Verdict.UNREACHED: BAD,
    Verdict.VIOLATED: BAD,
    Verdict.INCONCLUSIVE: "bold yellow",
    Verdict.INCOMPLETE: "bold yellow",
}
PROPERTY_STYLES = {
    "holds": "green",
    "passed": "green",
    "reached": "green",
    "violated": BAD,
    "never reached": BAD,
}
PER_STATE_THRESHOLD = 10_000  # with fewer states, fixed costs dominate the memory per state


def result_lines(result: ResultRecord, width: int, view: View = DEFAULT) -> list[Text]:
    """Render a result."""
    lines = [*verdict_lines(result, width), *_no_faults_note(result, width), Text()]
    verdicts = _properties_by_verdict(result) if result.sweep else _properties(result)
    properties = [Text("Properties", HEAD), *rows(verdicts, width)]
    if result.sweep and not result.trace:
        if assumed := [*_fixed_faults(result), *adapter_rows(result)]:
            lines += [Text("Checked", HEAD), *rows(assumed, width), Text()]
        return [*lines, *properties, Text(), *sweep_lines(result.sweep, width)]
    lines += [Text("Checked", HEAD), *rows(checked(result), width), Text(), *properties]
    if result.sweep and result.trace:
        trace = trace_lines(result.trace, width, view)
        return [*lines, Text(), *trace, Text(), *reproduction_lines(result.sweep)]
    if result.actions and result.verdict is not Verdict.VIOLATED:
        counts = [f"{name}: {taken:,}" for name, taken in result.actions.items()]
        steps = "; ".join(result.actions if result.reduced else counts)
        lines += [Text(), Text("Action coverage", HEAD), *hang("  ", plain(steps), width)]
    lines += [Text(), Text("Search", HEAD), *rows(_search(result), width)]
    if result.trace:
        lines += [Text(), *trace_lines(result.trace, width, view)]
    return lines


def verdict_lines(result: ResultRecord, width: int) -> Iterator[Text]:
    """Render the verdict and the warnings."""
    descriptions = []
    match result.verdict:
        case Verdict.VIOLATED:
            assert result.trace is not None
            assert result.trace.property is not None
            prop, steps = result.trace.property, len(result.trace.steps)
            where = f", after {count(steps, 'step')}" if steps else ", in the initial state"
            ending_text = ending(result.trace)
            reason = f"{prop.name}{f': {ending_text}' if ending_text else where}"
            descriptions = [prop.description]
        case Verdict.UNREACHED:
            missing = [each for each in result.properties if each.verdict == "never reached"]
            names = ", ".join(each.name for each in missing)
            reason = f"{names}, satisfied by no state within these bounds"
            descriptions = [each.description for each in missing]
        case Verdict.INCONCLUSIVE:
            pending = [each for each in result.properties if each.verdict == "inconclusive"]
            names = ", ".join(each.name for each in pending)
            reason = f"{names}: still pending when a behaviour leaves the bounds"
            descriptions = [each.description for each in pending]
        case Verdict.INCOMPLETE:
            stopped = result.stopped or "stopped"
            claim = "nothing is claimed about the states not visited"
            if unchecked := [
                each.name for each in result.properties if each.verdict == "incomplete"
            ]:
                claim = (
                    f"all states were visited, but nothing is claimed about {', '.join(unchecked)}"
                )
            reason = f"{stopped}; {claim}"
        case Verdict.PASSED if result.sweep:
            tried = result.sweep.exhausted + result.sweep.inconclusive + result.sweep.sampled
            searched = count(len(tried), "configuration")
            reason = f"no violation in {searched}, after {duration(result.seconds)}"
            descriptions = ["Nothing is claimed about the configurations that were not exhausted."]
        case Verdict.PASSED if result.simulation:
            walks = count(result.simulation.walks, "random walk")
            reason = f"no violation in {walks}; nothing is claimed about the states not visited"
        case Verdict.PASSED:
            reason = "no violation within these bounds, but the stored states are inexact"
        case _:
            reason = _claim(result)
    head = Text.assemble((result.verdict.value, STYLES[result.verdict]), "  ")
    yield from hang(head, plain(f"{result.model.name}: {reason}"), width)
    inexact = "" if result.verdict is Verdict.VIOLATED else result.inexact
    for description in filter(None, [*descriptions, inexact]):
        yield from hang("  ", Text(plain(description), "italic"), width)
    for warning in result.warnings:
        yield from hang(Text("warning: ", "yellow"), plain(warning), width)
    if result.covering and result.verdict is Verdict.VIOLATED:
        note = "this counterexample may not be the shortest; --shortest searches for one that is"
        yield from hang("note: ", note, width)


def _no_faults_note(result: ResultRecord, width: int) -> Iterator[Text]:
    """Point out that a distributed protocol holds in an environment in which nothing fails."""
    model, network = result.model, result.model.network
    loses_messages = (network.lossy and network.drops != 0) or network.partitioned or network.newest
    has_faults = loses_messages or network.resets or any(model.faults.values())
    if result.verdict is Verdict.HOLDS and len(model.nodes) > 1 and not has_faults:
        note = "no node failed and no message was lost; use --sweep to try faults"
        yield from hang("note: ", note, width)


def _claim(result: ResultRecord) -> str:
    """Return the scope of a HOLDS verdict."""
    liveness = any(Kind(each.kind).is_liveness for each in result.properties)
    where = "every reachable state and fair behaviour" if liveness else "every reachable state"
    limits = "bounds and assumptions" if result.model.assumptions else "bounds"
    return f"in {where} within these {limits}"


def checked(result: ResultRecord) -> Iterator[Row]:
    """Describe the model that was searched."""
    model = result.model
    yield from (("scope", line) for line in model.scope)
    # If a single node models the entire system, there is no network to describe.
    if not model.scope or len(model.nodes) > 1:
        yield from _environment(result)
    elif not (model.transition_system or model.protocol == SpecProtocol.__name__):
        yield "faults", _faults(model.faults)
    yield from model.assumptions.items()
    if result.explorer == DIRECT:
        yield "purity", "checked in a sample of states and along traces; --reference checks all"


def _fixed_faults(result: ResultRecord) -> Iterator[Row]:
    """List the faults of a sweep that its ranges do not show."""
    assert result.sweep
    model, ranges = result.model, result.sweep.ranges
    fixed = {name: n for name, n in model.faults.items() if spelling(name) not in ranges}
    is_shown = "faults" in ranges or (fixed != model.faults and not any(fixed.values()))
    if not (is_shown or model.transition_system):
        yield "faults", f"{_faults(fixed)} (first configuration)"


def adapter_rows(result: ResultRecord) -> list[Row]:
    """Describe what is assumed about existing code, and how far that was audited."""
    return [row for row in result.model.assumptions.items() if row[0] in ("assumed", "audit")]


def _nodes(model: ModelSummary) -> Iterator[Row]:
    for role in model.roles:
        yield "role", f"{role.name}: {role.protocol} on {_names(role.nodes)}"
    if not model.roles:
        yield "protocol", f"{model.protocol} on {_names(model.nodes)}"
    yield "network", _network(model.network)
    only = (
        f"only {_names(model.fallible)}: " if model.fallible and any(model.faults.values()) else ""
    )
    yield "faults", only + _faults(model.faults)


def _environment(result: ResultRecord) -> Iterator[Row]:
    model = result.model
    if model.transition_system:
        yield "system", model.protocol
    else:
        yield from _nodes(model)
    if skew := model.skew:
        yield "clocks", f"one for each node, none more than {count(skew, 'tick')} ahead of another"
    for requests in model.requests:
        limit = requests.per_node
        each = "any number of requests" if limit is None else f"up to {count(limit, 'request')}"
        nodes = ("each of " if len(requests.nodes) > 1 else "") + _names(requests.nodes)
        yield "requests", f"{nodes}: {each} for {_names(requests.commands, 'or')}"
    for name in model.bounds:
        steps = result.pruned.get(name, 0)
        effect = f"pruned {count(steps, 'transition')}" if steps else "pruned nothing"
        effect = "pruned transitions" if steps and result.reduced else effect
        yield "bound", f"{name} ({effect})"
    if sets := "; ".join(_names(each) for each in model.symmetry if each):
        group = f"{result.symmetry:,} permutations"
        used = result.symmetry > 1
        yield "symmetry", f"{sets} interchangeable: {group}" if used else f"not used ({sets})"


def _names(values: list[Json], last: str = "and") -> str:
    *others, final = map(short, values)
    return f"{', '.join(others)} {last} {final}" if others else final


def _network(network: NetworkSummary) -> str:
    if network.newest:
        return (
            "in any order; a message is lost if its receiver would ignore it, or if a later one "
            "differs from it only in round numbers"
        )
    delivery = {
        Delivery.ONCE: "in any order, each message at most once",
        Delivery.DUPLICATING: "in any order, each message any number of times",
        Delivery.FIFO: "in order between each pair of nodes, each message at most once",
    }[network.delivery]
    drops = network.drops
    lost = "none" if not network.lossy else "any" if drops is None else f"up to {drops}"
    senders = "" if network.senders else "; senders are anonymous"
    partitions = "".join(f"; no link between {_names(pair)}" for pair in network.partitioned)
    if network.resets is not None:
        resets = f"up to {count(network.resets, 'reset')}" if network.resets else "no resets"
        return f"{delivery}, over connections that a crash breaks; {resets}{partitions}"
    kept = "; an ignored message waits until it is handled" if network.keeps_ignored else ""
    return f"{delivery}, {lost} lost{senders}{partitions}{kept}"


def _faults(faults: dict[str, int]) -> str:
    allowed = {each: limit for each in FAULTS if (limit := faults.get(each.plural, 0))}
    byzantine = allowed.pop(BYZANTINE, 0)
    parts = [f"up to {count(byzantine, 'Byzantine node')}"] if byzantine else []
    if allowed:
        limits = (
            count(limit, each.label, each.plural.replace("_", " "))
            for each, limit in allowed.items()
        )
        parts.append(f"up to {', '.join(limits)}, between steps or between two effects of a step")
    return "; ".join(parts) or "none"


def _properties(result: ResultRecord) -> Iterator[Row]:
    names = [plain(each.name) for each in result.properties]
    column = max(map(len, names)) + 2
    for name, each in zip(names, result.properties, strict=True):
        style = PROPERTY_STYLES.get(each.verdict, "yellow")
        yield Text.assemble((name.ljust(column), DIM), (each.verdict, style)), each.description


def _properties_by_verdict(result: ResultRecord) -> Iterator[Row]:
    """List only the names, since a sweep with a refinement check has dozens of properties."""
    for verdict in dict.fromkeys(each.verdict for each in result.properties):
        names = (plain(each.name) for each in result.properties if each.verdict == verdict)
        yield Text(verdict, PROPERTY_STYLES.get(verdict, "yellow")), ", ".join(names)


def visited(result: ResultRecord) -> str:
    """Summarize the size of the explored state space."""
    if result.sweep:
        return totals(result.sweep)
    reduced = ", with partial-order reduction" if result.reduced else ""
    reduced = ", by a covering search" if result.covering else reduced
    return f"{_states(result)}, {count(result.transitions, 'transition')}{reduced}"


def distinct_states(number: int, symmetry: int) -> str:
    """Format a state count; ``symmetry`` is the number of permutations in use."""
    return count(number, "distinct state") + (" (up to symmetry)" if symmetry > 1 else "")


def _states(result: ResultRecord) -> str:
    return f"{distinct_states(result.states, result.symmetry)}, depth {result.depth:,}"


def _search(result: ResultRecord) -> Iterator[Row]:
    states = result.states
    if not states:
        yield "states", "unknown: the search stopped without a count"
        return
    seconds = max(result.seconds, 1e-3)
    if result.simulation:
        yield from _walks(result, result.simulation)
        speed = rate(result.transitions / seconds, "steps")
        yield "time", f"{duration(result.seconds)}, {speed}"
    else:
        yield "visited", _states(result)
        yield "transitions", f"{result.transitions:,}"
        if result.reduced:
            yield "reduction", "covering search" if result.covering else "partial-order"
        if after_gst := result.states_after_gst:
            yield "after GST", count(after_gst, "state")
        if reason := result.unreduced_reason:
            yield "not reduced", reason
        if deadlocks := result.deadlocks:
            yield (
                "deadlocks",
                f"{count(deadlocks, 'state')} with no enabled step; --deadlock shows one",
            )
        elif result.reduced and TIMER_BOUND not in result.model.assumptions:
            yield "deadlocks", "not counted; --deadlock looks for one"
        load_seconds = result.compile_seconds
        loading = f", after {duration(load_seconds)} to load the kernel" if load_seconds else ""
        yield "time", f"{duration(result.seconds)}{loading}"
        speeds = (
            rate(states / seconds, "states"),
            rate(result.transitions / seconds, "transitions"),
        )
        yield "rate", ", ".join(speeds)
        if memory := result.memory:
            is_large = states >= PER_STATE_THRESHOLD
            share = f", {memory / states:.1f} bytes per state" if is_large else ""
            on_disk = f", and {size(result.disk)} on disk" if result.disk else ""
            yield "memory", f"{size(memory)}{share}{on_disk}; {size(result.tables)} for tables"
    if calls := result.handler_calls:
        counts = {
            "handler call": calls,
            "property evaluation": result.evaluations,  # temporal properties are not counted
            "local state": result.local_states,
        }
        yield "python", ", ".join(count(n, noun) for noun, n in counts.items() if n)
    where = f" on {count(result.machines, 'machine')}" if result.machines > 1 else ""
    yield "explorer", f"{result.explorer}, {count(result.workers, 'worker')}{where}"


def _walks(result: ResultRecord, simulation: Walks) -> Iterator[Row]:
    terminal_note = (
        f"; {simulation.terminal_walks:,} ended in a terminal state"
        if simulation.terminal_walks
        else ""
    )
    limit = count(simulation.limit, "step")
    yield "walks", f"{simulation.walks:,} of up to {limit}{terminal_note}"
    yield "steps", f"{result.transitions:,}; the longest walk took {result.depth:,}"
    yield "states", f"{'' if simulation.exact else 'about '}{result.states:,} distinct"
    fault_one_in = f", faults, losses and stuttering steps {simulation.fault_one_in:,} times rarer"
    choice = f"uniform among all enabled steps{fault_one_in if simulation.fault_one_in > 1 else ''}"
    yield "choice", f"{choice}; seed {simulation.seed}"
