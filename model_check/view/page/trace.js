// A trace, indexed by step: the state of every node and property after each one.

import { isObject } from "./values.js";

/**
 * One trace. `moments[n]` is step n with the state after it, `moments[0]` the initial state. If
 * the trace replays another's schedule, `moments` has a hole at each step that was not enabled.
 */
export class Trace {
  constructor({ title, document, story, headlines, constraints, taken }) {
    const scheduled = (number) => (number && taken ? taken[number - 1] : number);
    Object.assign(this, { title, document, constraints, ending: story.ending });
    this.nodes = document.initial.nodes.map(({ node }) => node);
    let locals = new Map(document.initial.nodes.map((each) => [each.node, each]));
    const start = { number: 0, headline: [["initial state", ""]], matters: true, causes: [] };
    this.moments = [{ ...document.initial, ...start, effects: [], changes: [], locals }];
    document.steps.forEach((step, at) => {
      const { matters, causes } = story.moments[at];
      const number = scheduled(step.number);
      if (step.after) locals = new Map(locals).set(step.node, { ...step.after, shows: step.shows });
      this.moments[number] = {
        ...step,
        number,
        headline: headlines[at],
        matters,
        causes: causes.map(scheduled),
        locals,
      };
    });
    this.messages = story.messages.map((message) => ({
      ...message,
      sent: message.sent.map(scheduled),
      ends: message.ends.map(({ step, how }) => ({ step: scheduled(step), how })),
    }));
    this.last = this.moments.length - 1;
    const first = document.cycle?.first;
    /** The first step of the lasso's cycle, or null. */
    this.repeats = first <= document.steps.length ? scheduled(first) : null;
    this.persists = this.moments.some((each) =>
      [...each.locals.values()].some(({ disk }) => disk !== null),
    );
  }

  /** The last step that this trace took up to `number`. */
  at(number) {
    let at = Math.min(number, this.last);
    while (!this.moments[at]) at -= 1;
    return this.moments[at];
  }

  /** All steps that this trace took up to `number`, the initial state first. */
  until(number) {
    return this.moments.filter((each) => each.number <= number);
  }

  /** The quorums found up to `number`, each set once for each node and purpose. */
  quorums(number) {
    const seen = new Set();
    return this.until(number)
      .flatMap(({ quorums, node, number: step }) =>
        (quorums ?? []).map(({ field, members }) => ({ step, node, field, members })),
      )
      .filter(({ field, members, node }) => {
        const key = JSON.stringify([field, node, [...members].sort()]);
        return !seen.has(key) && seen.add(key);
      });
  }

  /** The properties, each with the steps up to `number` that violate or reach it. */
  properties(number) {
    const until = this.until(number);
    return this.document.properties.map((property) => {
      const kind = property.kind === "reachable" ? "examples" : "violates";
      const found = until.filter((each) => each[kind].includes(property.name));
      return { ...property, steps: found.map((each) => each.number) };
    });
  }
}

/** Whether a node leads: it tracks the progress of its peers. */
export const leads = ({ status, shows }) =>
  status === "up" &&
  isObject(shows) &&
  typeof shows.progress === "object" &&
  shows.progress !== null;

/** The headline of a step as one text. */
export const textOf = ({ headline }) => headline.map(([text]) => text).join("");

/** Disjoint pairs of quorums from different quorum systems, or from the only one. */
export function disjoint(quorums) {
  const isOnly = new Set(quorums.map(({ field }) => field)).size === 1;
  return quorums.flatMap((one, at) =>
    quorums
      .slice(at + 1)
      .filter(({ field }) => isOnly || one.field !== field)
      .filter(({ members }) => !one.members.some((each) => members.includes(each)))
      .map((other) => [one, other]),
  );
}
