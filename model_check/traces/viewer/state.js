// The state of nodes: what is on disk, what a crash would lose, and what has changed.

import { h } from "./dom.js";
import { leads } from "./trace.js";
import { fieldsOf, isEmpty, plain, same, shapeOf, short, toldApart } from "./values.js";

const LONG = 64; // characters; longer values are expanded field by field
const CELL = 40; // characters; a longer record within a record gets a row for each field
const PATH_LINES = /.{1,22}(?:\.|$)|.{1,22}/gu; // a long path is broken after a dot

const field = (name) => h("span", { class: "field" }, plain(name));
const isRecord = (value) => shapeOf(value) === "record";
const isLong = (value) => short(value).length > CELL;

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
export function renderChange(change) {
  const { path, before, after, added = [], removed = [] } = change;
  const text = toldApart(change);
  const name = path && field(path);
  if (before === undefined && after !== undefined)
    return h("li", {}, name, "added as ", h("ins", {}, text(after)));
  if (before !== undefined && after === undefined)
    return h("li", {}, name, "removed (was ", h("del", {}, text(before)), ")");
  const old = before === undefined ? removed : [before];
  const newValues = after === undefined ? added : [after];
  return h(
    "li",
    {},
    name,
    newValues.length === 0 && "− ",
    old.map((each) => [h("del", {}, text(each)), " "]),
    newValues.length > 0 && (old.length ? "→ " : "+ "),
    newValues.map((each) => [h("ins", {}, text(each)), " "]),
  );
}

/** A record as [name, value] pairs; any other value is one pair, called `name`. */
const pairsOf = (value, name) => (isRecord(value) ? partsOf(value) : [[name, value]]);

/** The disk by the fields of `state`, matched by name or class; the rest is called `disk.NAME`. */
export function onDisk(disk, state) {
  if (disk === null) return [];
  if (!isRecord(state) || !isRecord(disk)) return [["disk", disk]];
  const holder = fieldsOf(state).find((name) => disk.$ && state[name]?.$ === disk.$);
  if (holder && !Object.hasOwn(disk, holder)) return [[holder, disk]];
  return partsOf(disk).map(([name, each]) => [name in state ? name : `disk.${name}`, each]);
}

/**
 * Whether it is certain which fields the disk holds in these successive local states of a node.
 * Each part of a newly written disk must equal its field, or be the state's only record of a class.
 */
export function isDiskMatched(locals) {
  const running = locals.filter(({ status }) => status === "up");
  return running.every(({ state, disk }, at) => {
    if (at > 0 && same(disk, running[at - 1].disk)) return true;
    const fields = new Map(pairsOf(state, "state"));
    return onDisk(disk, state).every(([name, saved]) => {
      if (!fields.has(name)) return false;
      const alike = [...fields.keys()].filter(
        (each) => saved?.$ && fields.get(each)?.$ === saved.$,
      );
      return same(saved, fields.get(name)) || same(alike, [name]);
    });
  });
}

/** Whether the table of a role marks the values that a crash would lose. */
function marksLost({ persists, steps, nodes }, role) {
  const isMatched = (node) => isDiskMatched(steps.map(({ locals }) => locals.get(node)));
  return persists && nodes.filter((node) => role.nodes.includes(node)).every(isMatched);
}

/** The column of each local state of `node`: its `fields`, and those that are `saved` on disk. */
function columnsOf({ steps }, node) {
  let latest = null; // a node that is down has no state to name the fields
  return [...new Set(steps.map(({ locals }) => locals.get(node)))].map((local) => {
    const { state, disk, status } = local;
    const saved = onDisk(disk, (latest = state ?? latest));
    const held = status === "up" || state !== null ? pairsOf(state, "state") : [];
    const fields = new Map([["(class)", state?.$], ...held, ...saved, ...held]);
    return [local, { node, fields, saved: new Map(saved), hasMemory: held.length > 0 }];
  });
}

const valueAt = (fields, [name, ...parts]) =>
  parts.reduce((value, part) => value && value[part], fields.get(name));

/**
 * The paths of the rows. A field that only ever holds records of one class is opened, and so are
 * such fields of those records if their values are long.
 */
export function pathsOf(columns) {
  const valuesAt = (path) => columns.map(({ fields }) => valueAt(fields, path));
  const isId = (value, at) =>
    value === undefined ? !columns[at].hasMemory : value === columns[at].node;
  const opened = (path) => {
    const values = valuesAt(path).filter((each) => each !== undefined && each !== null);
    if (path[0] === "(class)" && new Set(values).size === 1) return [];
    const isAlike = values.every((each) => isRecord(each) && each.$ === values[0].$ && !each.$text);
    const isOpened = isAlike && (path.length === 1 || values.some(isLong));
    const parts = isOpened ? [...new Set(values.flatMap(fieldsOf))] : [];
    return parts.length ? parts.flatMap((part) => opened([...path, part])) : [path];
  };
  return [...new Set(columns.flatMap(({ fields }) => [...fields.keys()]))]
    .flatMap((name) => opened([name]))
    .filter((path) => !valuesAt(path).every(isEmpty) && !valuesAt(path).every(isId));
}

