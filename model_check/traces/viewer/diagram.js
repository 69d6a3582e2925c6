// The sequence diagram: a lane for each node or process, a row for each step.
//
// Horizontal positions are percentages of the total width of the lanes, set by the style sheet.

import { h, s, tooltip } from "./dom.js";
import { leads, textOf } from "./trace.js";
import { kindOf, plain, short } from "./values.js";

export const ROW = 50; // pixels; rows are higher if a headline needs that
const LINK_ROW = 18; // pixels for each broken link, as in the style sheet
const STUB_GAP = 0.58; // lanes between the end of a stub and its receiver
const LOST_FRACTION = 0.72; // the fraction drawn of an arrow to a step that loses the message
const STUBS = { "in flight": "flight", lost: "lost" }; // by fate; any other is met "later"
const CLEARANCE = ROW / 3; // pixels between a node's symbol and an arrow that crosses its lane

/** The y coordinate of the middle of a row. */
const yOf = (row, rowHeight) => (row + 0.5) * rowHeight;

/**
 * The rows shared by all traces. Consecutive hidden steps collapse into one row. A step is not
 * hidden if it is relevant in any trace, or if it is `divergence`, at which the traces first differ.
 * @returns {Array<{from: number, to: number, hidden: boolean}>}
 */
export function rowsOf(traces, onlyRelevant, divergence = null) {
  const rows = [];
  const last = Math.max(...traces.map((trace) => trace.last));
  for (let number = 0; number <= last; number++) {
    const isNeeded = number === divergence || traces.some(({ steps }) => steps[number]?.relevant);
    const hidden = onlyRelevant && !isNeeded;
    if (hidden && rows.at(-1).hidden) rows.at(-1).to = number;
    else rows.push({ from: number, to: number, hidden });
  }
  return rows;
}

/** The row index of each step, by step number. */
export const rowIndicesOf = (rows) =>
  rows.flatMap(({ from, to }, at) => new Array(to - from + 1).fill(at));

/**
 * The arrows of a trace: from a message's latest send to each delivery, loss or discard.
 * `outcome` is "delivered", "duplicated", "lost" or "discarded". If no step takes the message, the
 * arrow is a stub, with `from` equal to `to`: "lost", "flight", or "later" if a later iteration of
 * the cycle takes it.
 */
export function arrowsOf({ messages }) {
  return messages.flatMap(({ source, to, body, sent, ends, fate }) => {
    const arrival = ends.find(({ outcome }) => outcome === "delivered");
    const arrows = ends.map((end) => ({
      outcome: end.outcome === "delivered" && end !== arrival ? "duplicated" : end.outcome,
      from: sent.findLast((each) => each < end.step) ?? sent[0],
      to: end.step,
    }));
    const last = sent.at(-1);
    const stub = ends.length ? "flight" : (STUBS[fate] ?? "later");
    if (!arrival && !(ends.at(-1)?.step >= last))
      arrows.push({ outcome: stub, from: last, to: last });
    return arrows.map((each) => ({ ...each, source, target: to, body }));
  });
}

/**
 * Draw a trace; `notes` maps steps to labels, and `side` is the trace's index. `linkRows` is the
 * room for broken links. It is the same in all diagrams, and so is `rowHeight`, in pixels.
 */
