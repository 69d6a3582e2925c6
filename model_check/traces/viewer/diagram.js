// The sequence diagram: a lane for each node or process, a row for each step.
//
// Horizontal positions are percentages of the total width of the lanes, set by the style sheet.

import { h, s, tooltip } from "./dom.js";
import { arrowLine, arrowsOf, classOf, gstLine, lane, mark, ROW, yOf } from "./picture.js";
import { textOf } from "./trace.js";
import { plain, short } from "./values.js";

const LINK_ROW = 18; // pixels for each broken link, as in the style sheet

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
