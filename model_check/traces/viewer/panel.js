// The panel: everything about the state after one step.

import { headlineOf } from "./diagram.js";
import { h, linked, section, stepLink } from "./dom.js";
import { sourceOf } from "./source.js";
import { renderChange, stateTables, valueOf } from "./state.js";
import { leads } from "./trace.js";
import { plain, quotedName, short } from "./values.js";

const STEPS_MAX = 3; // steps listed for each property
const OMITTED = "A message from a Byzantine node is recorded only if the trace delivers it.";

/** The sections for the state of `trace` after `step`; `compared` is about a second trace. */
export function panelOf(trace, step, { compared, extra }) {
  const quorums = trace.quorums(step);
  const { flight, history, locals } = trace.at(step);
  const omits =
    trace.omitsMessages && [...locals.values()].some(({ status }) => status === "byzantine");
  const lines = trace.steps[step]?.lines;
  const isSystem = trace.document.model.transition_system;
  const copies = flight.reduce((sum, each) => sum + each.copies, 0);
  return [
    stepHead(trace, step),
    compared &&
      section(
        "apart",
        `Compared with: ${plain(compared.other.title)}`,
        comparisonOf(trace, step, compared),
      ),
    hasLogs(trace) && section("log", "Logs", logTable(trace, step)),
    section("nodes", isSystem ? "Variables" : "Nodes", stateTables(trace, step)),
    extra,
    step > 0 && trace.steps[step] && section("outcome", "This step", outcomeOf(trace, step)),
    lines && section("source", "Source", sourceOf(trace.document.sources, lines)),
    quorums.length > 0 && section("quorum", "Quorums found so far", quorumTable(trace, quorums)),
    (trace.document.properties.length > 0 || trace.document.log_verdict) &&
      section("props", "Properties", propertyTable(trace.properties(step), trace.document)),
    trace.document.cycle && section("fair", "Fairness constraints", fairnessTable(trace)),
    !isSystem &&
      section(
        "flight",
        `In flight: ${copies}${omits ? " recorded" : ""}`,
        flightList(flight),
        omits && h("p", { class: "hint" }, OMITTED),
      ),
    history !== null && section("history", "History variable", valueOf(history)),
  ];
}

function stepHead(trace, step) {
  const stepRecord = trace.steps[step];
  const number = h("span", { class: "number" }, step);
  if (!stepRecord)
    return h("header", { class: "step" }, h("h2", {}, number, "this trace has ended"));
  const { violates, examples, error } = stepRecord;
  return h(
    "header",
    { class: "step" },
    h("h2", {}, number, headlineOf(stepRecord)),
    violates.map((name) => h("p", { class: "violated" }, `✗ violates ${quotedName(name)}`)),
    examples.map((name) =>
      h("p", { class: "witnessed" }, `✓ first state that satisfies ${quotedName(name)}`),
    ),
    error && h("p", { class: "violated" }, plain(error)),
    stepRecord.raised_at && h("p", {}, `at ${plain(stepRecord.raised_at)}`),
  );
}

function outcomeOf(trace, step) {
  const { changes, effects, quorums, logged = [] } = trace.steps[step];
  const named = changes.map((change) => ({ ...change, path: change.path || "state" }));
  return [
    changes.length > 0 && h("ul", { class: "tree" }, named.map(renderChange)),
    h("ul", { class: "tree" }, effectsOf({ effects })),
    logged.map((place) => h("p", { class: "hint" }, `explains ${plain(place)}`)),
    (quorums ?? []).map(({ field, members }) =>
      h(
        "p",
        {},
        field === "quorum" ? "finds a quorum: " : `finds a quorum (${plain(field)}): `,
        members.map(plain).join(", "),
      ),
    ),
    // With shared variables, the only cause is the last step that changed any of them.
    !trace.document.model.transition_system && causesOf(trace.steps[step]),
  ];
}

