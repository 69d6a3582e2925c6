// Building elements. Text is never parsed as HTML, whatever a trace contains.

import { plain } from "./values.js";

const SVG = "http://www.w3.org/2000/svg";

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
  element.replaceChildren(...children.flat(Infinity).filter(present));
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

/** Turn each "step N" in a text into a link. */
export const linked = (text) =>
  plain(text)
    .split(/\bstep (\d+)\b/)
    .map((part, at) => (at % 2 ? stepLink(part, `step ${part}`) : part));
