// Page data of some traces, written by test_scripts.py: every mutant's, and random ones.

import { readFileSync } from "node:fs";

import { Run } from "./run.js";

export const { traces, shorts } = JSON.parse(
  readFileSync(new URL("fixtures.json", import.meta.url)),
);
export const runs = traces.map((trace) => new Run(trace));
export const ofBug = (number) => runs.find(({ title }) => title === number);