const causesOf = ({ causes, relevant }) =>
  h(
    "p",
    { class: "hint" },
    causes.length ? "caused by step " : "caused by no earlier step",
    causes.map((each, at) => [at ? ", " : "", stepLink(each)]),
    relevant ? "" : "; the violation does not depend on it",
  );

/** The effects in their order; one line for a message sent to several nodes. */
export function effectsOf({ effects }) {
  const lines = [];
  for (const effect of effects) {
    const isSend = effect.$ === "Send";
    const isWrite = effect.$ === "Persist";
    const text = short(isSend ? effect.message : isWrite ? effect.record : effect);
    if (isSend && lines.at(-1)?.verb === "send" && lines.at(-1).text === text)
      lines.at(-1).to.push(short(effect.to));
    else
      lines.push({
        verb: isSend ? "send" : isWrite ? "write to disk" : "emit",
        text,
        to: isSend ? [short(effect.to)] : [],
      });
  }
  return lines.map(({ verb, text, to }) =>
    h("li", {}, h("span", { class: "field" }, verb), text, to.length > 0 && ` to ${to.join(", ")}`),
  );
}

/** How a step, and the state after it, differ from those of another trace. */
function comparisonOf(trace, step, { other, inStep, inState, unrecorded }) {
  const hint = (text) => h("p", { class: "hint" }, text);
  const ended = [trace, other].find(({ last }) => last < step);
  const differences = [...inStep, ...inState];
  const sameState = `${inStep.length ? "afterwards, " : ""}both traces are in the same state${unrecorded.length ? ", as far as they record it" : ""}`;
  return [
    ended &&
      hint(`${plain(ended.title)} has ended: its state after step ${ended.last} is compared`),
    differences.length > 0 && hint("this trace → the other (+ only in the other, − only in this)"),
    differences.map(({ part, changes }) => [
      h("b", {}, plain(part)),
      h("ul", { class: "tree" }, changes.map(renderChange)),
    ]),
    inState.length === 0 && hint(sameState),
    unrecorded.length > 0 && hint(`Not recorded, so not compared: ${unrecorded.join("; ")}.`),
  ];
}

// --- logs ----------------------------------------------------------------------------------------

/** A node's observation, or its last one if the node is down. */
function observationOf(trace, node, step) {
  const hasObservation = (stepRecord) => stepRecord.locals.get(node).shows !== null;
  return trace.until(step).findLast(hasObservation)?.locals.get(node).shows ?? null;
}

/** The log in an observation, recognized by entries with terms, or null. */
function logOf(observation) {
  const log = observation?.log;
  return Array.isArray(log) && log.every((each) => each?.term !== undefined) ? log : null;
}

/** Whether the table ever has an entry or a leader; an empty list could be a log of any kind. */
function hasLogs({ steps }) {
  const isShown = (local) => logOf(local.shows) && (local.shows.log.length > 0 || leads(local));
  return steps.some(({ locals }) => [...locals.values()].some(isShown));
}

function logTable(trace, step) {
  const rows = trace.nodes.map((node) => [node, observationOf(trace, node, step)]);
  const width = Math.max(1, ...rows.map(([, observation]) => logOf(observation)?.length ?? 0));
  const indices = Array.from({ length: width }, (_, at) => at + 1);
  return [
    table(
      "logs",
      ["log", "term", ...indices],
      rows.map(([node, observation]) => {
        const local = trace.at(step).locals.get(node);
        const state = local.status === "up" ? (leads(local) ? " ♛" : "") : " (last observed)";
        const cells = indices.map((at) => logCell(logOf(observation)?.[at - 1], at, observation));
        return [`${plain(node)}${state}`, h("td", {}, short(observation?.term ?? "")), cells];
      }),
    ),
    h("p", { class: "hint" }, "As observed in memory: ♛ leader, ✓ applied, ┃ committed up to here"),
  ];
}

