// The sequence diagram: a lane for each node or process, a row for each step.

import { h, s } from "./dom.js";
import { xOfLanes } from "./picture.js";
import { textOf } from "./trace.js";
import { plain, short, toldApart } from "./values.js";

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

/** A diagram with an empty picture, and with `blocks` for its rows. `side` is the trace's index. */
export function diagram(trace, blocks, { title, side }) {
  const element = h(
    "div",
    {
      class: "diagram",
      id: `steps-${side + 1}`,
      role: "listbox",
      tabindex: 0,
      "aria-label": title ?? "steps",
    },
    headingOf(trace, title),
    h("div", { class: "sheet" }, blocks, s("svg", { class: "picture", "aria-hidden": "true" })),
  );
  element.style.setProperty("--nodes", trace.lanes.length);
  return element;
}

function headingOf(trace, title) {
  const names = trace.lanes.map((name) => h("b", {}, plain(name)));
  return h(
    "div",
    { class: "heading", "aria-hidden": "true" },
    h(
      "div",
      { class: "names" },
      h("div", { class: "lane-names" }, names),
      title && h("span", { class: "title" }, plain(title)),
    ),
    trace.brokenLinks.map((link) => brokenLink(link, xOfLanes(trace))),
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

// --- rows ----------------------------------------------------------------------------------------

/** One of the rows of `rowsOf`. `notes` maps steps to labels. */
export function rowOf(trace, { from, to, hidden }, { notes, side }) {
  const note = notes.get(to);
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
  if (!stepRecord.relevant) classes.push("aside");
  if (trace.cycleStart && to >= trace.cycleStart) classes.push("repeated");
  // A fault in the middle of a step is easily missed at the end of the headline: it goes below.
  const isBelow = ([, style]) => style === "bad" && !["Fail", "Reset"].includes(stepRecord.event.$);
  const headline = stepRecord.headline.filter((each) => !isBelow(each));
  const fault = textOf({ headline: stepRecord.headline.filter(isBelow) }).replace(/^, /, "");
  const below = [
    fault && h("span", { class: "fault bad" }, fault),
    linesOfLog(trace, stepRecord),
    chips(stepRecord),
    note && h("span", { class: "chip note" }, note),
  ]
    .flat(Infinity)
    .filter(Boolean);
  return h(
    "div",
    { ...option, id, class: classes.filter(Boolean).join(" ") },
    h("span", { class: "number" }, to),
    h(
      "span",
      { class: "summary" },
      headlineOf({ headline }),
      below.length > 0 && h("span", { class: "below" }, below),
      changesOf(stepRecord),
    ),
  );
}

/** A change of state on one line: `term: 1 → 2`, `votes: + n1`. */
export function changeText(change) {
  const { path, before, after, added = [], removed = [] } = change;
  const name = plain(path || "state");
  const text = toldApart(change);
  if (before !== undefined && after !== undefined)
    return `${name}: ${text(before)} → ${text(after)}`;
  if (after !== undefined) return `${name}: added as ${text(after)}`;
  if (before !== undefined) return `${name}: removed (was ${text(before)})`;
  const plus = added.map((member) => `+ ${text(member)}`);
  const minus = removed.map((member) => `− ${text(member)}`);
  return `${name}: ${[...plus, ...minus].join(" ")}`;
}

/** What a step changes in the state of its node, or false. */
export function changesOf({ changes, event, after }) {
  const hasRestarted = event?.$ === "Recover" && after?.status === "up";
  const texts = hasRestarted ? [`now: ${short(after.state)}`] : changes.map(changeText);
  const item = (text, at) =>
    at + 1 < texts.length ? [h("span", {}, `${text},`), " "] : h("span", {}, text);
  return texts.length > 0 && h("span", { class: "changes" }, texts.map(item));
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
