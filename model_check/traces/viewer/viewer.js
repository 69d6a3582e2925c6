// The viewer: tracks the selected trace and step.

import { rowsOf } from "./diagram.js";
import { $, h, linked, put } from "./dom.js";
import { panelOf } from "./panel.js";
import { Stage } from "./stage.js";
import { revealActing } from "./state.js";
import { rowIndicesOf, Trace } from "./trace.js";
import { fieldsOf, isObject, plain, quotedName, short } from "./values.js";

// The other settings of a model do not apply to a transition system.
const CONSTANTS = "constants."; // the prefix of some facts; the others repeat the settings
const SYSTEM_SETTINGS = ["name", "scope", "bounds", "symmetry", "assumptions"];
const PARTS_MAX = 4; // the parts that the header names, of those in which two traces first differ

const KEYS = {
  ArrowRight: (viewer) => viewer.move(1),
  ArrowDown: (viewer) => viewer.move(1),
  j: (viewer) => viewer.move(1),
  ArrowLeft: (viewer) => viewer.move(-1),
  ArrowUp: (viewer) => viewer.move(-1),
  k: (viewer) => viewer.move(-1),
  Home: (viewer) => viewer.go(0),
  End: (viewer) => viewer.go(Infinity),
  m: (viewer) => viewer.filter(!viewer.onlyRelevant),
  c: (viewer) => viewer.go(viewer.step, viewer.traces.length - 1 - viewer.side),
  "?": () => $("help").togglePopover(),
};

/** Shows page data (see paxiom.model_check.traces.viewer.page) in the elements of page.html. */
export class Viewer {
  constructor(data) {
    Object.assign(this, { step: 0, side: 0, onlyRelevant: false });
    this.stage = new Stage($("stage"));
    this.load(data);
    $("previous").addEventListener("click", () => this.move(-1));
    $("next").addEventListener("click", () => this.move(1));
    $("matters").addEventListener("change", ({ target }) => this.filter(target.checked));
    document.addEventListener("click", ({ target }) => {
      const step = target.closest("[data-step]")?.dataset.step;
      const side = target.closest("[data-side]")?.dataset.side;
      if (step) this.go(Number(step), Number(side ?? this.side));
    });
    document.addEventListener("keydown", (event) => this.#pressed(event));
    // Use the event's URL: render() may have overwritten location.hash since the event was queued.
    window.addEventListener("hashchange", ({ newURL }) => this.follow(new URL(newURL).hash));
  }

  #pressed(event) {
    const { key, target, altKey, ctrlKey, metaKey } = event;
    if (altKey || ctrlKey || metaKey || !Object.hasOwn(KEYS, key)) return;
    const scrolls = target.matches(".wide, .role") && target.scrollWidth > target.clientWidth;
    const isSideways = key === "ArrowLeft" || key === "ArrowRight";
    if ((scrolls && isSideways) || target.closest("select")) return; // these handle keys themselves
    event.preventDefault();
    KEYS[key](this);
  }

  /** Replace the page data. */
  load(data) {
    this.data = data;
    this.traces = data.traces.map((each) => new Trace(each));
    this.explained = data.counterexample ?? data.traces[0];
    document.title = titleOf(this.explained.document);
    $("title").textContent = document.title;
    const ofNodes = this.traces.filter((trace) => !trace.document.model.transition_system);
    $("symbols").hidden = !ofNodes.length;
    $("matters").parentElement.hidden = !ofNodes.some(
      (trace) => trace.document.property && !trace.document.log_verdict && !trace.ending,
    );
    put($("why"), summary(this.explained.document), reasons(this.explained, data));
    this.#layOut();
  }