function logCell(entry, at, observation) {
  const edge = at === observation?.commit ? "commit" : "";
  if (!entry) return h("td", { class: edge });
  const command = entry.command ?? null;
  const isApplied = at <= observation.applied;
  const parts = [
    `entry ${at}: term ${short(entry.term)}`,
    command === null ? "no-op" : short(command),
    at <= observation.commit && "committed",
    isApplied && "applied",
  ];
  const label = parts.filter(Boolean).join(", ");
  const cell = h(
    "td",
    { class: `entry ${edge}`, title: label, "aria-label": label },
    h("b", {}, short(entry.term)),
    command === null ? "" : ` ${short(command)}`,
    isApplied && " ✓",
  );
  cell.style.setProperty("--term", Number(entry.term) || 0);
  return cell;
}

// --- quorums, properties, messages ---------------------------------------------------------------

function quorumTable(trace, quorums) {
  return table(
    "quorums",
    ["quorum", "found by", "at step", ...trace.nodes.map(plain)],
    quorums.map((quorum) => [
      plain(quorum.field),
      h("td", {}, plain(quorum.node)),
      h("td", {}, stepLink(quorum.step)),
      trace.nodes.map((node) => h("td", {}, quorum.members.includes(node) ? "●" : "·")),
    ]),
  );
}

const LOG_VERDICTS = {
  PASSED: ["✓ explained", "good"],
  VIOLATED: ["✗ no run explains them", "bad"],
  INCOMPLETE: ["○ undecided", ""],
};

function propertyTable(properties, { log_verdict: logs }) {
  const rows = properties.map(({ name, description, kind, isViolated, hasEnded, steps }) => {
    const unviolated = hasEnded ? ["○ not checked after GST", ""] : ["✓ holds so far", "good"];
    const [word, style] = !["always", "step", "reachable"].includes(kind)
      ? isViolated
        ? ["✗ violated by this behaviour", "bad"]
        : ["○ temporal", ""]
      : kind === "reachable"
        ? steps.length
          ? ["✓ reached", "good"]
          : ["○ not reached yet", ""]
        : steps.length
          ? ["✗ violated", "bad"]
          : unviolated;
    const links = steps.slice(0, STEPS_MAX).map((each) => [" ", stepLink(each)]);
    const state = h("td", { class: style }, word, steps.length > 0 && " at step", links);
    return [h("span", { title: plain(description) }, plain(name)), state];
  });
  if (logs) {
    const [word, style] = LOG_VERDICTS[logs.verdict];
    rows.unshift(["the logs", h("td", { class: style }, word)]);
  }
  return table("properties", [], rows);
}

/** The fairness constraints of a lasso, and how each is satisfied. */
function fairnessTable({ constraints }) {
  if (!constraints.length) return h("p", { class: "hint" }, "no step has to be taken");
  return table(
    "constraints",
    [],
    constraints.map(([headline, reason]) => [
      headlineOf({ headline }),
      h("td", {}, linked(reason)),
    ]),
  );
}

function flightList(flight) {
  if (!flight.length) return h("p", { class: "hint" }, "no message");
  const lines = flight.map(({ source, to, message, copies }) =>
    h(
      "li",
      {},
      h("span", { class: "field" }, `${plain(source)} → ${plain(to)}`),
      short(message),
      copies > 1 && ` × ${copies}`,
    ),
  );
  return h("ul", { class: "tree" }, lines);
}

/** A table that scrolls if it is wide; the first cell of each row is its header. */
const table = (name, columns, rows) =>
  h(
    "div",
    { class: "wide", tabindex: 0, role: "region", "aria-label": name },
    h(
      "table",
      { class: name },
      columns.length > 0 &&
        h(
          "thead",
          {},
          h(
            "tr",
            {},
            columns.map((each) => h("th", { scope: "col" }, each)),
          ),
        ),
      h(
        "tbody",
        {},
        rows.map(([head, ...cells]) => h("tr", {}, h("th", { scope: "row" }, head), cells)),
      ),
    ),
  );
