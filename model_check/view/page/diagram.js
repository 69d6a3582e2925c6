// The sequence diagram: a lane for each node, a row for each step.
//
// Horizontal positions are percentages of the width of all lanes, which the style sheet decides.

import { h, s } from "./dom.js";
import { leads, textOf } from "./trace.js";
import { kindOf, plain, short } from "./values.js";

export const ROW = 30; // pixels, as in the style sheet
const REACH = { flight: 0.42, lost: 0.72 }; // how far messages that do not arrive are drawn

/** The middle of a row. */
const yOf = (row) => (row + 0.5) * ROW;

/**
 * The rows shared by all traces. Consecutive hidden steps collapse into one row.
 * @returns {Array<{from: number, to: number, hidden: boolean}>}
 */
export function rowsOf(traces, onlyMatters) {
  const rows = [];
  const last = Math.max(...traces.map((trace) => trace.last));
  for (let number = 0; number <= last; number++) {
    const hidden = onlyMatters && number < last && traces[0].moments[number]?.matters === false;
    if (hidden && rows.at(-1).hidden) rows.at(-1).to = number;
    else rows.push({ from: number, to: number, hidden });
  }
  return rows;
}

/** The row of each step. */
export const placesOf = (rows) =>
  rows.flatMap(({ from, to }, at) => new Array(to - from + 1).fill(at));

/**
 * The arrows of a trace: from a message's latest send to each delivery, loss or discard.
 * `how` is "delivered", "duplicated", "lost", "discarded" or "flight".
 */
export function arrowsOf({ messages }) {
  return messages.flatMap(({ source, to, body, sent, ends }) => {
    const arrival = ends.find(({ how }) => how === "delivered");
    const arrows = ends.map((end) => ({
      how: end.how === "delivered" && end !== arrival ? "duplicated" : end.how,
      from: sent.findLast((each) => each < end.step) ?? sent[0],
      to: end.step,
    }));
    const last = sent.at(-1);
    if (!arrival && !(ends.at(-1)?.step >= last))
      arrows.push({ how: "flight", from: last, to: last });
    return arrows.map((each) => ({ ...each, source, target: to, body }));
  });
}

/** Draw a trace; `notes` maps steps to labels, and `side` is the trace's index. */
export function diagram(trace, rows, { title, notes, side }) {
  const xOf = new Map(
    trace.nodes.map((node, at) => [node, ((at + 0.5) / trace.nodes.length) * 100]),
  );
  const places = placesOf(rows);
  const arrows = arrowsOf(trace)
    .filter(({ source, target }) => xOf.has(source) && xOf.has(target))
    .filter(({ how, from, to }) => how === "flight" || places[from] !== places[to]);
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
      { class: "names", "aria-hidden": "true" },
      h(
        "div",
        { class: "lane-names" },
        trace.nodes.map((node) => h("b", { title: plain(node) }, plain(node))),
      ),
      title && h("span", { class: "title" }, plain(title)),
    ),
    h(
      "div",
      { class: "sheet" },
      rows.map((row) => rowOf(trace, row, { note: notes.get(row.to), side })),
      s(
        "svg",
        { class: "picture", "aria-hidden": "true" },
        trace.nodes.map((node) => lane(trace, node, rows, `${xOf.get(node)}%`)),
        arrows.map((arrow) => arrowLine(arrow, xOf, places, isByzantine(trace, arrow))),
        rows.map(
          ({ to, hidden }, at) => !hidden && to > 0 && mark(trace.moments[to], xOf, yOf(at)),
        ),
      ),
    ),
  );
  element.style.setProperty("--nodes", trace.nodes.length);
  return element;
}

