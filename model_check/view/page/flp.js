// The state graph of a protocol, coloured by valency. The user schedules the messages.

import { $, h, put, s } from "./dom.js";

const WIDTH = 1000;
const ROW = 34; // vertical distance per step of depth
const MARGIN = 24;
const TOP = 60; // y coordinate of the first row, below the headings
const REGIONS = { 0: [0, 0.44], "0 or 1": [0.48, 0.74], 1: [0.78, 1] }; // from left to right
const COLOURS = { 0: "zero", "0 or 1": "open", 1: "one" };
const LABELS = { 0: "0-valent", "0 or 1": "bivalent", 1: "1-valent" };
const INTRODUCTION = [
  "Three nodes are to agree on 0 or 1. You are the network: you choose which message arrives next.",
  "Each dot is a state. Those in the middle are bivalent: either value can still be decided. From a " +
    "0-valent or 1-valent state, only that value can be decided. The thick line is a " +
    "behaviour that stays bivalent forever, although every message arrives. Press → to follow it.",
];
const KEYS = { ArrowRight: 1, j: 1, ArrowLeft: -1, k: -1 };

const { nodes, states } = JSON.parse($("data").textContent);
const taken = []; // {from, text} of each step
let current = 0;

// --- the map -------------------------------------------------------------------------------------

/** Place each state as close below its predecessors as space allows. */
function layOut() {
  const rows = Map.groupBy(states.keys(), (at) => states[at].depth);
  const last = Math.max(...states.map(({ depth }) => depth ?? 0)) + 1;
  const positions = [];
  const parents = states.map(() => []);
  states.forEach(({ steps }, from) => steps.forEach(({ to }) => parents[to].push(from)));
  const preferredX = (at) => {
    const placedParents = parents[at].filter((each) => positions[each]);
    return (
      placedParents.reduce((sum, each) => sum + positions[each].x, 0) / (placedParents.length || 1)
    );
  };
  for (let depth = 0; depth <= last; depth += 1) {
    const row = rows.get(depth === last ? undefined : depth) ?? [];
    for (const [can, [left, right]] of Object.entries(REGIONS)) {
      const inRegion = row.filter((at) => states[at].can === can).map((at) => [preferredX(at), at]);
      inRegion.sort(([one], [other]) => one - other);
      inRegion.forEach(([, at], index) => {
        const x = left + ((right - left) * (index + 0.5)) / inRegion.length;
        positions[at] = { x: MARGIN + x * (WIDTH - 2 * MARGIN), y: TOP + depth * ROW };
      });
    }
  }
  return positions;
}

const positions = layOut();
const height = Math.max(...positions.map(({ y }) => y)) + 2 * MARGIN;

const line = (from, to, name) => {
  const [one, other] = [positions[from], positions[to]];
  return s("line", { class: name, x1: one.x, y1: one.y, x2: other.x, y2: other.y });
};

/** The state after the step that the right arrow key takes. */
const after = (at) => states[at].steps[states[at].next].to;

function map() {
  const lines = states.flatMap(({ steps }, from) =>
    steps.map(({ to }) => line(from, to, `way ${COLOURS[states[to].can]}`)),
  );
  const dots = states.map(({ can, steps }, at) =>
    s("circle", {
      class: `state ${COLOURS[can]}`,
      cx: positions[at].x,
      cy: positions[at].y,
      r: steps.length ? 4 : 12,
    }),
  );
  const cycle = [0];
  while (cycle.length === 1 || cycle.at(-1) !== 0) cycle.push(after(cycle.at(-1)));
  const lasso = cycle.slice(1).map((to, at) => line(cycle[at], to, "way run open"));
  const headings = Object.entries(REGIONS).map(([can, [left, right]]) =>
    s("text", { x: ((left + right) / 2) * WIDTH, y: MARGIN }, LABELS[can]),
  );
  const ends = states.flatMap(({ can, steps }, at) =>
    steps.length
      ? []
      : s("text", { x: positions[at].x, y: positions[at].y + 28 }, `${can} is decided`),
  );
  return s(
    "svg",
    { class: "map", viewBox: `0 0 ${WIDTH} ${height}`, role: "img", "aria-label": "all states" },
    headings,
    lines,
    lasso,
    dots,
    ends,
    s("g", { id: "now" }),
  );
}

// --- walking -------------------------------------------------------------------------------------

function take(index) {
  const step = states[current].steps[index];
  if (!step) return;
  taken.push({ from: current, text: step.text });
  current = step.to;
  render();
}

function move(direction) {
  if (direction > 0) return take(states[current].next);
  if (taken.length) current = taken.pop().from;
  return render();
}

function choice({ to, text }, index) {
  const { can } = states[to];
  return h(
    "button",
    { type: "button", class: "choice", click: () => take(index) },
    text,
    h("span", { class: `chip ${COLOURS[can]}` }, LABELS[can]),
  );
}

function render() {
  const { can, steps, nodes: descriptions } = states[current];
  const before = taken.findLastIndex(({ from }) => from === current);
  put(
    $("now"),
    taken.slice(-1).map(({ from }) => line(from, current, `way taken ${COLOURS[can]}`)),
    steps.map(({ to }) => line(current, to, `way next ${COLOURS[states[to].can]}`)),
    s("circle", {
      class: `here ${COLOURS[can]}`,
      cx: positions[current].x,
      cy: positions[current].y,
      r: 9,
    }),
  );
  put(
    $("panel"),
    h(
      "div",
      { class: "step" },
      h("h2", {}, h("span", { class: "number" }, taken.length), taken.at(-1)?.text ?? "the start"),
      h("p", { class: COLOURS[can] }, h("b", {}, steps.length ? LABELS[can] : `${can} is decided`)),
      before >= 0 &&
        h(
          "p",
          { class: "hint" },
          `The same state as after step ${before}, one round later: the cycle can repeat forever.`,
        ),
    ),
    descriptions &&
      h(
        "div",
        { class: "section cards" },
        nodes.map((node, at) =>
          h("section", { class: "card" }, h("h3", {}, node), descriptions[at]),
        ),
      ),
    steps.length > 0 &&
      h("div", { class: "section" }, h("b", {}, "What can arrive next"), steps.map(choice)),
  );
  $("position").value = `step ${taken.length}`;
  $("previous").disabled = !taken.length;
  $("next").disabled = !steps.length;
}

document.title = "A behaviour that never decides";
$("title").textContent = document.title;
put(
  $("why"),
  INTRODUCTION.map((each) => h("p", {}, each)),
);
put($("help"), h("p", {}, "→ takes the next step, ← takes it back. Buttons take other steps."));
$("matters").parentElement.hidden = true;
$("previous").addEventListener("click", () => move(-1));
$("next").addEventListener("click", () => move(1));
document.addEventListener("keydown", ({ key, altKey, ctrlKey, metaKey }) => {
  if (!altKey && !ctrlKey && !metaKey && Object.hasOwn(KEYS, key)) move(KEYS[key]);
});
put($("stage"), map());
render();
document.documentElement.dataset.ready = "yes";
