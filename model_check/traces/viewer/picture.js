// The picture of a sequence diagram: its lanes, arrows and symbols.

import { s } from "./dom.js";
import { leads } from "./trace.js";
import { kindOf } from "./values.js";

export const ROW = 50; // pixels; rows are higher if a headline needs that
const STUB_GAP = 0.58; // lanes between the end of a stub and its receiver
const LOST_FRACTION = 0.72; // the fraction drawn of an arrow to a step that loses the message
const STUBS = { "in flight": "flight", lost: "lost" }; // by fate; any other is met "later"
const CLEARANCE = ROW / 3; // pixels between a node's symbol and an arrow that crosses its lane

/** The y coordinate of the middle of a row. */
export const yOf = (row, rowHeight) => (row + 0.5) * rowHeight;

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

export function lane(trace, node, rows, x, rowHeight) {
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

export function gstLine(y) {
  return s(
    "g",
    { class: "gst" },
    s("line", { x1: -12, x2: "100%", y1: y, y2: y }),
    s("text", { x: -15, y }, "GST"),
  );
}

/** The classes of an arrow, which mark a Byzantine sender and the offending message. */
export function classOf(trace, { outcome, from, to, source, target, body }) {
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

export function arrowLine(arrow, { xOf, rowIndices, symbols, rowHeight }, classes) {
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

export function mark(trace, stepRecord, xOf, y) {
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
