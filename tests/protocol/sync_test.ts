import type { SyncMessage } from "../../src/protocol/messages.ts";
import { classifyPoll } from "../../src/protocol/positions.ts";
import * as sync from "../../src/protocol/sync.ts";
import { assert, assertEquals } from "../assert.ts";

const hello = { memory: "m", asks: false };
const fetch = { of: "x7", since: null, cursor: null, answers: null };
const run = { instanceNumber: 7, now: 0, updates: [], outputs: [] };
const overlong = { id: "1", name: "the command add", text: "too slow" };
const successor = { predecessors: [], address: "a:1", members: 3 };
const slice = { since: 1, upTo: 2, changes: [] };
const size = { sum: 0, keys: 0, bytes: 0 };
const flow = { wants: "u" };
const decidedId = { number: 4, node: "C" };

/** A message of each kind, and the fields that follow its type, in their order. */
const SAMPLES: Record<sync.SyncKind, readonly [SyncMessage, object]> = {
  position: [sync.positionSync(7), { instanceNumber: 7 }],
  decision: [sync.decisionSync(7, decidedId), { instanceNumber: 7, decidedId }],
  heartbeat: [sync.heartbeatSync(7, hello), { instanceNumber: 7, hello }],
  forward: [sync.forwardSync(7, [], { skipTo: 9 }), { instanceNumber: 7, updates: [], skipTo: 9 }],
  run: [sync.runSync(7, run), { instanceNumber: 7, run }],
  overlong: [sync.overlongSync(7, overlong), { instanceNumber: 7, overlong }],
  fetch: [sync.fetchSync(7, fetch), { instanceNumber: 7, fetch }],
  piece: [sync.pieceSync(7, slice, size), { instanceNumber: 7, piece: { slice, size } }],
  flow: [sync.flowSync(flow, "x7"), { instanceNumber: 0, flow, clusterId: "x7" }],
  successor: [sync.foreignReplySync(successor), { instanceNumber: 0, successor }],
};

const kindOf = (fields: Partial<SyncMessage>) => sync.classifySync({ ...sync.positionSync(7), ...fields }).kind;

Deno.test("each sync constructor builds its own kind, with its fields in order", () => {
  for (const [kind, [message, fields]] of Object.entries(SAMPLES)) {
    assertEquals(kindOf(message), kind);
    assertEquals(JSON.stringify(message), JSON.stringify({ type: "sync", ...fields }));
  }
});

Deno.test("accompanying fields do not change the kind of a sync", () => {
  assertEquals(kindOf({ hello, has: [] }), "heartbeat");
  assertEquals(kindOf({ fetch, has: ["u"] }), "fetch");
  assertEquals(kindOf({ hello, decidedId }), "heartbeat");
  assertEquals(kindOf({ decidedId: null }), "position");
});

Deno.test("isSync accepts only one kind for a message, and no message of another type", () => {
  const mixed = { ...sync.heartbeatSync(7, hello), fetch };
  assertEquals([sync.isSync(mixed, "fetch"), sync.isSync(mixed, "heartbeat")], [true, false]);
  assert(!sync.isSync(sync.runSync(7, run), "decision"));
  assert(!sync.isSync({ type: "prepare", instanceNumber: 7, proposalId: decidedId, decidedId }, "decision"));
});

Deno.test("a poll's number tells its purpose", () => {
  const numbers = [0, 1, 2 ** 44 - 1, 2 ** 44, 2 ** 48 - 1];
  assertEquals(
    numbers.map((poll) => classifyPoll({ type: "position_request", poll })),
    ["untracked", "ordinary", "ordinary", "status", "status"],
  );
});
