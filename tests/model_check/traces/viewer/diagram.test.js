import assert from "node:assert/strict";
import { test } from "node:test";

import { changeText, rowsOf } from "./diagram.js";
import { ofMutant, traces } from "./fixtures.js";
import { arrowsOf, route, ROW } from "./picture.js";
import { rowIndicesOf } from "./trace.js";

test("an arrow bends only to avoid a symbol on a lane that it crosses", () => {
  const at = (x, row) => [x, (row + 0.5) * ROW];
  const [start, end] = [at(90, 0), at(10, 4)];
  const edges = [0, 1, 2, 3, 4, 5].map((row) => row * ROW);

  assert.deepEqual(route(start, end, [start, at(50, 1), end], edges), [start, end]);
  assert.deepEqual(route(start, end, [start, at(50, 2), end], edges), [start, at(50, 2.5), end]);
  assert.equal(route(start, at(10 - 1e-14, 4), [start, end], edges).length, 2);
  const lanes = route(start, end, [at(30, 3), at(70, 1)], edges).map(([x]) => x);
  assert.deepEqual(lanes, [90, 70, 30, 10]);
});

test("a change of state fits on one line", () => {
  assert.equal(changeText({ path: "", before: null, after: 0 }), "state: None → 0");
  assert.equal(changeText({ path: "votes", added: ["a"], removed: ["b"] }), "votes: + a − b");
  assert.equal(changeText({ path: "seen[a]", before: 1 }), "seen[a]: removed (was 1)");
  assert.equal(changeText({ path: "seen[a]", after: 1 }), "seen[a]: added as 1");
});

test("rows show or fold each step once, in order, and the last is shown", () => {
  for (const trace of traces) {
    for (const onlyRelevant of [false, true]) {
      const rows = rowsOf([trace], onlyRelevant);
      assert.equal(rows[0].from, 0);
      assert.deepEqual(rows.at(-1), { from: trace.last, to: trace.last, hidden: false });
      rows.slice(1).forEach(({ from }, at) => assert.equal(from, rows[at].to + 1));
      assert.ok(!rows.some((row, at) => row.hidden && rows[at + 1].hidden), "two folds are one");
      rowIndicesOf(rows).forEach((place, number) =>
        assert.ok(rows[place].from <= number && number <= rows[place].to),
      );
    }
  }
});

test("only relevant steps are shown, on request", () => {
  const trace = ofMutant("raft.CommitsOldTerms");
  const shown = rowsOf([trace], true).filter(({ hidden }) => !hidden);
  assert.deepEqual(
    shown.map(({ to }) => to),
    trace.steps.filter(({ relevant }) => relevant).map(({ number }) => number),
  );
  assert.ok(shown.length < trace.last);
});

test("every end of every message has its arrow, from a send before it", () => {
  for (const trace of traces) {
    const arrows = arrowsOf(trace);
    const arrived = arrows.filter(({ from, to }) => from !== to);
    const ends = trace.messages.flatMap((message) => message.ends.map(({ step }) => step));
    assert.deepEqual(
      arrived.map(({ to }) => to),
      ends,
    );
    assert.ok(arrived.every(({ from, to }) => from < to));
  }
});

test("a message that no step takes is a stub that shows its fate", () => {
  const drawn = (fate) => arrowsOf({ messages: [{ sent: [3], ends: [], fate }] });
  const stubs = ["in flight", "lost", "delivered", "discarded"].flatMap(drawn);

  assert.deepEqual(
    stubs.map(({ outcome }) => outcome),
    ["flight", "lost", "later", "later"],
  );
  assert.ok(stubs.every(({ from, to }) => from === 3 && to === 3));
});

test("a message that never arrives is drawn once, and a second arrival is marked", () => {
  const outcomes = new Set();
  for (const trace of traces) {
    for (const message of trace.messages) {
      const drawn = arrowsOf({ messages: [message] }).map(({ outcome }) => outcome);
      drawn.forEach((outcome) => outcomes.add(outcome));
      const arrivals = message.ends.filter(({ outcome }) => outcome === "delivered").length;
      assert.equal(
        drawn.filter((outcome) => outcome === "delivered").length,
        Math.min(arrivals, 1),
      );
      assert.equal(
        drawn.filter((outcome) => outcome === "duplicated").length,
        Math.max(arrivals - 1, 0),
      );
      assert.ok(drawn.filter((outcome) => outcome === "flight").length <= 1);
      if (!message.ends.length) assert.equal(drawn.length, 1);
    }
  }
  outcomes.delete("later");
  assert.deepEqual([...outcomes].sort(), [
    "delivered",
    "discarded",
    "duplicated",
    "flight",
    "lost",
  ]);
});