export function diagram(trace, rows, { title, notes, side, linkRows, rowHeight }) {
  const xOf = new Map(
    trace.lanes.map((node, at) => [node, ((at + 0.5) / trace.lanes.length) * 100]),
  );
  const rowIndices = rowIndicesOf(rows);
  const arrows = arrowsOf(trace)
    .filter(({ source, target }) => xOf.has(source) && xOf.has(target))
    .filter(({ from, to }) => from === to || rowIndices[from] !== rowIndices[to]);
  const symbols = rows.flatMap(({ to, hidden }, at) =>
    hidden || !xOf.has(trace.steps[to]?.lane)
      ? []
      : [[xOf.get(trace.steps[to].lane), yOf(at, rowHeight)]],
  );
  const { gst } = trace.document;
  const layout = { xOf, rowIndices, symbols, rowHeight };
  const element = h(
    "div",
    {
      class: "diagram",
      id: `steps-${side + 1}`,
      role: "listbox",
      tabindex: 0,
      "aria-label": title ?? "steps",
    },
    h(
      "div",
      { class: "heading", "aria-hidden": "true" },
      h(
        "div",
        { class: "names" },
        h(
          "div",
          { class: "lane-names" },
          trace.lanes.map((node) => h("b", {}, plain(node))),
        ),
        title && h("span", { class: "title" }, plain(title)),
      ),
      linkRows > 0 &&
        h(
          "div",
          { class: "links" },
          trace.brokenLinks.map((link) => brokenLink(link, xOf)),
        ),
    ),
    h(
      "div",
      { class: "sheet" },
      rows.map((row) => rowOf(trace, row, { note: notes.get(row.to), side })),
      s(
        "svg",
        { class: "picture", "aria-hidden": "true" },
        trace.lanes.map((node) => lane(trace, node, rows, `${xOf.get(node)}%`, rowHeight)),
        typeof gst === "number" && gstLine((rowIndices[gst] + 1) * rowHeight),
        arrows.map((arrow) => arrowLine(arrow, layout, classOf(trace, arrow))),
        rows.map(
          ({ to, hidden }, at) =>
            !hidden && to > 0 && mark(trace, trace.steps[to], xOf, yOf(at, rowHeight)),
        ),
      ),
    ),
  );
  element.style.setProperty("--nodes", trace.lanes.length);
  element.style.setProperty("--link-rows", linkRows);
  element.style.setProperty("--row", `${rowHeight}px`);
  return element;
}

/** Highlight a step of a diagram, and the messages sent and received at it. */
export function select(diagram, step) {
  for (const each of diagram.querySelectorAll("[aria-selected=true]")) each.ariaSelected = "false";
  for (const each of diagram.querySelectorAll(".message.now")) each.classList.remove("now");
  const row = diagram.querySelector(`.row[data-step="${step}"]`);
  row.ariaSelected = "true";
  diagram.setAttribute("aria-activedescendant", row.id);
  for (const each of diagram.querySelectorAll(`[data-from="${step}"], [data-to="${step}"]`))
    each.classList.add("now");
  return row;
}

// --- rows ----------------------------------------------------------------------------------------

function rowOf(trace, { from, to, hidden }, { note, side }) {
  const stepRecord = hidden ? null : trace.steps[to];
  const option = { role: "option", "aria-selected": "false", "data-step": to, "data-side": side };
  const id = `step-${side + 1}-${to}`;
  if (!stepRecord) {
    const hiding = from === to ? `step ${to} hidden` : `steps ${from} to ${to} hidden`;
    return h(
      "div",
      { ...option, id, class: hidden ? "row fold" : "row absent" },
      h("span", { class: "number" }, hidden ? "⋮" : to),
      h("span", { class: "headline" }, from > trace.last ? "this trace has ended" : hiding),
      !hidden && note && h("span", { class: "chip note" }, note),
    );
  }
  const classes = ["row", stepRecord.event?.$, stepRecord.violates.length && "violates"];
  const title = tooltip([textOf(stepRecord), ...stepRecord.changes.map(changeText)].join("\n"));
  if (!stepRecord.relevant) classes.push("aside");
  if (trace.cycleStart && to >= trace.cycleStart) classes.push("repeated");
  // A fault in the middle of a step would be cut off at the end of the headline: it goes below.
  const isBelow = ([, style]) => style === "bad" && !["Fail", "Reset"].includes(stepRecord.event.$);
  const headline = stepRecord.headline.filter((each) => !isBelow(each));
  const fault = textOf({ headline: stepRecord.headline.filter(isBelow) }).replace(/^, /, "");
  const below = [
    fault && h("span", { class: "fault bad" }, fault),
    linesOfLog(trace, stepRecord),
    chips(stepRecord),
    note && h("span", { class: "chip note" }, note),
    changesOf(stepRecord),
  ];
  return h(
    "div",
    { ...option, id, class: classes.filter(Boolean).join(" "), title },
    h("span", { class: "number" }, to),
    h("span", { class: "summary" }, headlineOf({ headline }), h("span", { class: "below" }, below)),
  );
}

