// Building elements. Text is never parsed as HTML, whatever a trace contains.

import { plain } from "./values.js";

const SVG = "http://www.w3.org/2000/svg";

// A browser draws "a → b" or "(a, b)" as a whole from right to left if a and b are Hebrew or Arabic.
// So each such value is isolated from its neighbours: a quoted string, or else a run of words.
const LETTER =
  "[\\u0590-\\u08ff\\ufb1d-\\ufdff\\ufe70-\\ufefc\\u{10800}-\\u{10fff}\\u{1e800}-\\u{1efff}]";
const RIGHT_TO_LEFT = new RegExp(`('${LETTER}[^']*'|${LETTER}(?:[ ._/-]?${LETTER}|\\d)*)`, "u");

const isolated = (text) =>
  text.split(RIGHT_TO_LEFT).flatMap((part, at) => (at % 2 ? bdi(part) : part || []));

const bdi = (text) => Object.assign(document.createElement("bdi"), { textContent: text });

function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element.addEventListener(name, value);
    else if (value !== null && value !== undefined && value !== false)
      element.setAttribute(name, value === true ? "" : String(value));
  }
  return put(element, ...children);
}

/** Create an HTML element: `h("p", {class: "why"}, "text", child, [children])`. */
export const h = (tag, attributes = {}, ...children) =>
  fill(document.createElement(tag), attributes, children);

/** Create an SVG element. */
export const s = (tag, attributes = {}, ...children) =>
  fill(document.createElementNS(SVG, tag), attributes, children);

/** Return the element with an id. */
export const $ = (id) => document.getElementById(id);

/** Replace the content of `element`; null, undefined and false are skipped. */
export function put(element, ...children) {
  const present = (each) => each !== null && each !== undefined && each !== false;
  const isHtml = element.namespaceURI !== SVG;
  const nodesOf = (each) => (isHtml && typeof each === "string" ? isolated(each) : each);
  element.replaceChildren(...children.flat(Infinity).filter(present).flatMap(nodesOf));
  return element;
}

const closed = new Set(["history", "flight"]);

/** Create a section that stays open or closed as the user left it. */
export function section(name, title, ...children) {
  const toggled = ({ target }) => (target.open ? closed.delete(name) : closed.add(name));
  const attributes = { class: `section ${name}`, open: !closed.has(name), toggle: toggled };
  return h("details", attributes, h("summary", {}, title), children);
}

/** Create a button that shows a step; the viewer listens for clicks on `data-step`. */
export const stepLink = (step, text = step) =>
  h(
    "button",
    { type: "button", class: "link", "data-step": step, "aria-label": `step ${step}` },
    text,
  );

/** Turn each "step N" in a sentence into a link. Its text keeps the order of its own language. */
export const linked = (text) =>
  plain(text)
    .split(/\bstep (\d+)\b/)
    .map((part, at) => (at % 2 ? stepLink(part, `step ${part}`) : new Text(part)));
