// The state of nodes: what is on disk, what a crash would lose, and what has changed.

import { h } from "./dom.js";
import { leads } from "./trace.js";
import { fieldsOf, isEmpty, isObject, plain, same, shapeOf, short } from "./values.js";

const LONG = 64; // characters; longer values are expanded field by field
const SHORT = 32; // shorter ones are compared as a whole

const field = (name) => h("span", { class: "field" }, plain(name));

/** A value: on one line if it is short, else as a list. */
export function valueOf(value) {
  const text = short(value);
  const parts = text.length > LONG ? partsOf(value) : [];
  if (!parts.length) return h("span", { class: isEmpty(value) ? "empty" : null }, text);
  return h(
    "ul",
    { class: "tree" },
    parts.map(([name, each]) => h("li", {}, name && field(name), valueOf(each))),
  );
}

function partsOf(value) {
  switch (shapeOf(value)) {
    case "record":
      return fieldsOf(value).map((name) => [name, value[name]]);
    case "list":
      return value.map((each, at) => [`[${at}]`, each]);
    case "set":
      return value.$set.map((each) => ["", each]);
    case "map":
      return value.$map.map(([key, each]) => [short(key), each]);
    default:
      return [];
  }
}

/** A change as the trace format has it: `{path, before, after}` or `{path, added, removed}`. */
export function drawnChange({ path, before, after, added = [], removed = [] }) {
  const old = before === undefined ? removed : [before];
  const fresh = after === undefined ? added : [after];
  return h(
    "li",
    {},
    field(path || "state"),
    fresh.length === 0 && "− ",
    old.map((each) => [h("del", {}, short(each)), " "]),
    fresh.length > 0 && (old.length ? "→ " : "+ "),
    fresh.map((each) => [h("ins", {}, short(each)), " "]),
  );
}

/** The differences of two values as changes, each at the innermost field that differs. */
export function differences(before, after, path = "") {
  if (same(before, after)) return [];
  const isRecord = shapeOf(before) === "record" && before.$ === after?.$;
  if (!isRecord || (path && short(after).length < SHORT)) return [{ path, before, after }];
  return fieldsOf(after).flatMap((name) =>
    differences(before[name], after[name], path ? `${path}.${name}` : name),
  );
}

/**
 * The fields of a node's state that its disk does not hold, so that a crash loses them. The disk
 * holds a field under its name, or as the whole record if the field is of the record's class.
 * @returns {Array<{name: string, value, disk}>} `disk` is the value on disk, if there is another
 */
export function notOnDisk({ node, state, disk }) {
  const kept = (name, value) => {
    if (!isObject(disk)) return undefined;
    if (Object.hasOwn(disk, name)) return disk[name];
    return isObject(value) && value.$ !== undefined && value.$ === disk.$ ? disk : undefined;
  };
  if (shapeOf(state) !== "record")
    return [{ name: "state", value: state, disk: disk ?? undefined }];
  return fieldsOf(state)
    .map((name) => ({ name, value: state[name], disk: kept(name, state[name]) }))
    .filter(({ value, disk: saved }) => value !== node && !same(value, saved))
    .filter(({ value, disk: saved }) => saved !== undefined || !isEmpty(value));
}

const NOT_UP = { down: "down", stopped: "crashed permanently", byzantine: "Byzantine" };

/** A card for each node after `step`. */
export function cards(trace, step) {
  const { locals } = trace.at(step);
  const own = trace.moments[step]?.node;
  const before = trace.at(Math.max(step - 1, 0)).locals;
  const cardOf = (node) => {
    const [local, previous] = [locals.get(node), before.get(node)];
    return h(
      "section",
      { class: node === own ? "card own" : "card" },
      h("h3", {}, plain(node), leads(local) && " ♛ leads"),
      local.status !== "up" && h("p", { class: "bad" }, NOT_UP[local.status]),
      trace.persists ? stores({ ...local, node }, previous) : stateOf(local, previous),
    );
  };
  return h("div", { class: "cards" }, trace.nodes.map(cardOf));
}

const stateOf = ({ state, status }, before) =>
  (status === "up" || state !== null) && fieldList(recordOf(state), recordOf(before.state));

/** What a node has on disk, and what it has in memory alone. */
function stores(local, before) {
  const unsaved = notOnDisk(local).map(({ name, value, disk }) => [name, value, disk]);
  return [
    h("h4", {}, "on disk"),
    fieldList(recordOf(local.disk), recordOf(before.disk)),
    local.status === "up" && [
      h("h4", {}, "in memory: a crash loses this"),
      fieldList(unsaved, recordOf(before.state)),
    ],
  ];
}

/** The fields of a record as pairs; another value is one without a name. */
const recordOf = (value) =>
  shapeOf(value) === "record" ? fieldsOf(value).map((name) => [name, value[name]]) : [["", value]];

/** A list of fields; those with another value than `before` are marked. */
function fieldList(fields, before) {
  const old = new Map(before);
  if (!fields.length) return h("p", { class: "hint" }, "nothing else");
  return h(
    "ul",
    { class: "tree" },
    fields.map(([name, value, disk]) => {
      const isNew = old.has(name) && !same(old.get(name), value);
      return h(
        "li",
        {},
        name && field(name),
        isNew ? h("ins", {}, valueOf(value)) : valueOf(value),
        disk !== undefined &&
          h("span", { class: "unsaved" }, ` not saved; on disk: ${short(disk)}`),
      );
    }),
  );
}
