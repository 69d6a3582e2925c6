// Formats the JSON values of paxiom.model_check.base.json_values as the terminal does.

const BARE = /^(?!(?:None|True|False)$)[\p{L}_][\p{L}\p{N}_.:@/-]*$/u;
const INVISIBLE = /[\p{C}\p{Zl}\p{Zp}]|(?! )\p{Zs}/gu;
const ASCII_TEXT = /^(?:[2-6][0-9a-f]|7[0-9a-e]|0[9ad])*$/; // in hexadecimal
// A float or a huge integer. A reviver makes JSON.parse eight times slower, and most traces have none.
const UNUSUAL_NUMBER = /(?:^|[:,[]) ?-?(?:\d+[.e]|\d{16})[\d.e+-]*(?:$|[,\]}])/;
const FEW_FIELDS = 3; // a record with more fields is shown without the empty ones
const ANONYMOUS = "Object"; // the class of JSON objects without a type, which only their keys explain

/** A float that JavaScript would write differently from Python, such as 1.0 or 1e-07. */
class Float {
  #text;
  constructor(text) {
    this.#text = text;
  }
  toString() {
    return this.#text;
  }
  toJSON() {
    return JSON.rawJSON(this.#text);
  }
}

const keepFloat = (_, value, { source } = {}) =>
  typeof value === "number" && source && source !== String(value) ? new Float(source) : value;

/** Parse JSON from Python. Each number is shown and saved as it was written. */
export const parse = (json) => JSON.parse(json, UNUSUAL_NUMBER.test(json) ? keepFloat : undefined);

/** Whether `value` is an object with fields, not a list. */
export const isObject = (value) =>
  typeof value === "object" && value !== null && !Array.isArray(value) && !(value instanceof Float);

const hasKey = (value, key) => Object.hasOwn(value, key);

/** What kind of value it is: "list", "set", "map", "record" or "atom". */
export function shapeOf(value) {
  if (Array.isArray(value)) return "list";
  if (!isObject(value) || hasKey(value, "$enum")) return "atom";
  if (Array.isArray(value.$set)) return "set";
  if (Array.isArray(value.$map)) return "map";
  return fieldsOf(value).length || hasKey(value, "$") ? "record" : "atom";
}

/** The names of a record's fields. */
export const fieldsOf = (value) => Object.keys(value).filter((name) => !name.startsWith("$"));

/** Escape non-printable and bidirectional control characters. */
export const plain = (text) =>
  text.replace(INVISIBLE, (each) => {
    const code = each.codePointAt(0);
    if ("\t\n\r".includes(each)) return JSON.stringify(each).slice(1, -1);
    if (code < 256) return `\\x${code.toString(16).padStart(2, "0")}`;
    return code < 65536
      ? `\\u${code.toString(16).padStart(4, "0")}`
      : `\\U${code.toString(16).padStart(8, "0")}`;
  });

/** The name of a property for use in a sentence, in quotes if it has several words. */
export const quotedName = (name) => (name.includes(" ") ? `"${plain(name)}"` : plain(name));

const quoted = (text) => {
  const mark = text.includes("'") && !text.includes('"') ? '"' : "'";
  const escaped = text.replaceAll("\\", "\\\\").replaceAll(mark, `\\${mark}`);
  return mark + plain(escaped) + mark;
};

/** Format a value compactly on one line. */
export function short(value) {
  if (value === null || value === undefined) return "None";
  if (value === true) return "True";
  if (value === false) return "False";
  if (typeof value === "string") return BARE.test(value) ? value : quoted(value);
  if (Array.isArray(value)) return `(${commaSeparated(value)}${value.length === 1 ? ",)" : ")"}`;
  if (isObject(value)) return shortObject(value);
  return String(value);
}

function shortObject(value) {
  if (Array.isArray(value.$set)) return `{${commaSeparated(value.$set)}}`;
  if (Array.isArray(value.$map)) return `{${value.$map.map(pair).join(", ")}}`;
  if (hasKey(value, "$enum") && typeof value.name === "string") return plain(value.name);
  if (hasKey(value, "$") && typeof value.$text === "string") return plain(value.$text);
  for (const key of ["$int", "$float", "$repr"]) {
    if (typeof value[key] === "string") return plain(value[key]);
  }
  if (typeof value.$bytes === "string") {
    if (!ASCII_TEXT.test(value.$bytes)) return plain(`0x${value.$bytes}`);
    return `b${quoted(decodeURIComponent(value.$bytes.replace(/../g, "%$&")))}`;
  }
  if (typeof value.$ === "string") return `${plain(value.$)}(${args(value)})`;
  const parts = Object.entries(value).map(([key, each]) => `${plain(key)}: ${short(each)}`);
  return `{${parts.join(", ")}}`;
}

const commaSeparated = (values) => values.map(short).join(", ");

const pair = (value) =>
  Array.isArray(value) && value.length === 2
    ? `${short(value[0])}: ${short(value[1])}`
    : short(value);

function args(value) {
  const parts = Object.entries(value).filter(([name]) => name !== "$");
  const isTyped = value.$ !== ANONYMOUS;
  if (isTyped && parts.length === 1 && typeof parts[0][1] !== "boolean") return short(parts[0][1]);
  return parts
    .filter(([, each]) => (isTyped && parts.length <= FEW_FIELDS) || !isEmpty(each))
    .map(([name, each]) => `${plain(name)}=${short(each)}`)
    .join(", ");
}

/** Format a value with all that a trace records of it: every field, and the class of an enum. */
function full(value) {
  switch (shapeOf(value)) {
    case "list":
      return `(${value.map(full).join(", ")}${value.length === 1 ? ",)" : ")"}`;
    case "set":
      return `{${value.$set.map(full).join(", ")}}`;
    case "map":
      return `frozendict(${value.$map.map(full).join(", ")})`;
    case "record": {
      const fields = fieldsOf(value).map((name) => `${plain(name)}=${full(value[name])}`);
      return `${plain(String(value.$ ?? ""))}(${fields.join(", ")})`;
    }
    default:
      if (typeof value === "string") return quoted(value);
      return value?.$enum ? `${plain(String(value.$enum))}.${short(value)}` : short(value);
  }
}

/** The function that formats the values of a change: `short`, unless two would then look alike. */
export function toldApart({ before, after, added = [], removed = [] }) {
  const old = new Set((before === undefined ? removed : [before]).map(short));
  const isAlike = (after === undefined ? added : [after]).some((value) => old.has(short(value)));
  return isAlike ? full : short;
}

/** Whether `value` is None, or an empty list, set or map. */
export function isEmpty(value) {
  if (value === null || value === undefined) return true;
  const members = Array.isArray(value) ? value : (value.$set ?? value.$map);
  return Array.isArray(members) && members.length === 0;
}

/** A key that identifies a value; the order of fields is significant. */
export const keyOf = (value) => JSON.stringify(value) ?? "null";

/** Whether two values are equal. */
export const same = (one, other) => one === other || keyOf(one) === keyOf(other);

/** The kind of a message or an effect: its class, its enum member, or the value itself. */
export function kindOf(value) {
  if (isObject(value)) {
    if (typeof value.$ === "string") return plain(value.$);
    if (hasKey(value, "$enum")) return short(value);
  }
  return typeof value === "string" ? plain(value) : short(value);
}
