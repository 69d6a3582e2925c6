// The interactive explorer: fetches each state's enabled steps from paxiom explore's server.

import { chips, headlineOf } from "./diagram.js";
import { $, h, put, section } from "./dom.js";
import { Viewer } from "./viewer.js";
import { plain } from "./values.js";

const ORDER = ["ClientRequest", "Fire", "Deliver", "Recover", "Fail", "Lose"]; // of the choices

/** Send a request to the server; throw an Error with the reason if it fails. */
async function request(name, body) {
  const response = await fetch(name, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify(body),
  }).catch(() => {
    throw new Error(
      "paxiom explore has ended. Start it again, and add what follows # to its address.",
    );
  });
  const result = await response.json();
  if (!response.ok) throw new Error(result.error);
  return result;
}

/** A viewer whose trace can be extended. Each path taken is an entry in the browser's history. */
class Explorer extends Viewer {
  path = []; // of the trace shown: the index of each step among its choices
  choices = new Map(); // by path
  wanted = null; // the path requested last; responses may arrive out of order
  outcome = null; // of the last search

  /** The path to the state that is shown. */
  get here() {
    return this.path.slice(0, this.step);
  }

  address() {
    const parts = super.address();
    if (this.path.length) parts.set("path", this.path.join("."));
    return parts;
  }

  async follow(fragment) {
    const path = new URLSearchParams(fragment.slice(1)).get("path") ?? "";
    const asked = /^\d+(\.\d+)*$/.test(path) ? path.split(".").map(Number) : [];
    this.wanted = asked;
    if (asked.join() !== this.path.join()) await this.show(asked);
    if (this.wanted === asked) super.follow(fragment);
  }

  /** Show the last state of a path, unless another path is requested meanwhile. */
  async show(path) {
    this.wanted = path;
    await this.trying(async () => {
      const trace = await request("trace", { path });
      if (this.wanted !== path) return;
      this.load(trace);
      this.path = path;
      this.go(path.length);
    });
  }

  async trying(action) {
    this.showError(null);
    await action().catch((error) => this.showError(error.message));
  }

  render() {
    super.render();
    if (!this.took || !this.choices.get(this.here.join())) return;
    this.took = false; // the choice that had the focus has gone
    document.querySelector(".choice:enabled")?.focus({ preventScroll: true });
  }

  extra() {
    return [
      section("next", "Enabled steps", this.choiceList()),
      section("seek", "Find a violation or example", this.searchForm()),
    ];
  }

  // --- choices -----------------------------------------------------------------------------------

  /** The choices in the state that is shown; null until the server has responded. */
  choicesHere() {
    const path = this.here;
    const key = path.join();
    if (!this.choices.has(key)) {
      this.choices.set(key, null);
      this.trying(async () => {
        const found = await request("choices", { path }).finally(() => this.choices.delete(key));
        const rank = ({ event }) => ORDER.indexOf(event.$);
        this.choices.set(
          key,
          found.toSorted((one, other) => rank(one) - rank(other)),
        );
        this.render();
      });
    }
    return this.choices.get(key);
  }

  choiceList() {
    const found = this.choicesHere();
    if (!found) return h("p", { class: "hint" }, "…");
    if (!found.length) return h("p", { class: "hint" }, "none: the trace ends here");
    const cut = found.filter((each) => each.pruned_by);
    return [
      found.filter((each) => !each.pruned_by).map((each) => this.choice(each)),
      cut.length > 0 &&
        section(
          "cut",
          `pruned by a bound: ${cut.length}`,
          cut.map((each) => this.choice(each)),
        ),
    ];
  }

  choice(step) {
    const isTaken = this.path[this.step] === step.place;
    return h(
      "button",
      {
        type: "button",
        id: `choice-${step.place}`,
        class: isTaken ? "choice taken" : "choice",
        disabled: step.pruned_by !== null,
        click: () => this.take(step.place),
      },
      headlineOf(step),
      chips(step),
      step.error !== null && h("span", { class: "chip bad" }, plain(step.error)),
      step.pruned_by && h("span", { class: "chip" }, `outside ${plain(step.pruned_by)}`),
    );
  }

  async take(place) {
    const { here } = this;
    this.took = true;
    if (this.path[here.length] === place) return this.go(here.length + 1);
    history.pushState(null, "", location.href);
    await this.show([...here, place]);
  }

  searchForm() {
    const { goals, goal = goals[0] } = this;
    const option = (each) => h("option", { value: each, selected: each === goal }, plain(each));
    return [
      h(
        "select",
        {
          id: "goal",
          "aria-label": "property",
          change: ({ target }) => (this.goal = target.value),
        },
        goals.map(option),
      ),
      " ",
      h(
        "button",
        { type: "button", id: "find", click: () => this.find($("goal").value) },
        "Find from here",
      ),
      h("p", { class: "hint", role: "status", id: "outcome" }, this.outcome),
    ];
  }

  /** Search from the state that is shown, and show the resulting trace. */
  async find(goal) {
    this.outcome = "searching …";
    this.render();
    await this.trying(async () => {
      const query = { goal, path: this.here };
      const { outcome, path } = await request("find", query).finally(() => (this.outcome = null));
      this.outcome = `${plain(goal)}: ${outcome}`;
      if (!path) return this.render();
      history.pushState(null, "", location.href);
      await this.show(path);
    });
  }

  /** Download the current trace. */
  save() {
    const text = JSON.stringify(this.traces[0].document, null, 1);
    const href = URL.createObjectURL(new Blob([text], { type: "application/json" }));
    h("a", { href, download: "trace.json" }).click();
  }
}

const { hash } = location;
const data = JSON.parse($("data").textContent);
const explorer = new Explorer(data);
explorer.goals = data.goals;
put($("more"), h("button", { type: "button", click: () => explorer.save() }, "Save trace"));
explorer.follow(hash).then(() => (document.documentElement.dataset.ready = "yes"));