/** A change of state on one line: `term: 1 → 2`, `votes: + n1`. */
export function changeText({ path, before, after, added = [], removed = [] }) {
  const name = plain(path || "state");
  if (before !== undefined && after !== undefined)
    return `${name}: ${short(before)} → ${short(after)}`;
  if (after !== undefined) return `${name}: added as ${short(after)}`;
  if (before !== undefined) return `${name}: removed (was ${short(before)})`;
  const plus = added.map((member) => `+ ${short(member)}`);
  const minus = removed.map((member) => `− ${short(member)}`);
  return `${name}: ${[...plus, ...minus].join(" ")}`;
}

function changesOf({ changes, event, after }) {
  const hasRestarted = event?.$ === "Recover" && after?.status === "up";
  const text = hasRestarted ? `now: ${short(after.state)}` : changes.map(changeText).join(", ");
  return text !== "" && h("span", { class: "changes" }, text);
}

/** The headline of a step, with its nodes and values highlighted. */
export const headlineOf = ({ headline }) =>
  h(
    "span",
    { class: "headline" },
    headline.map(([text, style]) => h("span", { class: style }, text)),
  );

/** The lines that a step explains, as labels. If there is only one log, they do not name it. */
function linesOfLog({ document: { logs = [] } }, { logged = [] }) {
  const label = (place) => (logs.length === 1 ? place.replace(`${logs[0]}, `, "") : place);
  return logged.map((place) => h("span", { class: "chip logged" }, plain(label(place))));
}

/** The outcome of a step as labels: its effects, and what it reaches or violates. */
export const chips = ({ effects, violates, examples }) => [
  effects
    .filter(({ $ }) => $ !== "Send" && $ !== "Persist")
    .map((each) => h("span", { class: "chip effect" }, short(each))),
  examples.map((each) => h("span", { class: "chip seen" }, `✓ ${plain(each)}`)),
  violates.map((each) => h("span", { class: "chip bad" }, `✗ ${plain(each)}`)),
];

// --- the picture ---------------------------------------------------------------------------------

function lane(trace, node, rows, x, rowHeight) {
  const segments = [];
  rows.forEach(({ to }, at) => {
    const local = trace.at(to).locals.get(node) ?? { status: "up" }; // a process has no status
    const role = leads(local) ? "leads" : local.status;
    if (segments.at(-1)?.role !== role) segments.push({ role, from: at });
    segments.at(-1).to = at + 1;
  });
  return segments.map(({ role, from, to }) =>
    s("line", {
      class: `lane ${role}`,
      x1: x,
      x2: x,
      y1: yOf(from, rowHeight),
      y2: yOf(to, rowHeight),
    }),
  );
}

function gstLine(y) {
  return s(
    "g",
    { class: "gst" },
    s("line", { x1: -12, x2: "100%", y1: y, y2: y }),
    s("text", { x: -15, y }, "GST"),
  );
}

/** A line between the lanes of two nodes, crossed out, and a caption that says when. */
function brokenLink({ ends, when }, xOf) {
  const [x1, x2] = ends.map((node) => xOf.get(node));
  const y = LINK_ROW / 2;
  return h(
    "div",
    { class: "broken" },
    s(
      "svg",
      {},
      s("line", { x1: `${x1}%`, x2: `${x2}%`, y1: y, y2: y }),
      [x1, x2].map((x) => s("circle", { cx: `${x}%`, cy: y, r: 3 })),
      // Off the middle, where the lane of a third node may be.
      s("use", { href: "#mark-broken", x: `${Math.min(x1, x2) + 50 / xOf.size}%`, y }),
    ),
    h("span", {}, `link ${ends.map(plain).join("–")} is broken ${when}`),
  );
}

