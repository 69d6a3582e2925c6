// The interactive explorer: fetches each state's enabled steps from paxiom explore's server.

import { changesOf, chips, headlineOf } from "./diagram.js";
import { $, h, put, section } from "./dom.js";
import { effectsOf } from "./panel.js";
import { Viewer } from "./viewer.js";
import { parse, plain } from "./values.js";

// The order of a node's steps; those that a bound prunes come last.
const ORDER = ["Fail", "ClientRequest", "Fire", "Deliver", "Notice", "Recover", "Reset", "Lose"];

const TO_NEW_URL = "append this URL's #fragment to its new URL.";

/** Send a request to the server; throw an Error with the reason if it fails. */
async function request(name, body) {
  const response = await fetch(name, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify(body),
    keepalive: name === "cancel", // that request may outlive the page
  }).catch(() => {
    throw new Error(`paxiom explore has ended. Restart it, and ${TO_NEW_URL}`);
  });
  // Each start of the server has its own secret URL.
  if (response.status === 404)
    throw new Error(`paxiom explore has been restarted, so ${TO_NEW_URL}`);
  const result = parse(await response.text());
  if (!response.ok) throw new Error(result.error);
  return result;
}

/** A listener that ignores the second half of a double click, since the page has changed by then. */
const onFirstClick =
  (action) =>
  ({ detail: clicks }) =>
    clicks < 2 && action();

/** Parse a list of indices from a URL, such as "0.2.1". */
function indices(text) {
  // The server rejects NaN, so a damaged link gets an error.
  return text ? text.split(".").map((each) => (/^\d+$/.test(each) ? Number(each) : NaN)) : [];
}

/** A viewer whose trace can be extended. Each path taken is an entry in the browser's history. */
class Explorer extends Viewer {
  path = []; // for each step of the trace, its index among the enabled steps
  start = []; // for each node, the index of its initial state; empty for the first of each
  choices = new Map(); // the enabled steps, by path
  requestedPath = null; // the path requested last; responses may arrive out of order
  goal = null; // the property that was sought, since a path may violate several
  searches = []; // each with a `text` about it, and the `key` of the state that the text applies to
  running = new Set(); // the searches that have neither ended nor been cancelled
  moves = 0; // counts what the user does, so that a search can tell whether it has ended late
  loading = 0; // the number of paths that have been requested, and have not arrived

  /** The path to the state that is shown. */
  get currentPath() {
    return this.path.slice(0, this.step);
  }

  /** The key of the state that is shown, in `choices`. */
  get currentKey() {
    return `${this.start}/${this.currentPath}`;
  }

  address() {
    const parts = super.address();
    if (this.path.length) parts.set("path", this.path.join("."));
    if (this.start.length) parts.set("start", this.start.join("."));
    if (this.goal) parts.set("goal", this.goal);
    if ($("goal").value !== (this.goal ?? data.goals[0])) parts.set("find", $("goal").value);
    return parts;
  }

  async follow(fragment) {
    const parts = new URLSearchParams(fragment.slice(1));
    const opened = parts.has("path") || parts.has("start") ? null : data.opened;
    const [parsedPath, start] = ["path", "start"].map(
      (name) => opened?.[name] ?? indices(parts.get(name) ?? ""),
    );
    this.requestedPath = parsedPath;
    const goal = parts.get("goal");
    $("goal").selectedIndex = Math.max(0, data.goals.indexOf(parts.get("find") ?? goal));
    if (!this.isShown({ path: parsedPath, start }) || goal !== this.goal)
      await this.show(parsedPath, start, goal).catch(({ message }) =>
        this.showError(`This link cannot be opened: ${message}`),
      );
    if (this.requestedPath === parsedPath) super.follow(fragment);
  }

  isShown({ path, start }) {
    return path.join() === this.path.join() && start.join() === this.start.join();
  }

  /** Show a path as a new entry in the browser's history. */
  async visit(path, start = this.start, goal = this.goal) {
    await this.reportingErrors(() => this.show(path, start, goal, { isNewEntry: true }));
  }

  /** Show the last state of a path, unless another path is requested meanwhile. */
  async show(path, start, goal, { isNewEntry = false } = {}) {
    this.requestedPath = path;
    this.showError(null);
    this.moves++;
    this.loading++;
    const trace = await request("trace", { path, start, goal }).finally(() => this.loading--);
    if (this.requestedPath === path) this.display(trace, { path, start, goal, isNewEntry });
  }

  display(trace, { path, start, goal, isNewEntry }) {
    if (isNewEntry) history.pushState(null, "", location.href);
    Object.assign(this, { path, start, goal });
    this.load(trace);
    this.go(path.length);
  }

