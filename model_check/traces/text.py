"""Traces as text: numbered steps, each with its node, event and state changes.

A trace document has far more than a person can read, so the usual view shows only the *relevant*
steps, on which the violation depends (see causal_analysis.py). This is the last step of
``paxiom check paxos --mutant IgnoresReportedVotes --nodes 2 --acceptors 1``::

    10. ├───►●  n2 receives Accepted(Vote(ballot=Ballot(1, n2), value=b)) from n1
        │    │  impl/paxos.py:304
        │    │    decided: None -> b
        │    │    decide b
        │    │    violates agreement

On the left are the *lanes*, one for each node. The first line of text is the step's *headline*. It
is followed by the source line that decided the step, the changes to the state, and the effects. A
*note* stands between two steps, and marks GST, for example. Below the steps come the outline of a
long trace, the explanation of the violation, and the reasons why a lasso is fair.

Everything is read from the document, so values are in the JSON form of json_values.py, in which the
key "$" holds the name of a class. Start at :func:`_sections`. It calls :func:`_lane_lines` for the
usual view, and :func:`_steps` for a plain list.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby

from msgspec import UNSET
from rich.text import Text

from paxiom.impl.protocol import Fairness
from paxiom.model_check.base.json_values import Json, plain, short
from paxiom.model_check.base.layout import count, hang, packed, quoted_name, rows
from paxiom.model_check.model.environment import Status
from paxiom.model_check.traces.causal_analysis import (
    CausalAnalysis,
    CausalStep,
    analyse_trace,
    history_changes,
    observation_changes,
)
from paxiom.model_check.traces.files import TraceFileError
from paxiom.model_check.traces.format import (
    FairnessRecord,
    InFlightRecord,
    NodeRecord,
    StepRecord,
    TraceDocument,
    ViolatedProperty,
)
from paxiom.model_check.traces.lanes import Lanes
from paxiom.model_check.traces.logs import as_run, saved_rows
from paxiom.model_check.traces.messages import END_OF_STREAM
from paxiom.model_check.traces.outline import Entry, outline
from paxiom.model_check.traces.step_text import (
    BAD,
    DIM,
    NODE_STYLE,
    _group_key,
    alternative_text,
    change_text,
    effect_lines,
    event_text,
    headline,
    other_effect_lines,
    outcome_lines,
)
from paxiom.model_check.traces.view import DEFAULT, Detail, View
from paxiom.model_check.traces.why import join_with_and, names_steps, step_of
from paxiom.spec.property import Kind

MIN_PART = 28  # characters to which the outline may shorten an output
MAX_CHANGES = 3  # only the last few changes to the history are named
LAST_STEPS = 10  # of a run that explains a log
FATES = {  # in the singular and the plural
    "lost": ("is lost", "are lost"),
    "discarded": ("will be discarded", "will be discarded"),
    "in flight": ("stays in flight", "stay in flight"),
}


def trace_lines(document: TraceDocument, width: int, view: View = DEFAULT) -> list[Text]:
    """Render a trace; raise TraceFileError if its values are nested too deeply."""
    lines = [*_title(document, width), Text(), *step_lines(document, width, view)]
    if document.log_verdict and (unexplained := saved_rows(document.log_verdict)):
        lines += Text(), *rows(((label, plain(text)) for label, text in unexplained), width)
    return lines


def step_lines(document: TraceDocument, width: int, view: View = DEFAULT) -> list[Text]:
    """Render the steps of a trace and its explanation, without a title."""
    try:
        return list(_sections(as_run(document), width, view))
    except RecursionError:
        raise TraceFileError("the values of this trace are nested too deeply to be shown") from None


def _sections(document: TraceDocument, width: int, view: View) -> Iterator[Text]:
    analysis = analyse_trace(document)
    lanes = Lanes(document, width, view.glyphs)
    has_actors = any(
        step.process or not document.model.transition_system for step in document.steps
    )
    if view.detail is Detail.FULL or not (lanes.fits and has_actors):
        yield from _initial_state(document, width)
        yield from _steps(document, _notes(document, analysis), width, view.detail)
    else:
        yield from _lane_lines(document, analysis, lanes, view)
    if not document.logs and (entries := outline(document, analysis)):
        yield Text()
        yield from _outline_lines(entries, width)
    if document.property:
        yield Text()
        yield from _explanation(document, document.property, analysis, width, view)
    if (
        document.cycle
        and document.property
        and document.property.kind is not Kind.AT_TERMINAL_STATES
    ):
        yield Text()
        yield from _constraints(document, width)


def _title(document: TraceDocument, width: int) -> Iterator[Text]:
    prop = document.property
    steps = count(len(document.steps), "step")
    name = plain(document.model.name)
    protocol = plain(document.model.protocol)
    if protocol.lower() not in name.lower().replace("-", ""):
        name = f"{protocol} ({name})"
    if logs := document.log_verdict:
        yield from hang(Text(f"{logs.verdict}  ", "bold"), f"{name}: {plain(logs.summary)}", width)
        return
    if prop and document.verdict == "VIOLATED":
        kind = "Shortest counterexample to " if document.shortest else "Counterexample to "
        subject = quoted_name(prop.name)
    elif prop:
        kind = "Undecided trace for "
        subject = quoted_name(prop.name)
    elif document.goal:
        kind = "Shortest run to " if document.shortest else "Run to "
        subject = quoted_name(document.goal)
    else:
        yield from hang("", f"Trace: {steps} of {name}", width)
        return
    yield from hang("", Text.assemble(kind, (subject, "bold"), f": {steps} of {name}"), width)
    if prop and prop.description:
        yield from hang("  ", Text(plain(prop.description), "italic"), width)
    if document.confirmed:
        yield from hang("  ", "Confirmed on fresh live nodes.", width)


def _initial_state(document: TraceDocument, width: int) -> Iterator[Text]:
    margin = _margin(document)
    yield from _starts(document.initial.nodes, margin, width)
    yield from _flight(document, margin, width)
    if document.steps:
        yield Text()


def _starts(nodes: Iterable[NodeRecord], margin: str, width: int) -> Iterator[Text]:
    for start in nodes:
        head = Text.assemble(margin, (plain(start.node), NODE_STYLE), " starts as ")
        state = short(start.state) if start.status is Status.UP else start.status.value
        yield from hang(head, state + alternative_text(start.alternative), width)


def _flight(document: TraceDocument, margin: str, width: int) -> Iterator[Text]:
    if flight := document.initial.flight:
        yield from hang(f"{margin}in flight: ", ", ".join(map(_in_flight, flight)), width)


def _margin(document: TraceDocument) -> str:
    return " " * len(f"{len(document.steps)}. ")


def _notes(document: TraceDocument, analysis: CausalAnalysis) -> dict[int, Text]:
    """Return the notes between steps, keyed by the number of the step that follows."""
    notes = defaultdict[int, list[str]](list)
    if document.verdict == "EXAMPLE":  # only example traces name the goals they reach
        for step in document.steps:
            if step.examples:
                notes[step.number + 1].append(f"reached: {', '.join(step.examples)}")
    if document.gst is not None:
        notes[document.gst + 1].append(gst_note(document))
    if analysis.ending:
        end = len(document.steps) + 1
        number = document.cycle.first if document.cycle else end
        notes[number].append(f"{analysis.ending}:" if number < end else analysis.ending)
    return {number: Text(plain("; ".join(texts)), "bold") for number, texts in notes.items()}


def gst_note(document: TraceDocument) -> str:
    """Announce GST, the loss of messages at it, and the links that are broken after it."""
    note = "GST: the network is synchronous from here on"
    before = document.steps[document.gst - 1] if document.gst else document.initial
    if document.model.empty_at_gst and before.flight:
        note += "; empty_at_gst drops the messages in flight"
    network = document.model.network_after_gst
    if network and network.partitioned:
        return f"{note}; broken links: {', '.join(map('-'.join, network.partitioned))}"
    return note


def _steps(
    document: TraceDocument, notes: dict[int, Text], width: int, detail: Detail
) -> Iterator[Text]:
    """List the steps, each with all its effects and state changes."""
    margin = _margin(document)
    disks = {node.node: node.disk for node in document.initial.nodes}
    skipped = _skipped(document, detail)
    disks |= {step.node: step.after.disk for step in document.steps[:skipped] if step.after}
    if skipped:
        yield from hang(margin, _omitted(1, skipped, "not shown"), width)
    for step in document.steps[skipped:]:
        if note := notes.get(step.number):
            yield from hang(margin, note, width)
        head = Text(f"{step.number}. ".rjust(len(margin)), "bold")
        yield from hang(head, headline(step) + _location(step, detail), width)
        lines = [*map(change_text, step.changes), *effect_lines(step, disks), *outcome_lines(step)]
        lines += _logged(step)
        for line in lines:
            yield from hang(margin + "  ", line, width)
        if step.after:
            disks[step.node] = step.after.disk
    if note := notes.get(len(document.steps) + 1):
        yield from hang(margin, note, width)


def _skipped(document: TraceDocument, detail: Detail) -> int:
    """Return how many of the first steps to leave out. The run of a log is as long as the log."""
    is_cut = document.logs and detail is Detail.RELEVANT
    return max(len(document.steps) - LAST_STEPS, 0) if is_cut else 0


def _logged(step: StepRecord) -> Iterator[Text]:
    return (Text.assemble(("logs ", DIM), plain(place)) for place in step.logged or ())


# --- lanes -------------------------------------------------------------------------------------


def _lane_lines(
    document: TraceDocument, analysis: CausalAnalysis, lanes: Lanes, view: View
) -> Iterator[Text]:
    """Draw the relevant steps beside their lanes."""
    is_system = document.model.transition_system
    chosen = (node for node in document.initial.nodes if node.alternative or is_system)
    yield from _starts(chosen, _margin(document), lanes.width)
    yield from _flight(document, _margin(document), lanes.width)
    yield from lanes.heading()
    notes = _notes(document, analysis)
    prop = document.property
    starts = {node.node: node.state for node in document.initial.nodes}
    all_steps = view.detail is Detail.ALL
    all_sends = all_steps or prop is None or prop.kind.is_temporal or prop.subject.reads_messages
    skipped = _skipped(document, view.detail)
    if skipped:
        yield from lanes.note(_omitted(1, skipped, "not shown"))
    is_whole = all_steps or is_system or document.logs
    shown = {step.number for step in analysis.causal_steps if is_whole or step.relevant}
    # An action property of the history, such as a refinement, may fail by any effect of the last
    # step: also by a write, or by a message that nobody receives.
    blames_effects = prop and prop.kind is Kind.STEP and prop.subject.reads_history
    for is_shown, group in groupby(document.steps[skipped:], lambda step: step.number in shown):
        if is_shown:
            for step in group:
                if note := notes.get(step.number):
                    yield from lanes.note(note)
                if blames_effects and step is document.steps[-1]:
                    effects = effect_lines(step, _disks_before(document, step))
                else:
                    effects = _outputs_and_sends(step, analysis, all_sends=all_sends)
                lines = _step_beside_lanes(
                    step, analysis, effects, starts[step.node], lanes.text_width
                )
                yield from lanes.step(step, lines)
        else:
            numbers = [step.number for step in group]
            yield from lanes.note(_omitted(numbers[0], numbers[-1], "not relevant"))
    if note := notes.get(len(document.steps) + 1):
        yield from lanes.note(note)


def _omitted(first: int, last: int, reason: str) -> Text:
    subject = f"step {first} is" if first == last else f"steps {first} to {last} are"
    return Text(f"{subject} {reason} (--detail all)", DIM)


def _step_beside_lanes(
    step: StepRecord, analysis: CausalAnalysis, effects: Iterable[Text], start: Json, width: int
) -> Iterator[Text]:
    """Describe a step, its changes and its ``effects``."""
    causal_step = analysis.causal_steps[step.number - 1]
    sent = analysis.messages[causal_step.received - 1].first_sent if causal_step.received else 0
    is_delayed = sent not in (0, causal_step.number - 1) and not step.untrusted
    yield headline(step, sent if is_delayed else None) + _location(step)
    yield from packed(map(change_text, step.changes), width)
    yield from effects
    yield from outcome_lines(step, start)
    yield from _logged(step)
    for name in step.violates:
        yield Text.assemble(("violates ", BAD), (quoted_name(name), BAD))


def _disks_before(document: TraceDocument, step: StepRecord) -> dict[str, Json]:
    disks = {node.node: node.disk for node in document.initial.nodes}
    earlier = document.steps[: step.number - 1]
    return disks | {previous.node: previous.after.disk for previous in earlier if previous.after}


def _outputs_and_sends(
    step: StepRecord, analysis: CausalAnalysis, *, all_sends: bool
) -> Iterator[Text]:
    for (kind, _), group in groupby(step.effects, key=_group_key):
        if kind not in ("send", "Persist"):
            yield from other_effect_lines(list(group))
    yield from _sends(analysis.causal_steps[step.number - 1], analysis, all_sends=all_sends)


def _sends(step: CausalStep, analysis: CausalAnalysis, *, all_sends: bool) -> Iterator[Text]:
    """List the messages that a relevant step receives, and those that the network mishandles."""
    receivers = defaultdict[tuple[str, str], list[str]](list)
    for number in step.sent:
        message = analysis.messages[number - 1]
        is_received = any(analysis.causal_steps[end.step - 1].relevant for end in message.ends)
        matters = all_sends or is_received or message.fate not in ("delivered", "in flight")
        if matters and message.first_sent == step.number and message.body != END_OF_STREAM:
            fate = "delivered" if message.fate == "duplicated" else message.fate
            receivers[short(message.body), fate].append(short(message.to))
    for (body, fate), nodes in receivers.items():
        to = f" to {', '.join(nodes)}"
        if fate == "delivered":
            yield Text.assemble(("sends ", DIM), (body, "bold"), to)
        else:
            singular, plural = FATES[fate]
            verb = plural if len(nodes) > 1 else singular
            yield Text.assemble((body, "bold"), (f"{to} {verb}", DIM))


def _in_flight(entry: InFlightRecord) -> str:
    return f"{short(entry.message)} from {plain(entry.source)} to {plain(entry.to)}"


# --- one step ----------------------------------------------------------------------------------


def _location(step: StepRecord, detail: Detail = Detail.RELEVANT) -> Text:
    """Name the line that decided a step, to follow its headline."""
    if step.lines is None:
        return Text()
    function = f" in {step.lines.function}" if detail is Detail.FULL else ""
    # The directory is kept, because several protocols have a file named core.py.
    file = "/".join(step.lines.file.split("/")[-2:])
    return Text(plain(f"  {file}:{step.lines.line}{function}"), DIM)


# --- the outline -------------------------------------------------------------------------------


def _outline_lines(entries: list[Entry], width: int) -> Iterator[Text]:
    """Give each entry exactly one line."""
    yield Text("Outline")
    digits = len(str(max((step for entry in entries for step in entry.steps), default=0)))
    for entry in entries:
        if entry.steps:
            line = _outline_line(entry, digits, width)
        else:
            line = Text(" " * (digits + 4) + plain(*entry.parts), DIM)
        line.truncate(width)
        yield line


def _outline_line(entry: Entry, digits: int, width: int) -> Text:
    line = Text.assemble((f"  {entry.steps[0]:>{digits}}. ", "bold"))
    if entry.nodes:
        line.append(f"{entry.nodes[0]} ", NODE_STYLE)
    later = [f"{node} in {step}" for node, step in zip(entry.nodes, entry.steps, strict=False)][1:]
    also = f" (also {', '.join(later)})" if later else ""
    line.append(_fitted(entry.parts, max(width - line.cell_len - len(also), MIN_PART)))
    line.append(also, DIM)
    return line


def _fitted(parts: Sequence[str], width: int) -> str:
    """Join some texts. To fit, shorten and then leave out the texts before the last."""
    *earlier, last = parts
    size = width
    while size > MIN_PART and len("; ".join([*earlier, last])) > width:
        size -= 1
        earlier = [_shortened(part, size) for part in earlier]
    line = "; ".join([*earlier, last])
    while earlier and len(line) > width:
        earlier.pop()
        line = "; ".join([*earlier, "...", last])
    return _shortened(line, width)


def _shortened(text: str, size: int) -> str:
    return text if len(text) <= size else f"{text[: size - 3]}..."


# --- the violation -----------------------------------------------------------------------------


def _explanation(
    document: TraceDocument,
    prop: ViolatedProperty,
    analysis: CausalAnalysis,
    width: int,
    view: View,
) -> Iterator[Text]:
    """Explain the violation; if there is no explanation, show the values that the property read."""
    yield from hang("", violation_heading(document, prop), width)
    for description in analysis.why:
        yield from hang("  ", plain(description), width)
    if view.detail is Detail.FULL or not prop.explanation:
        yield from _evidence(document, prop, width)
    needs_steps = prop.kind is Kind.ALWAYS and not names_steps(document, analysis.messages)
    if needs_steps and (line := _producing_steps(document, prop)):
        yield from hang("  ", line, width)


def _producing_steps(document: TraceDocument, prop: ViolatedProperty) -> str:
    """Name the steps that produced the violating values, unless that is only the last step."""
    clauses: list[str] = []
    named: set[int] = set()
    for evidence in document.evidence:
        start = next((node for node in document.initial.nodes if node.node == evidence.of), None)
        if start:
            steps = observation_changes(document, start)[-1:]
            name = plain(evidence.of)
        else:
            added = {step.number for part in prop.parts if (step := step_of(document, part))}
            steps = sorted(added) or history_changes(document)[-MAX_CHANGES:]
            name = "the history" if clauses else "The history"
        if steps:
            noun = "step" if len(steps) == 1 else "steps"
            where = f"in {noun} {join_with_and(list(map(str, steps)))}"
            clauses.append(f"{name} {where}" if clauses else f"{name} changed {where}")
            named.update(steps)
    return f"{', '.join(clauses)}." if named - {len(document.steps)} else ""


def violation_heading(document: TraceDocument, prop: ViolatedProperty) -> str:
    """Say what is wrong, and in which state the property read its values."""
    last = len(document.steps)
    where = f"after step {prop.false_after or last}" if last else "in the initial state"
    if last and document.steps[-1].error is not None:
        return "The state in which the handler raised"
    match prop.kind:
        case Kind.EVENTUALLY | Kind.ALWAYS_EVENTUALLY | Kind.LEADS_TO:
            return f"Still pending, {where}"
        case Kind.EVENTUALLY_ALWAYS:
            return f"Still not stable, {where}"
        case Kind.STAYS_REACHABLE if document.verdict == "VIOLATED":
            return f"No longer reachable, {where}"
        case Kind.STAYS_REACHABLE:
            return f"Not reachable within the bounds, {where}"
        case Kind.AT_TERMINAL_STATES:
            return f"Deadlock, {where}"
        case _:
            return f"Violation, {where}"


def _constraints(document: TraceDocument, width: int) -> Iterator[Text]:
    """Show that a lasso is fair: each constrained action is taken in the cycle, or disabled."""
    yield from hang("", "This behaviour satisfies every fairness constraint", width)
    constraints = listed_constraints(document)
    if not constraints and document.model.transition_system:
        yield Text("  No action is enabled.")
    elif not constraints:
        yield Text("  No message has to arrive, and no timer can fire.")
    yield from rows(
        [(why_fair(constraint), event_text(constraint)) for constraint in constraints], width
    )


def listed_constraints(document: TraceDocument) -> list[FairnessRecord]:
    """Return the fairness constraints of a lasso; if it stutters, only those of enabled actions."""
    if not document.cycle:
        return []
    stutters = document.cycle.first > len(document.steps)
    return [
        constraint
        for constraint in document.cycle.constraints
        if not stutters or constraint.disabled is None
    ]


def why_fair(constraint: FairnessRecord) -> str:
    """Return the reason why a lasso satisfies a fairness constraint."""
    if constraint.taken:
        return f"step {constraint.taken}"
    if constraint.fairness is Fairness.NONE:
        return "no fairness assumed"
    if constraint.fairness is Fairness.STRONG:
        return "strongly fair, never enabled in the cycle"
    if constraint.reset:
        return f"weakly fair, reset at step {constraint.reset}"
    return f"weakly fair, disabled after step {constraint.disabled}"


def _evidence(document: TraceDocument, prop: ViolatedProperty, width: int) -> Iterator[Text]:
    """Show the values that the property read: the observations of nodes, or the history."""
    steps = document.steps[: prop.false_after or None]
    states = {node.node: node.state for node in document.initial.nodes}
    states |= {step.node: step.after.state for step in steps if step.after}
    for evidence in document.evidence:
        name = (plain(evidence.of), "" if evidence.of == "history" else NODE_STYLE)
        if evidence.before is UNSET:
            # A bare True or False does not say what it is about.
            state = states.get(evidence.of)
            is_bare = isinstance(evidence.value, bool) and not isinstance(state, bool | None)
            head = Text.assemble("  ", name, " is observed as " if is_bare else "  ")
            yield from _value_lines(head, evidence.value, width)
            if is_bare:
                yield from _value_lines(Text("      in state  ", DIM), state, width)
        else:
            yield from _value_lines(Text.assemble("  ", name, " before  "), evidence.before, width)
            yield from _value_lines(Text.assemble("  ", name, " after   "), evidence.value, width)


def _value_lines(head: Text, value: Json, width: int) -> Iterator[Text]:
    """Show a record with one field per line, and any other value on one line."""
    parts = {}
    if isinstance(value, dict) and "$" in value and "$text" not in value:
        parts = {name: content for name, content in value.items() if not name.startswith("$")}
    if not parts:
        yield from hang(head, short(value), width)
        return
    indent = " " * head.cell_len
    for number, (name, content) in enumerate(parts.items()):
        label = Text.assemble(indent if number else head, (f"{plain(name)} = ", DIM))
        yield from hang(label, short(content), width)