const NOT_UP = { down: "down", stopped: "crashed permanently", byzantine: "Byzantine" };
const SOURCES = "A value is from memory unless it is labelled “disk”.";
const ITALICS = " A crash loses the values in italics.";

const layouts = new WeakMap(); // by trace, since they follow from all of its steps

/** For the table of each role: its nodes, the column of each local state, and the rows' paths. */
function layoutsOf(trace) {
  const { roles } = trace.document.model;
  return (roles.length ? roles : [{ name: "", nodes: trace.nodes }]).map((role) => {
    const nodes = trace.nodes.filter((node) => role.nodes.includes(node));
    const columns = new Map(nodes.flatMap((node) => columnsOf(trace, node)));
    const paths = pathsOf([...columns.values()]);
    return { name: role.name, nodes, columns, paths, hasItalics: marksLost(trace, role) };
  });
}

/** The states after `step`: a table for each role, with a column for each node. */
export function stateTables(trace, step) {
  if (!layouts.has(trace)) layouts.set(trace, layoutsOf(trace));
  const tables = layouts
    .get(trace)
    .map((layout) => h("div", { class: "role", tabindex: 0 }, stateTable(trace, step, layout)));
  const hasItalics = layouts.get(trace).some((layout) => layout.hasItalics);
  return [tables, trace.persists && h("p", { class: "hint" }, SOURCES, hasItalics && ITALICS)];
}

/** Scroll a table sideways, no further than is needed to show the column of the acting node. */
export function revealActing(panel) {
  const acting = panel.querySelector(".acting");
  if (!acting) return;
  const scroller = acting.closest(".role");
  const [column, names, frame] = [acting, scroller.querySelector("th"), scroller].map((each) =>
    each.getBoundingClientRect(),
  );
  if (column.right > frame.right) scroller.scrollLeft += Math.ceil(column.right - frame.right);
  else if (column.left < names.right) scroller.scrollLeft -= Math.ceil(names.right - column.left);
}

function stateTable(trace, step, { name: role, nodes, columns, paths, hasItalics }) {
  const [locals, previous] = [step, Math.max(step - 1, 0)].map((each) => trace.at(each).locals);
  const heading = (node) => {
    const [local, isActing] = [locals.get(node), node === trace.steps[step]?.node];
    const name = h("b", {}, isActing && "▶ ", plain(node), leads(local) && " ♛ leads");
    const status = local.status !== "up" && h("span", { class: "bad" }, NOT_UP[local.status]);
    return h("th", { scope: "col", class: isActing && "acting" }, name, " ", status);
  };
  const cell = (path) => (node) => {
    const [now, before] = [locals, previous].map((each) => columns.get(each.get(node)));
    const [value, disk, old] = [now.fields, now.saved, before.fields].map((x) => valueAt(x, path));
    if (value === undefined) return h("td");
    const isLost = hasItalics && !same(value, disk) && (disk !== undefined || !isEmpty(value));
    const shown = nodes.length > 1 ? breakable(short(value)) : valueOf(value);
    const marked = old !== undefined && same(value, old) ? shown : h("ins", {}, shown);
    if (!now.hasMemory) return h("td", {}, h("span", { class: "unsaved" }, "on disk: "), marked);
    const differs = disk !== undefined && !same(value, disk);
    const stale = differs && h("div", { class: "unsaved" }, `on disk: ${short(disk)}`);
    return h("td", {}, isLost ? h("i", {}, marked) : marked, stale);
  };
  const rows = paths.map((path) =>
    h("tr", {}, h("th", { scope: "row" }, pathLines(path)), nodes.map(cell(path))),
  );
  const head = h("tr", {}, h("th", { scope: "col" }, plain(role || "node")), nodes.map(heading));
  const isSystem = trace.document.model.transition_system;
  return h("table", { class: "states" }, !isSystem && h("thead", {}, head), h("tbody", {}, rows));
}

const pathLines = (path) =>
  (plain(path.join(".")).match(PATH_LINES) ?? []).map((line) => h("div", {}, line));

/** Text that may break after a parenthesis. */
const breakable = (text) => text.split(/(?<=\()/).map((part) => [part, h("wbr")]);