/** Mark a step of a diagram, and the messages sent and received at it. */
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
  const moment = hidden ? null : trace.moments[to];
  const option = { role: "option", "aria-selected": "false", "data-step": to, "data-side": side };
  const id = `step-${side + 1}-${to}`;
  if (!moment) {
    const hiding = from === to ? `step ${to} hidden` : `steps ${from} to ${to} hidden`;
    return h(
      "div",
      { ...option, id, class: hidden ? "row fold" : "row absent" },
      h("span", { class: "number" }, hidden ? "⋮" : to),
      h("span", { class: "headline" }, hidden ? hiding : "not enabled"),
      !hidden && note && h("span", { class: "chip note" }, note),
    );
  }
  const classes = ["row", moment.event?.$, moment.violates.length && "violates"];
  if (!moment.matters) classes.push("aside");
  if (trace.repeats && to >= trace.repeats) classes.push("repeated");
  return h(
    "div",
    { ...option, id, class: classes.filter(Boolean).join(" "), title: textOf(moment) },
    h("span", { class: "number" }, to),
    headlineOf(moment),
    chips(moment),
    note && h("span", { class: "chip note" }, note),
  );
}

/** The headline of a step, its nodes and values marked. */
export const headlineOf = ({ headline }) =>
  h(
    "span",
    { class: "headline" },
    headline.map(([text, style]) => h("span", { class: style }, text)),
  );

/** The outcome of a step as labels: its effects, and the properties that it reaches or violates. */
export const chips = ({ effects, violates, examples }) => [
  effects
    .filter(({ $ }) => $ !== "Send" && $ !== "Persist")
    .map((each) => h("span", { class: "chip effect" }, short(each))),
  examples.map((each) => h("span", { class: "chip seen" }, `✓ ${plain(each)}`)),
  violates.map((each) => h("span", { class: "chip bad" }, `✗ ${plain(each)}`)),
];

// --- the picture ---------------------------------------------------------------------------------

function lane(trace, node, rows, x) {
  const segments = [];
  rows.forEach(({ to }, at) => {
    const local = trace.at(to).locals.get(node);
    const how = leads(local) ? "leads" : local.status;
    if (segments.at(-1)?.how !== how) segments.push({ how, from: at });
    segments.at(-1).to = at + 1;
  });
  return segments.map(({ how, from, to }) =>
    s("line", { class: `lane ${how}`, x1: x, x2: x, y1: yOf(from), y2: yOf(to) }),
  );
}

const isByzantine = (trace, { how, to }) => how !== "flight" && trace.moments[to].untrusted;

function arrowLine({ how, from, to, source, target, body }, xOf, places, byzantine) {
  const [x1, y1] = [xOf.get(source), yOf(places[from])];
  const height = how === "flight" ? ROW * 0.75 : yOf(places[to]) - y1;
  const reach = REACH[how] ?? 1;
  const [x2, y2] = [x1 + (xOf.get(target) - x1) * reach, y1 + height * reach];
  const line =
    source === target
      ? s(
          "svg",
          { x: `${x1}%`, y: y1 },
          s("path", { class: `arrow ${how}`, d: `M4 0C26 4 26 ${height - 4} 0 ${height}` }),
        )
      : s("line", { class: `arrow ${how}`, x1: `${x1}%`, y1, x2: `${x2}%`, y2 });
  const label = { class: "label", x: `${(x1 + x2) / 2}%`, y: (y1 + y2) / 2 - 4 };
  return s(
    "g",
    { class: byzantine ? "message byzantine" : "message", "data-from": from, "data-to": to },
    line,
    how !== "flight" && s("text", label, kindOf(body)),
  );
}

function mark(moment, xOf, y) {
  if (!moment || !xOf.has(moment.node)) return null;
  const { event, fault, error, action, after, violates } = moment;
  const isFailure = event.$ === "Fail";
  const discards = event.$ === "Deliver" && action.startsWith("discard ");
  const kind =
    error !== null ? "error" : isFailure && after.status === "stopped" ? "stop" : event.$;
  const shapes = [
    violates.length > 0 && "violation",
    discards ? "discard" : event.$ !== "Lose" && kind,
    fault !== null && !isFailure && "fault",
  ];
  const x = `${xOf.get(moment.node)}%`;
  return shapes.filter(Boolean).map((shape) => s("use", { href: `#mark-${shape}`, x, y }));
}