  go(step, side) {
    this.moves++;
    super.go(step, side);
    this.reportChangedFiles();
  }

  /** Say which files no longer hold the code that the server runs. */
  async reportChangedFiles() {
    const files = await request("changed", {}).catch(() => null); // the next step reports an error
    if (!files) return;
    const text =
      `${files.map(plain).join(", ")} ${files.length > 1 ? "have" : "has"} changed. This page ` +
      "still runs and shows the old code. To run the new code, restart paxiom explore.";
    $("changed").hidden = !files.length;
    if (files.length && $("changed").textContent !== text) put($("changed"), text); // announce once
  }

  async reportingErrors(action) {
    await action().catch((error) => this.showError(error.message));
  }

  render() {
    this.needsFocus ||= $("enabled").contains(document.activeElement);
    put($("enabled"), section("next", "Enabled steps", this.choiceList()));
    this.renderSearch();
    super.render();
    $("reopen").hidden = !data.opened || this.isShown(data.opened);
    if (!this.needsFocus || !this.choices.get(this.currentKey)) return;
    this.needsFocus = false; // the focused button was replaced, so focus a new one
    const control = $("enabled").querySelector(".choices > :enabled, .choices summary");
    (control ?? $("enabled").querySelector("summary")).focus({ preventScroll: true });
  }

  extra() {
    const hasSeveralStarts = data.starts.some((states) => states.length > 1);
    return hasSeveralStarts && section("starts", "Initial state", this.startForm());
  }

  // --- choices -----------------------------------------------------------------------------------

  /** The choices in the state that is shown; null until the server has responded. */
  currentChoices() {
    const { currentPath: path, currentKey: key, start } = this;
    if (!this.choices.has(key)) {
      this.choices.set(key, null);
      this.reportingErrors(async () => {
        const query = { path, start };
        const choices = await request("choices", query).finally(() => this.choices.delete(key));
        const rank = ({ event, pruned_by: bound }) =>
          ORDER.indexOf(event.$) + (bound ? ORDER.length : 0);
        this.choices.set(
          key,
          choices.toSorted((one, other) => rank(one) - rank(other)),
        );
        this.render();
      });
    }
    return this.choices.get(key);
  }

  choiceList() {
    const choices = this.currentChoices();
    if (!choices) return h("p", { class: "hint" }, "…");
    if (!choices.length) return h("p", { class: "hint" }, "none: the trace ends here");
    const later = choices.filter((each) => each.begins_gst);
    return [
      this.byNode(choices.filter((each) => !each.begins_gst)),
      this.folded("if GST occurs now", later, this.byNode(later)),
    ];
  }

  /** For each node, a row per step without a fault, and one control for all steps with one. */
  byNode(choices) {
    const { nodes, document: traceDocument } = this.traces[0];
    return nodes.map((node) => {
      const own = choices.filter((each) => each.node === node);
      const faults = own.filter((each) => each.fault !== null);
      const rows = (steps) => steps.map((each) => this.choice(each));
      return (
        own.length > 0 &&
        h(
          "div",
          { class: "choices", role: "group", "aria-label": plain(node) },
          !traceDocument.model.transition_system && h("h2", {}, plain(node)),
          rows(own.filter((each) => each.fault === null)),
          this.folded("faults", faults, rows(faults)),
        )
      );
    });
  }

  /** A control that hides the rows of `steps`, unless the trace takes one of them. */
  folded(title, steps, rows) {
    const open = steps.some(({ index }) => index === this.path[this.step]);
    const summary = h("summary", {}, `${title}: ${steps.length}`);
    return steps.length > 0 && h("details", { open }, summary, rows);
  }

  choice(step) {
    const isTaken = this.path[this.step] === step.index;
    return h(
      "button",
      {
        type: "button",
        id: `choice-${step.index}`,
        class: isTaken ? "choice taken" : "choice",
        disabled: step.pruned_by !== null,
        click: onFirstClick(() => this.take(step.index)),
      },
      headlineOf(step),
      chips({ ...step, effects: [] }),
      step.error !== null && h("span", { class: "chip bad" }, plain(step.error)),
      step.pruned_by && h("span", { class: "chip" }, `outside ${plain(step.pruned_by)}`),
      changesOf(step),
      step.effects.length > 0 && h("ul", { class: "tree" }, effectsOf(step)),
    );
  }

  async take(index) {
    const { currentPath } = this;
    this.needsFocus = true;
    if (this.path[currentPath.length] === index) return this.go(currentPath.length + 1);
    await this.visit([...currentPath, index]);
  }

