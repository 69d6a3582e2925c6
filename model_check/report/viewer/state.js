// The state of nodes: what is on disk, what a crash would lose, and what has changed.

import { h } from "./dom.js";
import { leads } from "./trace.js";
import { fieldsOf, isEmpty, isObject, plain, same, shapeOf, short } from "./values.js";

const LONG = 64; // characters; longer values are expanded field by field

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

/** Render a change from the trace format: `{path, before, after}` or `{path, added, removed}`. */
export function renderChange({ path, before, after, added = [], removed = [] }) {
  const old = before === undefined ? removed : [before];
  const newValues = after === undefined ? added : [after];
  return h(
    "li",
    {},
    field(path || "state"),
    newValues.length === 0 && "− ",
    old.map((each) => [h("del", {}, short(each)), " "]),
    newValues.length > 0 && (old.length ? "→ " : "+ "),
    newValues.map((each) => [h("ins", {}, short(each)), " "]),
  );
}

/** The differences of two values as changes, each at the innermost field that differs. */
export function differences(before, after, path = "") {
  if (same(before, after)) return [];
  const isRecord = shapeOf(before) === "record" && before.$ === after?.$;
  if (!isRecord || (path && before.$text !== after.$text)) return [{ path, before, after }];
  return fieldsOf(after).flatMap((name) =>
    differences(before[name], after[name], path ? `${path}.${name}` : name),
  );
}

/**
 * The fields of a node's state that are not on disk, so that a crash loses them. A field is looked
 * up on disk by name; if it has the class of the disk record, it is compared with the whole record.
 * @returns {Array<{name: string, value, disk}>} `disk` is the stale value on disk, if any
 */
export function notOnDisk({ node, state, disk }) {
  const valueOnDisk = (name, value) => {
    if (!isObject(disk)) return undefined;
    if (Object.hasOwn(disk, name)) return disk[name];
    return isObject(value) && value.$ !== undefined && value.$ === disk.$ ? disk : undefined;
  };
  if (shapeOf(state) !== "record")
    return [{ name: "state", value: state, disk: disk ?? undefined }];
  return fieldsOf(state)
    .map((name) => ({ name, value: state[name], disk: valueOnDisk(name, state[name]) }))
    .filter(({ value, disk: saved }) => value !== node && !same(value, saved))
    .filter(({ value, disk: saved }) => saved !== undefined || !isEmpty(value));
}

const NOT_UP = { down: "down", stopped: "crashed permanently", byzantine: "Byzantine" };

/** A card for each node after `step`. */
export function cards(trace, step) {
  const { locals } = trace.at(step);
  const actingNode = trace.steps[step]?.node;
  const before = trace.at(Math.max(step - 1, 0)).locals;
  const cardOf = (node) => {
    const [local, previous] = [locals.get(node), before.get(node)];
    return h(
      "section",
      { class: node === actingNode ? "card own" : "card" },
      h("h3", {}, plain(node), leads(local) && " ♛ leads"),
      local.status !== "up" && h("p", { class: "bad" }, NOT_UP[local.status]),
      trace.persists ? diskAndMemory({ ...local, node }, previous) : stateOf(local, previous),
    );
  };
  return h("div", { class: "cards" }, trace.nodes.map(cardOf));
}

const stateOf = ({ state, status }, before) =>
  (status === "up" || state !== null) && fieldList(fieldPairs(state), fieldPairs(before.state));

/** What a node has on disk, and what it has only in memory. */
function diskAndMemory(local, before) {
  const unsaved = notOnDisk(local).map(({ name, value, disk }) => [name, value, disk]);
  return [
    h("h4", {}, "on disk"),
    fieldList(fieldPairs(local.disk), fieldPairs(before.disk)),
    local.status === "up" && [
      h("h4", {}, "in memory: a crash loses this"),
      fieldList(unsaved, fieldPairs(before.state)),
    ],
  ];
}

/** A record as [name, value] pairs; any other value becomes one pair with an empty name. */
const fieldPairs = (value) =>
  shapeOf(value) === "record" ? fieldsOf(value).map((name) => [name, value[name]]) : [["", value]];

/** A new value, highlighted; of a long record, only the fields that differ. */
const changed = (value, old) =>
  shapeOf(value) === "record" && value.$ === old?.$ && short(value).length > LONG
    ? fieldList(fieldPairs(value), fieldPairs(old))
    : h("ins", {}, valueOf(value));

/** A list of fields; those whose value differs from `before` are highlighted. */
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
        isNew ? changed(value, old.get(name)) : valueOf(value),
        disk !== undefined &&
          h("span", { class: "unsaved" }, ` not saved; on disk: ${short(disk)}`),
      );
    }),
  );
}
