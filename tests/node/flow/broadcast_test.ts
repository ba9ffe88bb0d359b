import { FlowControl } from "../../../src/node/flow/flow_control.ts";
import type { PeerMessage } from "../../../src/protocol/messages.ts";
import type { Operation } from "../../../src/store/operations.ts";
import { jsonBytes } from "../../../src/store/limits.ts";
import { swapAscii } from "../../../src/system/platform/bytes.ts";
import { assert, assertEquals } from "../../assert.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";

const PEERS = ["B", "C"];
const VALUE = "x".repeat(70_000);
const OTHER = "y".repeat(70_000);

const session = [0, "s", 1] as const;

function accept(instanceNumber: number, operation: Operation): PeerMessage {
  return { type: "accept", instanceNumber, proposalId: { number: 1, node: "A" }, value: { operations: [operation] } };
}

function start() {
  const encoded: string[] = [];
  let ids: string[] = [];
  const streamedTo = new Set<string>();
  const flow = new FlowControl(new VirtualCluster().node("A"), {
    sizeOf: jsonBytes,
    send(to, message) {
      if (message.type === "chunk") streamedTo.add(to);
      if (message.type === "abridged") ids = Object(message.content).value.operations;
    },
    report() {},
    drop: (reason) => assert(false, reason),
    swap: (text, pairs) => (encoded.push(text), swapAscii(text, pairs)),
  });
  const fetch = (peer: string, has: string[]) =>
    flow.receive(peer, { type: "fetch", instanceNumber: 1, of: "test", since: 1, cursor: null, answers: null, has });
  const broadcast = (message: PeerMessage): string[] => {
    for (const peer of PEERS) flow.send(peer, message);
    return encoded.splice(0);
  };
  for (const peer of PEERS) fetch(peer, []);
  return { fetch, broadcast, streamedTo, lastIds: () => ids };
}

Deno.test("an accept whose large values are streamed separately is encoded once for all peers", () => {
  const { broadcast, streamedTo } = start();
  // Its call is abridged, and its result still needs a stream.
  const commit: Operation = {
    kind: "commit",
    call: { kind: "command", session, text: VALUE },
    writes: [],
    result: OTHER,
  };
  for (const instanceNumber of [1, 2]) {
    const texts = broadcast(accept(instanceNumber, commit));
    assertEquals(texts.map((text) => JSON.parse(text).instanceNumber), [instanceNumber]);
    assert(!texts[0]!.includes(VALUE));
  }
  assertEquals([...streamedTo], PEERS);
});

Deno.test("a state transfer message omits a large value only for the peer that already has it", () => {
  const { fetch, broadcast, lastIds } = start();
  const put: Operation = { kind: "put", session, key: "a", value: VALUE };
  broadcast(accept(1, put));
  fetch("B", lastIds());
  const slice = { since: 1, upTo: 2, changes: [[1, [["a", VALUE, 1], ["b", OTHER, 1]]]] } as const;
  const [forB, forC] = broadcast({ type: "slice", instanceNumber: 2, slice, size: { sum: 0, keys: 2, bytes: 0 } });
  assertEquals(forB?.includes(VALUE), false);
  assertEquals(forC?.includes(VALUE), true);
});