/** The classes of an arrow, which mark a Byzantine sender and the offending message. */
function classOf(trace, { outcome, from, to, source, target, body }) {
  const { property, model } = trace.document;
  const offending = property?.message;
  const isOffending =
    (outcome === "flight" || model.network.delivery === "duplicating") &&
    offending?.source === source &&
    offending.to === target &&
    JSON.stringify(offending.message) === JSON.stringify(body);
  const isByzantine = from !== to && trace.steps[to].untrusted;
  return ["message", isByzantine && "byzantine", isOffending && "offending"]
    .filter(Boolean)
    .join(" ");
}

/**
 * The corners of an arrow. It is straight, unless it would run through one of `symbols` on a lane
 * that it crosses: then it passes midway between two rows. Points are [x, y].
 */
export function route([x1, y1], [x2, y2], symbols, rowHeight = ROW) {
  const isCrossed = (x) => (x - x1) * (x - x2) < -1e-6; // the ends are subject to rounding
  const lanes = new Set(symbols.map(([x]) => x).filter(isCrossed));
  const crossings = [...lanes]
    .sort((a, b) => Math.abs(a - x1) - Math.abs(b - x1))
    .map((x) => [x, y1 + ((y2 - y1) * (x - x1)) / (x2 - x1)]);
  const isBlocked = ([x, y]) =>
    symbols.some(([lane, centre]) => lane === x && Math.abs(centre - y) < CLEARANCE);
  const corners = crossings.some(isBlocked) ? crossings : [];
  return [
    [x1, y1],
    ...corners.map(([x, y]) => [x, Math.round(y / rowHeight) * rowHeight]),
    [x2, y2],
  ];
}

function arrowLine(arrow, { xOf, rowIndices, symbols, rowHeight }, classes) {
  const { outcome, from, to, source, target, body } = arrow;
  const [x1, y1] = [xOf.get(source), yOf(rowIndices[from], rowHeight)];
  const isStub = from === to;
  const height = isStub ? ROW * 0.75 : yOf(rowIndices[to], rowHeight) - y1;
  const lanes = Math.max(1, (Math.abs(xOf.get(target) - x1) * xOf.size) / 100);
  const reach = isStub ? 1 - STUB_GAP / lanes : outcome === "lost" ? LOST_FRACTION : 1;
  const [x2, y2] = [x1 + (xOf.get(target) - x1) * reach, y1 + height * reach];
  const points = route([x1, y1], [x2, y2], isStub ? [] : symbols, rowHeight);
  const segment = ([x, y], at) =>
    s("line", {
      class: `arrow ${outcome}${at + 2 < points.length ? " shaft" : ""}`,
      x1: `${points[at][0]}%`,
      y1: points[at][1],
      x2: `${x}%`,
      y2: y,
    });
  const line =
    source === target
      ? s(
          "svg",
          { x: `${x1}%`, y: y1 },
          s("path", { class: `arrow ${outcome}`, d: `M4 0C26 4 26 ${height - 4} 0 ${height}` }),
        )
      : points.slice(1).map(segment);
  const label = { class: "label", x: `${(x1 + x2) / 2}%`, y: (y1 + y2) / 2 - 4 };
  return s(
    "g",
    { class: classes, "data-from": from, "data-to": to },
    line,
    !isStub && s("text", label, kindOf(body)),
  );
}

function mark(trace, stepRecord, xOf, y) {
  if (!stepRecord || !xOf.has(stepRecord.lane)) return null;
  const { event, fault, error, discards, after, violates } = stepRecord;
  const isFailure = event.$ === "Fail";
  const usual = trace.document.model.transition_system ? "action" : event.$;
  const kind = error !== null ? "error" : isFailure && after.status === "stopped" ? "stop" : usual;
  const shapes = [
    violates.length > 0 && "violation",
    discards ? "discard" : event.$ !== "Lose" && kind,
    fault !== null && !isFailure && "fault",
  ];
  const x = `${xOf.get(stepRecord.lane)}%`;
  return shapes.filter(Boolean).map((shape) => s("use", { href: `#mark-${shape}`, x, y }));
}
