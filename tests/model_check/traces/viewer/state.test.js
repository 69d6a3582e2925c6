import assert from "node:assert/strict";
import { test } from "node:test";

import { isDiskMatched, onDisk, pathsOf } from "./state.js";

test("the disk is matched with the fields of the state by name or by class", () => {
  const state = { $: "Server", stable: { $: "Stable", term: 2 }, role: "LEADER" };
  const stale = { $: "Stable", term: 1 };
  assert.deepEqual(onDisk(stale, state), [["stable", stale]]);
  assert.deepEqual(onDisk({ $: "Record", role: "LEADER", epoch: 1 }, state), [
    ["role", "LEADER"],
    ["disk.epoch", 1],
  ]);
  assert.deepEqual(onDisk(3, state), [["disk", 3]]);
  assert.deepEqual(onDisk(3, 7), [["disk", 3]]);
  assert.deepEqual(onDisk(null, state), []);
});

/** The names of the rows for the states of n1, n2 and so on. */
const rowsOf = (...states) =>
  pathsOf(
    states.map((state, at) => ({ node: `n${at + 1}`, fields: new Map(Object.entries(state)) })),
  ).map((path) => path.join("."));

test("rows that say nothing are left out", () => {
  const rows = rowsOf({ id: "n1", vote: "n1", log: [] }, { id: "n2", vote: null, log: [] });
  assert.deepEqual(rows, ["vote"]);
});

test("a field is opened if its records are of one class, and have no text of their own", () => {
  const log = { $: "Log", start: 0, entries: [1] };
  const ballot = { $: "Ballot", $text: "1.n1", round: 1 };
  const rows = rowsOf(
    { log: null, ballot, role: { $: "Follower", leader: "n2" } },
    { log, ballot, role: { $: "Leader", next: 1 } },
  );
  assert.deepEqual(rows, ["log.start", "log.entries", "ballot", "role"]);
});

test("values count as lost only if each part of the disk is matched with its field", () => {
  const state = { $: "State", term: 2, log: ["a"], role: "leader" };
  const isMatched = (disk, held = state) => isDiskMatched([{ status: "up", state: held, disk }]);
  assert.ok(isMatched(null));
  assert.ok(isMatched({ $: "Disk", term: 2, log: ["a"] }));
  assert.ok(!isMatched(2, 2));
  assert.ok(!isMatched(2));
  assert.ok(!isMatched([["a"], 2]));
  assert.ok(!isMatched(2, [["a"], 2]));
  assert.ok(!isMatched({ $: "Disk", term: 2, entries: ["a"] }));
  assert.ok(!isMatched({ $: "Disk", log: { $: "Segment", term: 2, log: ["a"] } }));
  const ballot = (round) => ({ $: "Ballot", round });
  assert.ok(!isMatched(ballot(2), { $: "State", seen: ballot(3), promised: ballot(2) }));
});
