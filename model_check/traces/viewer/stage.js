// The stage, on which the diagrams of one or two traces scroll together.
//
// A row is as high as its text, so the arrows can be drawn only once the rows have been measured.
// That would take seconds for thousands of rows. The rows are therefore grouped into blocks, and
// only the block in sight and its two neighbours are measured and drawn. The others get their rows
// once the page is open, so that the browser's search finds them, but they are not laid out.

import { diagram, rowOf } from "./diagram.js";
import { h, put } from "./dom.js";
import { picture } from "./picture.js";

const BLOCK = 50; // rows

const all = (element, selector) => [...element.querySelectorAll(selector)];
const heightOf = (element) => Math.ceil(element.getBoundingClientRect().height);

export class Stage {
  #element;
  #traces = [];
  #rows = [];
  #labels = [];
  #timer = null; // for the next block to fill
  #blocks = []; // for each diagram, the elements of its blocks
  #middle = null; // the index of the block around which the picture is drawn
  #width = null; // of the stage, when the rows were measured
  #step = 0;
  #side = 0;

  constructor(element) {
    this.#element = element;
    const isOnScreen = () => !element.matches(".printed");
    element.addEventListener(
      "scroll",
      () => isOnScreen() && this.#drawAround(this.#blockInSight()),
    );
    new ResizeObserver(() => {
      if (isOnScreen() && element.clientWidth !== this.#width) this.select(this.#step, this.#side);
    }).observe(element);
    // The rows must be measured at the width of the paper, which the browser has not yet applied.
    addEventListener("beforeprint", () => {
      element.classList.add("printed");
      this.#draw(0, this.#blocks[0].length);
    });
    addEventListener("afterprint", () => {
      element.classList.remove("printed");
      this.#middle = null;
      this.select(this.#step, this.#side);
    });
  }

  /** Show a diagram for each trace. `labels` has the `title` and the `notes` of each. */
  load(traces, rows, labels) {
    const emptyBlock = (_, index) => {
      const block = h("div", { class: "block" });
      block.style.setProperty("--rows", Math.min(BLOCK, rows.length - index * BLOCK));
      return block;
    };
    const length = Math.ceil(rows.length / BLOCK);
    this.#traces = traces;
    this.#rows = rows;
    this.#labels = labels.map((own, side) => ({ ...own, side }));
    this.#blocks = traces.map(() => Array.from({ length }, emptyBlock));
    this.#middle = null;
    put(
      this.#element,
      traces.map((trace, side) => diagram(trace, this.#blocks[side], this.#labels[side])),
    );
    this.#fillLater(0);
  }

  /** Highlight a step and its messages in all diagrams, and scroll to it in the one at `side`. */
  select(step, side) {
    const stage = this.#element;
    const index = this.#rows.findIndex(({ to }) => to === step);
    this.#step = step;
    this.#side = side;
    this.#drawAround(Math.floor(index / BLOCK));
    this.#highlightMessages();
    const selected = [...stage.children].map((element, at) => {
      const row = this.#blocks[at][this.#middle].children[index % BLOCK];
      element.querySelector("[aria-selected=true]")?.setAttribute("aria-selected", "false");
      row.ariaSelected = "true";
      element.setAttribute("aria-activedescendant", row.id);
      if (at === side && !element.matches(".active")) stage.scrollLeft = element.offsetLeft;
      element.classList.toggle("active", at === side);
      return row;
    });
    const row = selected[side].getBoundingClientRect();
    const frame = stage.getBoundingClientRect();
    const top = stage.querySelector(".heading").getBoundingClientRect().bottom;
    const margin = Math.max(0, (frame.bottom - top - row.height) / 2);
    if (row.top < top || row.bottom > frame.bottom - margin / 4)
      stage.scrollTop += row.top - top - margin;
  }

  /** Give a block of each diagram its rows, unless it has them. */
  #fill(index) {
    const rows = this.#rows.slice(index * BLOCK, (index + 1) * BLOCK);
    this.#traces.forEach((trace, side) => {
      const block = this.#blocks[side][index];
      const element = (row) => rowOf(trace, row, this.#labels[side]);
      if (!block.hasChildNodes()) put(block, rows.map(element));
    });
  }

  /** Fill the blocks from `index` on, and let the browser respond to the user in between. */
  #fillLater(index) {
    clearTimeout(this.#timer);
    if (index === this.#blocks[0].length) return;
    this.#timer = setTimeout(() => {
      this.#fill(index);
      this.#fillLater(index + 1);
    });
  }

  #blockInSight() {
    const { scrollTop, clientHeight } = this.#element;
    const isAbove = (block) => block.offsetTop <= scrollTop + clientHeight / 2;
    return Math.max(0, this.#blocks[0].findLastIndex(isAbove));
  }

  #drawAround(middle) {
    const stage = this.#element;
    if (middle === this.#middle && stage.clientWidth === this.#width) return;
    this.#middle = middle;
    this.#width = stage.clientWidth;
    const anchor = this.#blocks[0][middle];
    const { offsetTop } = anchor;
    const { scrollTop } = stage;
    this.#draw(Math.max(0, middle - 1), middle + 2);
    stage.scrollTop = scrollTop + anchor.offsetTop - offsetTop; // the block above may have grown
  }

  /** Measure the blocks from `first` to before `end`, and draw their part of each picture. */
  #draw(first, end) {
    const diagrams = [...this.#element.children];
    const drawn = this.#blocks.map((blocks) => blocks.slice(first, end));
    drawn[0].forEach((_, at) => this.#fill(first + at));
    for (const block of all(this.#element, ".drawn")) block.classList.remove("drawn");
    for (const block of drawn.flat()) block.classList.add("drawn");
    diagrams.forEach(fitNames);
    align(diagrams.map((element) => all(element, ".heading")));
    const heights = align(drawn.map((blocks) => blocks.flatMap((block) => [...block.children])));
    const edges = [drawn[0][0].offsetTop];
    for (const height of heights) edges.push(edges.at(-1) + height);
    for (const blocks of drawn) {
      blocks.forEach((block, at) => {
        const bottom = edges[at * BLOCK + block.children.length];
        block.style.setProperty("--height", `${bottom - edges[at * BLOCK]}px`);
      });
    }
    const measured = { first: first * BLOCK, edges };
    diagrams.forEach((element, side) =>
      put(element.querySelector(".picture"), picture(this.#traces[side], this.#rows, measured)),
    );
    this.#highlightMessages();
  }

  #highlightMessages() {
    for (const message of all(this.#element, ".message")) {
      const { from, to } = message.dataset;
      message.classList.toggle("now", [from, to].includes(String(this.#step)));
    }
  }
}

/** If a word is wider than its lane, stagger the names on as many lines as keep them apart. */
function fitNames(element) {
  const names = all(element, ".lane-names b");
  const isTooWide = ({ scrollWidth, clientWidth }) => scrollWidth > clientWidth;
  element.classList.remove("staggered");
  if (!names.some(isTooWide)) return;
  const laneWidth = names[0].getBoundingClientRect().width;
  element.classList.add("staggered");
  names.forEach((name, lane) => name.style.setProperty("--name-column", lane));
  const lines = Math.ceil(Math.max(...names.map(({ offsetWidth }) => offsetWidth)) / laneWidth);
  names.forEach((name, lane) => name.style.setProperty("--name-row", lane % lines));
}

/** Give the nth element of each column the height that the highest needs; return the heights. */
function align(columns) {
  for (const element of columns.flat()) element.style.height = "";
  const heights = columns[0].map((_, at) => Math.max(...columns.map((own) => heightOf(own[at]))));
  for (const column of columns)
    column.forEach((element, at) => (element.style.height = `${heights[at]}px`));
  return heights;
}
