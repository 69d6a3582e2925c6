// The source of the functions that a step executed.

import { h } from "./dom.js";
import { plain } from "./values.js";

/** The function that decided the step, and then, folded, the others in the order of their calls. */
export function sourceOf(sources, { file, line, executed }) {
  const functions = [...new Set(executed.map(([index]) => index))].flatMap((index) => {
    const source = sources[index];
    if (!source) return [];
    const ran = new Set(executed.filter(([at]) => at === index).map(([, number]) => number));
    const decided = source.file === file && ran.has(line) ? line : null;
    return [{ decided, element: listing(source, ran, decided) }];
  });
  const [deciding, others] = [true, false].map((wanted) =>
    functions.filter(({ decided }) => Boolean(decided) === wanted).map(({ element }) => element),
  );
  const summary = h("summary", {}, `other functions that ran: ${others.length}`);
  return [deciding, others.length > 0 && h("details", { class: "others" }, summary, others)];
}

function listing({ file, function: name, first, text }, ran, decided) {
  const lines = text.replaceAll("\t", "    ").split("\n");
  const indent = new RegExp(`^ {0,${lines[0].search(/[^ ]|$/)}}`);
  const rows = lines.map((each, at) => {
    const number = first + at;
    return h(
      "div",
      { class: number === decided ? "ran decided" : ran.has(number) && "ran" },
      h("span", { class: "field" }, `${number === decided ? "▶ " : ""}${number}`),
      h(ran.has(number) ? "mark" : "span", {}, plain(each.replace(indent, ""))),
    );
  });
  return [
    h("p", { class: "hint" }, h("b", {}, plain(name)), ` ${plain(file)}:${decided ?? first}`),
    h("code", { class: "listing wide" }, rows),
  ];
}
