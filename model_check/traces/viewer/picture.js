// The picture of a sequence diagram: its lanes, arrows and symbols.
//
// Horizontal positions are percentages of the total width of the lanes, set by the style sheet.
// Vertical positions are pixels.

import { s } from "./dom.js";
import { leads, rowIndicesOf } from "./trace.js";
import { kindOf } from "./values.js";

export const ROW = 50; // pixels, as in the style sheet; a row is higher if its text needs that
const STUB_GAP = 0.58; // lanes between the end of a stub and its receiver
const LOST_FRACTION = 0.72; // the fraction drawn of an arrow to a step that loses the message
const STUBS = { "in flight": "flight", lost: "lost" }; // by fate; any other is met "later"
const CLEARANCE = ROW / 3; // pixels between a node's symbol and an arrow that crosses its lane

/** The x coordinate of each lane, by its name. */
export const xOfLanes = ({ lanes }) =>
  new Map(lanes.map((name, at) => [name, ((at + 0.5) / lanes.length) * 100]));

/**
 * Draw the part of a trace whose rows have been measured. `first` is the index of the first of
 * those rows, and `edges` has the top of each, and the bottom of the last.
 */
export function picture(trace, rows, { first, edges }) {
  const last = first + edges.length - 2;
  // An arrow may end in a row that is out of sight, whose position is a guess.
  const topOf = (row) =>
    edges[row - first] ??
    (row < first ? edges[0] - (first - row) * ROW : edges.at(-1) + (row - last - 1) * ROW);
  const rowIndices = rowIndicesOf(rows);
  const yOf = (step) => (topOf(rowIndices[step]) + topOf(rowIndices[step] + 1)) / 2;
  const xOf = xOfLanes(trace);
  const measured = rows.slice(first, last + 1);
  const steps = measured
    .filter(({ to, hidden }) => !hidden && xOf.has(trace.steps[to]?.lane))
    .map(({ to }) => trace.steps[to]);
  const symbols = steps.map(({ lane, number }) => [xOf.get(lane), yOf(number)]);
  const arrows = arrowsOf(trace)
    .filter(({ source, target }) => xOf.has(source) && xOf.has(target))
    .filter(({ from, to }) => from === to || rowIndices[from] !== rowIndices[to])
    .filter(({ from, to }) => rowIndices[from] <= last && rowIndices[to] >= first);
  const layout = { xOf, yOf, symbols, edges };
  const { gst } = trace.document;
  const hasGst = rowIndices[gst] >= first && rowIndices[gst] <= last;
  return [
    trace.lanes.map((name) => lane(trace, name, measured, layout)),
    hasGst && gstLine(topOf(rowIndices[gst] + 1)),
    arrows.map((arrow) => arrowLine(arrow, layout, classOf(trace, arrow))),
    steps.map((step) => mark(trace, step, layout)),
  ];
}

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

function lane(trace, name, rows, { xOf, yOf, edges }) {
  const segments = [];
  for (const { to } of rows) {
    const local = trace.at(to).locals.get(name) ?? { status: "up" }; // a process has no status
    const role = leads(local) ? "leads" : local.status;
    if (segments.at(-1)?.role !== role) segments.push({ role, y: yOf(to) });
  }
  const x = `${xOf.get(name)}%`;
  return segments.map(({ role, y }, at) => {
    const end = segments[at + 1]?.y ?? edges.at(-1) + ROW / 2;
    return s("line", { class: `lane ${role}`, x1: x, x2: x, y1: y, y2: end });
  });
}

function gstLine(y) {
  return s(
    "g",
    { class: "gst" },
    s("line", { x1: -12, x2: "100%", y1: y, y2: y }),
    s("text", { x: -15, y }, "GST"),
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
 * that it crosses: then it passes at the nearest of the `edges` between rows. Points are [x, y].
 */
export function route([x1, y1], [x2, y2], symbols, edges) {
  const isCrossed = (x) => (x - x1) * (x - x2) < -1e-6; // the ends are subject to rounding
  const lanes = new Set(symbols.map(([x]) => x).filter(isCrossed));
  const crossings = [...lanes]
    .sort((a, b) => Math.abs(a - x1) - Math.abs(b - x1))
    .map((x) => [x, y1 + ((y2 - y1) * (x - x1)) / (x2 - x1)]);
  const isBlocked = ([x, y]) =>
    symbols.some(([lane, centre]) => lane === x && Math.abs(centre - y) < CLEARANCE);
  const corners = crossings.some(isBlocked) ? crossings : [];
  const nearestEdge = (y) => edges.reduce((a, b) => (Math.abs(a - y) < Math.abs(b - y) ? a : b));
  const isMeasured = (y) => y > edges[0] && y < edges.at(-1);
  return [[x1, y1], ...corners.map(([x, y]) => [x, isMeasured(y) ? nearestEdge(y) : y]), [x2, y2]];
}

function arrowLine(arrow, { xOf, yOf, symbols, edges }, classes) {
  const { outcome, from, to, source, target, body } = arrow;
  const [x1, y1] = [xOf.get(source), yOf(from)];
  const isStub = from === to;
  const height = isStub ? ROW * 0.75 : yOf(to) - y1;
  const lanes = Math.max(1, (Math.abs(xOf.get(target) - x1) * xOf.size) / 100);
  const reach = isStub ? 1 - STUB_GAP / lanes : outcome === "lost" ? LOST_FRACTION : 1;
  const [x2, y2] = [x1 + (xOf.get(target) - x1) * reach, y1 + height * reach];
  const points = route([x1, y1], [x2, y2], isStub ? [] : symbols, edges);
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

function mark(trace, stepRecord, { xOf, yOf }) {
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
  const y = yOf(stepRecord.number);
  return shapes.filter(Boolean).map((shape) => s("use", { href: `#mark-${shape}`, x, y }));
}