  /** Draw the diagrams: they depend on the filter, not on the step. */
  #layOut() {
    const divergence = this.data.comparison?.diverges_at ?? null;
    this.rows = rowsOf(this.traces, this.onlyRelevant, divergence);
    this.rowIndices = rowIndicesOf(this.rows);
    const labels = this.traces.map((trace) => {
      const notes = new Map();
      if (trace.cycleStart) notes.set(trace.last, `↻ back to step ${trace.cycleStart}`);
      else if (trace.ending)
        notes.set(trace.last, trace.document.bound ? "leaves the bounds" : "stutters forever");
      if (divergence !== null)
        notes.set(divergence, ["≠ differs", notes.get(divergence)].filter(Boolean).join(", "));
      return { title: this.traces[1] && trace.title, notes };
    });
    this.stage.load(this.traces, this.rows, labels);
  }

  /** Show the state after `step` in the trace at `side`. */
  go(step, side = this.side) {
    this.step = Math.max(0, Math.min(step, this.rowIndices.length - 1));
    this.side = side;
    if (this.rows[this.rowIndices[this.step]].hidden) this.filter(false);
    else this.render();
  }

  /** Go to the next step that is not hidden, or to the previous; a lasso wraps around. */
  move(direction) {
    let at = this.rowIndices[this.step] + direction;
    while (this.rows[at]?.hidden) at += direction;
    const { last, cycleStart } = this.traces[this.side];
    if (direction > 0 && this.step === last && cycleStart) this.go(cycleStart);
    else if (this.rows[at]) this.go(this.rows[at].to);
  }

  /** Show only the relevant steps, or all. */
  filter(onlyRelevant) {
    this.onlyRelevant = onlyRelevant;
    this.#layOut();
    if (this.rows[this.rowIndices[this.step]].hidden) this.move(1);
    else this.render();
  }

  /** Draw what depends on the step. */
  render() {
    const { traces, step, side } = this;
    this.stage.select(step, side);
    const panel = $("panel");
    const focused = panel.contains(document.activeElement) ? document.activeElement : null;
    const { comparison } = this.data;
    const compared = comparison && {
      other: traces[1 - side],
      inStep: comparison.steps[side][step],
      inState: comparison.states[side][step],
      unrecorded: comparison.unrecorded,
    };
    const tables = () => [...panel.querySelectorAll(".log .wide, .role")];
    const scrolled = tables().map((each) => each.scrollLeft);
    put(panel, panelOf(traces[side], step, { compared, extra: this.extra() }));
    tables().forEach((each, at) => (each.scrollLeft = scrolled[at] ?? 0));
    revealActing(panel);
    if (focused) ((focused.id && $(focused.id)) || panel).focus({ preventScroll: true });
    $("position").value = `${step} of ${this.rowIndices.length - 1}`;
    $("matters").checked = this.onlyRelevant;
    this.updateAddress();
  }

  /** Put the current view into the URL. */
  updateAddress() {
    // A page embedded in a notebook has no URL of its own.
    if (location.protocol !== "about:") history.replaceState(null, "", `#${this.address()}`);
  }

  /** More sections for the panel. */
  extra() {
    return null;
  }

  /** The current view as a URL fragment. */
  address() {
    const parts = new URLSearchParams({ step: this.step });
    if (this.side) parts.set("trace", 2);
    if (this.onlyRelevant) parts.set("only", "matters");
    return parts;
  }

  /** Restore the view from a URL fragment; by default where two traces part, or the last step. */
  follow(fragment) {
    const parts = new URLSearchParams(fragment.slice(1));
    const onlyRelevant = parts.get("only") === "matters";
    if (onlyRelevant !== this.onlyRelevant) this.filter(onlyRelevant);
    const step = parts.get("step") ?? "";
    const side = parts.get("trace") === "2" ? this.traces.length - 1 : 0;
    this.go(
      /^\d+$/.test(step) ? Number(step) : (this.data.comparison?.diverges_at ?? Infinity),
      side,
    );
  }

  /** Show an error, or hide it. */
  showError(text) {
    $("problem").textContent = text ?? "";
    $("problem").hidden = !text;
  }
}

// --- the top of the page -------------------------------------------------------------------------

function titleOf({ property, goal, steps, model, shortest, verdict, log_verdict: logs }) {
  const letters = (text) => text.toLowerCase().replaceAll("-", "");
  const isNamed = letters(model.name).includes(letters(model.protocol));
  const name = isNamed ? model.name : `${model.protocol} (${model.name})`;
  const subject = `${steps.length} ${steps.length === 1 ? "step" : "steps"} of ${plain(name)}`;
  if (goal) return `${shortest ? "Shortest run" : "Run"} to ${quotedName(goal)}: ${subject}`;
  if (logs) return `${logs.verdict} ${plain(name)}: ${plain(logs.summary)}`;
  if (!property) return `Trace: ${subject}`;
  const propertyName = quotedName(property.name);
  if (verdict === "INCOMPLETE") return `Undecided trace for ${propertyName}: ${subject}`;
  const kind = shortest === false ? "Counterexample" : "Shortest counterexample";
  return `${kind} to ${propertyName}: ${subject}`;
}