  /** One menu for each node that may start in several ways. A change begins a new trace. */
  startForm() {
    const start = data.starts.map((_, at) => this.start[at] ?? 0);
    return data.starts.map((states, at) => {
      const change = ({ target }) => this.visit([], start.with(at, target.selectedIndex));
      const option = (state, index) => h("option", { selected: index === start[at] }, state);
      const menu = () => h("select", { id: `start-${at}`, change }, states.map(option));
      return (
        states.length > 1 && h("label", {}, `${plain(this.traces[0].nodes[at])} `, menu(), " ")
      );
    });
  }

  searchForm() {
    const change = () => {
      this.renderSearch();
      this.updateAddress();
    };
    return [
      h(
        "select",
        { id: "goal", "aria-label": "property", change },
        data.goals.map((each) => h("option", { value: each }, plain(each))),
      ),
      h(
        "button",
        { type: "button", id: "find", click: onFirstClick(() => this.find($("goal").value)) },
        "Find from here",
      ),
      h("button", { type: "button", id: "cancel", click: () => this.cancel() }, "Cancel"),
      h("span", { role: "status", id: "outcome" }),
    ];
  }

  /** Show the outcome of the search, or the command that takes its place. */
  renderSearch() {
    const command = new Map(data.commands).get($("goal").value);
    $("find").disabled = Boolean(command);
    if (!this.running.size && document.activeElement === $("cancel")) $("find").focus();
    $("cancel").hidden = !this.running.size;
    if (command) put($("outcome"), "To check this property, run ", h("code", {}, command));
    else put($("outcome"), this.searches.findLast(({ key }) => key === this.currentKey)?.text);
  }

  /** Search from the state that is shown. Show the result, or offer it if the user has gone on. */
  async find(goal) {
    const { currentKey: key, currentPath: from, start } = this;
    const search = { key, text: "searching …", goal, name: crypto.randomUUID() };
    const moves = ++this.moves;
    this.searches.push(search);
    this.running.add(search);
    this.showError(null);
    this.renderSearch();
    this.reportChangedFiles();
    try {
      const query = { goal, path: from, start, search: search.name };
      const { outcome, path } = await request("find", query);
      // Fetch the trace first: the user may also go on while it is on its way.
      const trace = path && (await request("trace", { path, start, goal }));
      if (!this.running.has(search)) return;
      search.key = `${start}/${path ?? from}`;
      search.text = `${plain(goal)}: ${outcome}`;
      if (this.moves !== moves || this.loading) this.offer({ goal, outcome, from, path, start });
      else if (path) this.display(trace, { path, start, goal, isNewEntry: true });
    } catch (error) {
      search.text = null;
      this.showError(error.message);
    }
    this.running.delete(search);
    this.renderSearch();
  }

  /** Stop all searches that are running. */
  cancel() {
    for (const search of this.running) {
      search.text = `${plain(search.goal)}: cancelled`;
      this.reportingErrors(() => request("cancel", { search: search.name }));
    }
    this.running.clear();
    this.renderSearch();
  }

  /** Report a search that has ended late, with a button that leads to its result. */
  offer({ goal, outcome, from, path, start }) {
    const button = (label, click) => h("button", { type: "button", click }, label);
    const accept = () => {
      notice.remove();
      this.visit(path ?? from, start, path ? goal : this.goal);
    };
    const notice = h(
      "p",
      { class: "notice" },
      `An earlier search, from step ${from.length} of its trace, has ended. `,
      `${plain(goal)}: ${outcome.replace("from here", "from there")}. `,
      button(path ? "Show its trace" : "Show where it began", accept),
      " ",
      button("Dismiss", () => notice.remove()),
    );
    $("late").append(notice);
  }

  /** Download the current trace, up to its violation if it has one. */
  save() {
    const text = JSON.stringify(this.explained.document, null, 1);
    const href = URL.createObjectURL(new Blob([text], { type: "application/json" }));
    h("a", { href, download: "trace.json" }).click();
  }
}

const { hash } = location;
const data = parse($("data").textContent);
const explorer = new Explorer(data);
$("enabled").hidden = false;
const reopen = () => explorer.visit(data.opened.path, data.opened.start, null);
put(
  $("more"),
  h("button", { type: "button", click: () => explorer.save() }, "Save trace"),
  h("button", { type: "button", id: "reopen", click: reopen }, "Back to the opened trace"),
  explorer.searchForm(),
);
$("why").after(
  ...data.notes.map((each) => h("p", { class: "notice" }, plain(each))),
  h("p", { class: "notice", id: "changed", role: "alert", hidden: true }),
  h("div", { id: "late", role: "log", "aria-label": "searches that ended late" }),
);
addEventListener("focus", () => explorer.reportChangedFiles()); // as on return from an editor
addEventListener("pagehide", () => explorer.cancel());
explorer.follow(hash).then(() => (document.documentElement.dataset.ready = "yes"));
