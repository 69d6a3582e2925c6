// A trace, indexed by step: the state of every node and property after each one.

import { isObject } from "./values.js";

/** One trace. `steps[n]` is step n with the state after it, `steps[0]` the initial state. */
export class Trace {
  constructor({
    title,
    document,
    analysis,
    headlines,
    constraints,
    lanes,
    step_lanes: stepLanes,
    omits_messages: omitsMessages,
  }) {
    Object.assign(this, { title, document, constraints, omitsMessages, ending: analysis.ending });
    this.nodes = document.initial.nodes.map(({ node }) => node);
    /** The nodes, or the processes of a transition system. */
    this.lanes = document.model.transition_system ? lanes : this.nodes;
    let locals = new Map(document.initial.nodes.map((each) => [each.node, each]));
    const chosen = document.initial.nodes
      .filter(({ alternative }) => alternative)
      .map(({ node, alternative: [number, of] }) => `${node}: alternative ${number} of ${of}`);
    const headline = [[`initial state${chosen.length ? ` (${chosen.join(", ")})` : ""}`, ""]];
    const start = { number: 0, headline, relevant: true, causes: [] };
    this.steps = [{ ...document.initial, ...start, effects: [], changes: [], locals }];
    document.steps.forEach((step, at) => {
      const { relevant, causes } = analysis.causal_steps[at];
      if (step.after) locals = new Map(locals).set(step.node, { ...step.after, shows: step.shows });
      const lane = stepLanes[at];
      this.steps.push({ ...step, headline: headlines[at], lane, relevant, causes, locals });
    });
    this.messages = analysis.messages;
    this.brokenLinks = brokenLinks(document);
    this.last = this.steps.length - 1;
    const first = document.cycle?.first;
    /** The first step of the lasso's cycle, or null. */
    this.cycleStart = first <= document.steps.length ? first : null;
    this.persists = this.steps.some((each) =>
      [...each.locals.values()].some(({ disk }) => disk !== null),
    );
  }

  /** The last step that this trace took up to `number`. */
  at(number) {
    return this.steps[Math.min(number, this.last)];
  }

  /** All steps that this trace took up to `number`, the initial state first. */
  until(number) {
    return this.steps.filter((each) => each.number <= number);
  }

  /** The quorums found up to `number`. A repeated one is kept, since it may be the faulty one. */
  quorums(number) {
    return this.until(number).flatMap(({ quorums, node, number: step }) =>
      (quorums ?? []).map(({ field, members }) => ({ step, node, field, members })),
    );
  }

  /** The properties, each with the steps up to `number` that violate or reach it. */
  properties(number) {
    const until = this.until(number);
    return this.document.properties.map((property) => {
      const kind = property.kind === "reachable" ? "examples" : "violates";
      const matching = until.filter((each) => each[kind].includes(property.name));
      const { verdict, property: subject, gst, model } = this.document;
      const isViolated = verdict === "VIOLATED" && subject?.name === property.name;
      const steps = matching.map((each) => each.number);
      // An invariant may fail at GST itself, which is not a step.
      const failsAtGst = isViolated && property.kind === "always" && gst === this.last;
      if (failsAtGst && number >= gst && !steps.length) steps.push(gst);
      const isAfterGst = typeof gst === "number" && number > gst;
      const hasEnded = isAfterGst && model.facts?.[`properties.${property.name}.ends_at_gst`];
      return { ...property, isViolated, hasEnded, steps };
    });
  }
}

/** The broken links, each with its two `ends`, and `when` it is broken. */
function brokenLinks({ model, gst, initial }) {
  const pairs = (network) =>
    (network?.partitioned ?? [])
      .filter((ends) => ends.every((end) => initial.nodes.some(({ node }) => node === end)))
      .map((ends) => JSON.stringify([...ends].sort()));
  const before = pairs(model.network);
  const after = typeof gst === "number" ? pairs(model.network_after_gst) : before;
  return [...new Set([...before, ...after])].map((pair) => ({
    ends: JSON.parse(pair),
    when: !before.includes(pair) ? "after GST" : after.includes(pair) ? "throughout" : "until GST",
  }));
}

/** The row index of each step, by step number. */
export const rowIndicesOf = (rows) =>
  rows.flatMap(({ from, to }, at) => new Array(to - from + 1).fill(at));

/** Whether a node is a leader, recognized by a `progress` field in its observation. */
export const leads = ({ status, shows }) =>
  status === "up" && isObject(shows) && (isObject(shows.progress) || Array.isArray(shows.progress));

/** The headline of a step as plain text. */
export const textOf = ({ headline }) => headline.map(([text]) => text).join("");
