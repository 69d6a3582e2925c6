import assert from "node:assert/strict";
import { test } from "node:test";

import { ofBug, runs, traces } from "./fixtures.js";
import { Run, disjoint, leads } from "./run.js";
import { same } from "./values.js";

const traceOf = (number) => structuredClone(traces.find(({ title }) => title === number));

test("a node keeps the state that its latest step left", () => {
  for (const run of runs) {
    const locals = new Map(run.document.initial.nodes.map((each) => [each.node, each]));
    for (const { number, node, after } of run.moments) {
      if (after) locals.set(node, after);
      for (const [name, { status, state, disk }] of run.at(number).locals) {
        const expected = locals.get(name);
        assert.ok(same([status, state, disk], [expected.status, expected.state, expected.disk]));
      }
    }
  }
});

test("a property lists the steps that violate or reach it", () => {
  const run = ofBug("P03");
  const steps = (number, name) => run.properties(number).find((each) => each.name === name).steps;
  assert.deepEqual(steps(17, "agreement"), []);
  assert.deepEqual(steps(18, "agreement"), [18]);
  assert.deepEqual(steps(16, "some decision"), []);
  assert.deepEqual(steps(18, "some decision"), [17]);
});

test("a leader is a node that is up and shows the progress of its peers", () => {
  const run = ofBug("R12");
  const leaders = run.nodes.filter((node) => leads(run.at(run.last).locals.get(node)));
  assert.equal(leaders.length, 2);
});

test("a partial replay keeps the step numbers of the original schedule", () => {
  const trace = traceOf("R01");
  trace.document.steps = trace.document.steps.slice(0, 4);
  trace.taken = [1, 2, 5, 6];
  trace.story.messages = [{ sent: [0, 2], ends: [{ step: 3, how: "lost" }] }];
  const run = new Run(trace);
  assert.equal(run.last, 6);
  assert.deepEqual(
    run.until(9).map(({ number }) => number),
    [0, 1, 2, 5, 6],
  );
  assert.deepEqual(
    [0, 3, 4, 5, 9].map((number) => run.at(number).number),
    [0, 2, 2, 5, 6],
  );
  assert.deepEqual(run.messages, [{ sent: [0, 2], ends: [{ step: 5, how: "lost" }] }]);
});

test("quorums are those found up to a step, each once", () => {
  const run = ofBug("P13");
  assert.equal(run.quorums(0).length, 0);
  const found = run.quorums(run.last);
  assert.deepEqual([...new Set(found.map(({ field }) => field))].sort(), ["phase1", "phase2"]);
  assert.ok(run.quorums(found[0].step - 1).length < found.length);
  const keys = found.map(({ field, node, members }) => `${field} ${node} ${[...members].sort()}`);
  assert.equal(new Set(keys).size, keys.length);
});

test("disjoint quorums are found, across quorum systems or within the only one", () => {
  const quorum = (step, field, ...members) => ({ step, node: "n1", field, members });
  const phases = [
    quorum(1, "phase1", "a"),
    quorum(2, "phase2", "b", "c"),
    quorum(3, "phase2", "a", "d"),
  ];
  assert.deepEqual(disjoint(phases), [[phases[0], phases[1]]]);
  const alone = [
    quorum(1, "quorum", "a", "b"),
    quorum(2, "quorum", "c", "d"),
    quorum(3, "quorum", "b", "c"),
  ];
  assert.deepEqual(disjoint(alone), [[alone[0], alone[1]]]);
});
