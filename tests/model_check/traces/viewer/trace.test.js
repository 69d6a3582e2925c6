import assert from "node:assert/strict";
import { test } from "node:test";

import { ofMutant, traces } from "./fixtures.js";
import { leads } from "./trace.js";
import { same } from "./values.js";

test("a node keeps the state that its latest step left", () => {
  for (const trace of traces) {
    const locals = new Map(trace.document.initial.nodes.map((each) => [each.node, each]));
    for (const { number, node, after } of trace.steps) {
      if (after) locals.set(node, after);
      for (const [name, { status, state, disk }] of trace.at(number).locals) {
        const expected = locals.get(name);
        assert.ok(same([status, state, disk], [expected.status, expected.state, expected.disk]));
      }
    }
  }
});

test("a property lists the steps that violate or reach it", () => {
  const trace = ofMutant("paxos.VotesDespitePromise");
  const steps = (number, name) => trace.properties(number).find((each) => each.name === name).steps;
  assert.deepEqual(steps(17, "agreement"), []);
  assert.deepEqual(steps(18, "agreement"), [18]);
  assert.deepEqual(steps(16, "some decision"), []);
  assert.deepEqual(steps(18, "some decision"), [17]);
});

test("a leader is a node that is up and shows the progress of its peers", () => {
  const trace = ofMutant("raft.CountsVotesTwice");
  const leaders = trace.nodes.filter((node) => leads(trace.at(trace.last).locals.get(node)));
  assert.equal(leaders.length, 2);
});

test("quorums are those found up to a step", () => {
  const trace = ofMutant("paxos.DisjointQuorums");
  assert.equal(trace.quorums(0).length, 0);
  const found = trace.quorums(trace.last);
  assert.deepEqual([...new Set(found.map(({ field }) => field))].sort(), ["phase1", "phase2"]);
  assert.ok(trace.quorums(found[0].step - 1).length < found.length);
  const again = { ...trace.steps[found[0].step], number: trace.last };
  trace.steps[trace.last] = again;
  assert.equal(trace.quorums(trace.last).at(-1).step, trace.last);
});
