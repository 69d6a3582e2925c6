// Page data of some traces, written by test_scripts.py: every mutant's, and random ones.

import { readFileSync } from "node:fs";

import { Trace } from "./trace.js";

export const { traces: records, shorts } = JSON.parse(
  readFileSync(new URL("fixtures.json", import.meta.url)),
);
export const traces = records.map((record) => new Trace(record));
export const ofMutant = (name) => traces.find(({ title }) => title === name);
