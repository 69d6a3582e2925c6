// A page that shows the traces embedded in it.

import { $ } from "./dom.js";
import { parse } from "./values.js";
import { Viewer } from "./viewer.js";

const { hash } = location;
new Viewer(parse($("data").textContent)).follow(hash);
document.documentElement.dataset.ready = "yes";
