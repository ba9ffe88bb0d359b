// Microbenchmarks: deno bench -A --import-map=src/npm_import_map.json tests/bench/core_bench.ts
import { PlainNode } from "../../src/mod.ts";
import type { Update } from "../../src/node/entry.ts";
import type { PeerMessage } from "../../src/node/messages.ts";
import { encodeState } from "../../src/node/node_state.ts";
import { DEFAULT_SETTINGS, type Input } from "../../src/node/ports.ts";
import { MessageSecurity } from "../../src/security/message_security.ts";
import { newSecret } from "../../src/security/secret.ts";
import { SlotBuffer } from "../../src/storage/state_slots.ts";
import { decodeDatagram, encodePeerMessage, encodeRequests } from "../../src/wire/datagram.ts";

const sender = { cluster: "bench", from: "B", leaseWindowMs: 0 };
const updates = (sequence: number): Update[] =>
  Array.from({ length: 64 }, (_, client) => ({ value: "v".repeat(200), session: [0, `session${client}`, sequence] }));
const accept: PeerMessage = {
  ...{ type: "accept", instanceNumber: 7, proposalId: { number: 1, node: "B" } },
  value: { updates: updates(1) },
};
const acceptText = encodePeerMessage(accept, sender);
const requests = updates(1).map((update, index) => {
  return { operation: "propose", requestId: `r${index}`, update, timeoutMs: 1000 } as const;
});
const requestTexts = encodeRequests(requests, "bench");

Deno.bench("codec: encode an accept of 64 updates", () => void encodePeerMessage(accept, sender));
Deno.bench("codec: decode an accept of 64 updates", () => void decodeDatagram(acceptText));
Deno.bench("codec: encode 64 requests", () => void encodeRequests(requests, "bench"));
Deno.bench("codec: decode 64 requests", () => requestTexts.forEach(decodeDatagram));

const secret = new TextEncoder().encode(newSecret().trim());
const [a, b] = [await MessageSecurity.create("A", secret), await MessageSecurity.create("B", secret)];
const bytes = new TextEncoder().encode(acceptText.slice(0, 300));
const encrypted = b.seal("A", bytes)!;
Deno.bench("security: encrypt 300 bytes", () => void b.seal("A", bytes));
Deno.bench("security: decrypt 300 bytes", () => void a.open(encrypted));

/** Node A of a cluster that is already bootstrapped. */
const node = new PlainNode({
  ...{ name: "A", founders: new Map(["A", "B", "C"].map((name) => [name, "here"])), settings: DEFAULT_SETTINGS },
  env: { now: () => 0, random: () => 0.5 },
});
const members = ["A", "B", "C"].map((name) => ({ name, address: "here", memory: name, since: 0 }));
node.restore({
  ...{ memory: "A", wasMember: true, instanceNumber: 1, leaseWindowMs: 0 },
  snapshot: { members: { members, removed: [] }, sessions: [], watermark: -1, machine: [] },
  acceptor: { promisedId: null, acceptedId: null, acceptedValue: null },
});
const step = (input: Input) => {
  node.step(input);
  node.takeEffects();
};
step({ kind: "start" });
let sequence = 0;
Deno.bench("node: a follower accepts and learns an entry of 64 updates", () => {
  const { instanceNumber } = node;
  const proposalId = { number: node.paxos.proposer.highestNumber + 1, node: "B" };
  const value = { updates: updates(++sequence) };
  step({ kind: "message", from: "B", message: { type: "accept", instanceNumber, proposalId, value } });
  step({ kind: "message", from: "B", message: { type: "accepted", instanceNumber, proposalId } });
  if (node.instanceNumber !== instanceNumber + 1) throw new Error("nothing was chosen");
});

const slot = new SlotBuffer(131_072);
Deno.bench("state: serialize a node for saving", () => {
  slot.fill(1, encodeState(node.save(), { name: "A", cluster: "bench" }));
});
