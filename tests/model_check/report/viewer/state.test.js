import assert from "node:assert/strict";
import { test } from "node:test";

import { differences, notOnDisk } from "./state.js";

test("a difference is shown at the field that it is in", () => {
  const server = (fields) => ({ $: "Server", id: "n1", log: [], ...fields });
  const entries = ["a long command", "another long command"];
  const peer = { $: "Peer", next: 1, sent: entries };
  assert.deepEqual(differences(server({ peer }), server({ peer: { ...peer, next: 2 } })), [
    { path: "peer.next", before: 1, after: 2 },
  ]);
  assert.deepEqual(differences(server({}), server({ log: ["a"] })), [
    { path: "log", before: [], after: ["a"] },
  ]);
  assert.deepEqual(differences(server({}), server({})), []);
});

test("values of different classes are not compared field by field", () => {
  for (const [before, after] of [
    [null, { $: "A", x: 1 }],
    [{ $: "A", x: 1 }, null],
    [
      { $: "A", x: 1 },
      { $: "B", x: 1 },
    ],
    [[1], { $set: [1] }],
  ])
    assert.deepEqual(differences(before, after), [{ path: "", before, after }]);
});

test("a crash loses what is not on disk under its name or as a record of its class", () => {
  const state = {
    $: "Server",
    id: "n1",
    stable: { $: "Stable", term: 2 },
    role: "LEADER",
    votes: { $set: [] },
  };
  const names = (disk) =>
    notOnDisk({ node: "n1", state, disk }).map(({ name, disk: saved }) => [name, saved]);
  assert.deepEqual(names({ $: "Stable", term: 2 }), [["role", undefined]]);
  assert.deepEqual(names({ $: "Stable", term: 1 }), [
    ["stable", { $: "Stable", term: 1 }],
    ["role", undefined],
  ]);
  assert.deepEqual(names({ $: "Record", role: "LEADER" }), [["stable", undefined]]);
  const [vote] = notOnDisk({
    node: "n1",
    state: { $: "Server", vote: null },
    disk: { $: "Stable", vote: "n2" },
  });
  assert.deepEqual(vote, { name: "vote", value: null, disk: "n2" });
  assert.deepEqual(names(null), [
    ["stable", undefined],
    ["role", undefined],
  ]);
  assert.deepEqual(notOnDisk({ node: "n1", state: 7, disk: null }), [
    { name: "state", value: 7, disk: undefined },
  ]);
});