function summary({ property, model, confirmed, logs = [], log_verdict: logVerdict, steps }) {
  const isShown = ([name]) =>
    model.transition_system ? SYSTEM_SETTINGS.includes(name) : name !== "transition_system";
  const { facts = {}, ...described } = model;
  const shownSettings = Object.entries(described).filter(isShown);
  const constants = Object.entries(facts)
    .filter(([name]) => name.startsWith(CONSTANTS))
    .map(([name, value]) => [name.slice(CONSTANTS.length), value]);
  if (constants.length) shownSettings.push(["constants", Object.fromEntries(constants)]);
  const settings = shownSettings.map(([name, value]) => [
    h("dt", {}, plain(name)),
    h(
      "dd",
      {},
      isObject(value)
        ? Object.entries(value)
            .map(([key, each]) => `${plain(key)}: ${short(each)}`)
            .join(", ")
        : short(value),
    ),
  ]);
  return h(
    "div",
    {},
    property &&
      !logVerdict &&
      h("p", { class: "description" }, new Text(plain(property.description))),
    logs.length > 0 && h("p", { class: "description" }, aboutLogs(logs, steps)),
    confirmed && h("p", {}, "Confirmed on fresh live nodes."),
    h("details", {}, h("summary", {}, "The model"), h("dl", {}, settings)),
  );
}

function aboutLogs(logs, steps) {
  const { length } = steps.flatMap(({ logged = [] }) => logged);
  const lines = `${length} ${length === 1 ? "line" : "lines"}`;
  return `This run explains ${lines} of ${logs.map(plain).join(", ")}.`;
}

function reasons(explained, { traces, counterexample, comparison }) {
  const { why: explanation, ending } = explained.analysis;
  const { gst, property, steps } = explained.document;
  const paragraphs = ending ? [`Ending: ${ending}.`, ...explanation] : [...explanation];
  if (counterexample)
    paragraphs.unshift(
      `The counterexample ends at step ${steps.length}. Later steps are not saved.`,
    );
  if (typeof gst === "number") paragraphs.unshift(whenGst(gst));
  const paragraph = (text) => h("p", {}, linked(text));
  return h(
    "div",
    {},
    comparison && paragraph(firstDifference(comparison)),
    h(
      "div",
      { "data-side": 0 },
      paragraphs.map(paragraph),
      property && !property.explanation && evidenceOf(explained),
      explained.log_rows.length > 0 && unexplainedOf(explained),
    ),
    comparison && h("p", { "data-side": 1 }, linked(aboutSecond(traces[1]))),
  );
}

const whenGst = (gst) =>
  gst ? `GST occurs after step ${gst}.` : "GST occurs in the initial state.";

function firstDifference({ diverges_at: step, diverges_in: parts, unrecorded }) {
  if (step === null)
    return `= The two traces are the same in their steps, ${unrecorded.length ? "recorded " : ""}states and ending.`;
  const where = step ? `step ${step}` : "the initial state (step 0)";
  const more = parts.length > PARTS_MAX ? "; and more" : "";
  return `≠ The traces first differ at ${where}, in: ${parts.slice(0, PARTS_MAX).join("; ")}${more}.`;
}

/** The rest of the header is about the first trace. */
function aboutSecond({ document: second, analysis: { ending } }) {
  const sentences = [
    `Compared with “${titleOf(second)}”.`,
    typeof second.gst === "number" && `There, ${whenGst(second.gst)}`,
    ending && `Its ending: ${ending}.`,
  ];
  return sentences.filter(Boolean).join(" ");
}

/** The lines of the logs that no run explains, and what the model could log in their place. */
function unexplainedOf({ log_rows: rows }) {
  const row = ([label, text]) => [h("dt", {}, label), h("dd", {}, plain(text))];
  return h("dl", { class: "evidence value" }, rows.map(row));
}

/** The values that the property read, as in the terminal's section "Violation". */
function evidenceOf(explained) {
  const { evidence, property } = explained.document;
  const { locals } = new Trace(explained).at(property.false_after || Infinity);
  const line = (name, value) => [h("dt", {}, plain(name)), h("dd", {}, withAllFields(value))];
  const lines = evidence.map(({ of, before, value }) => {
    if (before !== undefined) return [line(`${of} before`, before), line(`${of} after`, value)];
    // A bare True or False does not say what it is about.
    const state = locals.get(of)?.state ?? null;
    const isBare = typeof value === "boolean" && state !== null && typeof state !== "boolean";
    return isBare
      ? [line(`${of} is observed as`, value), line("in state", state)]
      : line(of, value);
  });
  return [h("p", {}, linked(explained.heading)), h("dl", { class: "evidence value" }, lines)];
}

/** Unlike `short`, this keeps the empty fields of a record, which may be what is wrong. */
function withAllFields(value) {
  const names = value?.$ && value.$text === undefined ? fieldsOf(value) : [];
  return names.map((name) => `${plain(name)} = ${short(value[name])}`).join(", ") || short(value);
}
