// A sample of each message, request and response. The mapped types enforce that none is missing.
import type { Entry } from "../../src/store/entry.ts";
import type { ClientRequest, ClientResponse, ClientUpdate } from "../../src/protocol/requests.ts";
import type { PeerMessage } from "../../src/protocol/messages.ts";
import { id } from "../paxos/instance/ids.ts";

const UPDATE: ClientUpdate = {
  value: 'h\u00e9 "\n\ud800',
  key: "k",
  expect: null,
  expectInstance: 4,
  session: [3, "s", 2 ** 52],
};
const ENTRY: Entry = {
  members: [
    { kind: "admit", name: "C", address: "c:1", memory: "c1", instead: "removed c0" },
    { kind: "remove", name: "B", instead: "b0" },
  ],
  lease: { node: "A", memory: "a0" },
  operations: [
    { kind: "put", ...UPDATE, key: "k" },
    { kind: "put", key: "", value: null, session: [3, "s", 9] },
    { kind: "transaction", session: [3, "t", 1], steps: [], policy: { reserveBytes: -1 } },
    { kind: "quota", session: [3, "u", 1], bytes: 100_000 },
    { kind: "rejection", session: [3, "v", 1], refusal: { code: "shortage", text: "the disk is full" } },
    { kind: "commit", call: { kind: "timer", key: "t", text: '["tick"]' }, writes: [["t", null]], result: "1" },
  ],
};
const MEMBER = { name: "A", address: "a:1", memory: null, since: 0 };
const at = { instanceNumber: 7, proposalId: id("5.B") };

export const MESSAGES: { readonly [Type in PeerMessage["type"]]: PeerMessage & { type: Type } } = {
  prepare: { type: "prepare", ...at },
  promise: { type: "promise", ...at, acceptedId: id("4.C"), acceptedValue: ENTRY },
  nack: { type: "nack", ...at, promisedId: id("6.C") },
  accept: { type: "accept", ...at, value: ENTRY },
  accepted: { type: "accepted", ...at },
  sync: { type: "sync", instanceNumber: 0 },
  fetch: { type: "fetch", instanceNumber: 0, of: "first", since: 7, cursor: "kb", answers: null },
  slice: {
    type: "slice",
    instanceNumber: 0,
    slice: {
      since: 7,
      upTo: 9,
      changes: [[7, [["a", "x", 7], ["b", null, 7, 1], { id: "l", createRevision: 2048, revision: 4096 }, "m"]]],
      page: { cursor: "kb", next: "ll", rows: [["c", "y", 1, 0, 2048, { lease: "l" }]], leases: [] },
    },
    size: { sum: 1, keys: 2, bytes: 100 },
  },
  conflict: { type: "conflict", successor: { predecessors: [["x6", 7]], address: "a:1", members: 3 } },
  forward: { type: "forward", instanceNumber: 7, updates: [], skipTo: 9, relay: true },
  slow_run: { type: "slow_run", instanceNumber: 7, run: { instanceNumber: 7, now: 5, operations: [] } },
  overlong: { type: "overlong", instanceNumber: 7, overlong: { id: "i", name: "the command add", text: "too slow" } },
  probe: { type: "probe" },
  ticket_request: { type: "ticket_request" },
  extension_request: { type: "extension_request", idleAt: 7, number: 1 },
  chunk: { type: "chunk", id: "s", kind: "update", length: 2, offset: 0, text: "x", sentAtMs: 1, tcp: true },
  ack: { type: "ack", id: "s", offset: 0, upTo: 1, sentAtMs: 1, tcp: true },
  wants: { type: "wants", id: "s" },
  hello: {
    type: "hello",
    instanceNumber: 0,
    hello: {
      memory: "a0",
      asks: true,
      program: "1.2.3",
      founders: ["A", "B"],
      mode: "master",
      bootstrap: { address: "a:1", firstInstance: 9, clusterId: "x7" },
    },
  },
  snapshot: {
    type: "snapshot",
    instanceNumber: 7,
    snapshot: {
      members: { members: [MEMBER], removed: [{ ...MEMBER, name: "B", memory: "b0", since: 6 }] },
      sessions: [[3, "s", 1, 5, true], [3, "t", 1, 6, false, "the value is none"]],
      watermark: -1,
      machine: [["k", "v", 1]],
      version: 9,
      quota: 5000,
    },
    lease: { node: "A", memory: "a0" },
    answers: "c1",
  },
  join: { type: "join", memory: "c1", address: "c:1", instead: null },
  position_request: { type: "position_request", poll: 8 },
  position: { type: "position", poll: 8, instanceNumber: 7, voter: null, hasAccepted: true },
};

const requestId = "r1";

export const REQUESTS: {
  readonly [Operation in ClientRequest["operation"]]: ClientRequest & { operation: Operation };
} = {
  open: { operation: "open", requestId },
  propose: { operation: "propose", requestId, update: UPDATE, timeoutMs: 5000 },
  get: { operation: "get", requestId, key: "", local: true, timeoutMs: 0 },
  list: { operation: "list", requestId, key: "k", prefix: true, keysOnly: false, local: false, timeoutMs: 5000 },
  leases: { operation: "leases", requestId, lease: "l", timeoutMs: 5000 },
  watch: { operation: "watch", requestId, key: "k", from: null, timeoutMs: 5000 },
  changes: { operation: "changes", requestId, key: "k", prefix: true, after: 2048, timeoutMs: 0 },
  status: { operation: "status", requestId, reach: true },
  explain: { operation: "explain", requestId, instanceNumber: 3 },
  advance: { operation: "advance", requestId, instanceNumber: 9, timeoutMs: 5000 },
  remove: { operation: "remove", requestId, member: "B", memory: null, timeoutMs: 5000 },
  create: { operation: "create", requestId, memory: "a0" },
};

const from = { requestId, node: "A" };

export const RESPONSES: { readonly [Result in ClientResponse["result"]]: ClientResponse & { result: Result } } = {
  opened: { result: "opened", ...from, session: [3, "s"] },
  proposed: { result: "proposed", ...from, outcome: "not_chosen", instanceNumber: 3, text: "the value is none" },
  value: { result: "value", ...from, value: null, instanceNumber: null, nodeInstanceNumber: 3, read: "linearizable" },
  listed: {
    result: "listed",
    ...from,
    rows: [["a", "x", 1], ["b", "/w==", 1, 2, 2048, { binary: true, lease: "l" }]],
    revision: 4098,
    nodeInstanceNumber: 3,
    read: "local",
  },
  leases: {
    result: "leases",
    ...from,
    leases: [{ id: "l", createRevision: 2048, revision: 4096, ttlMs: 5 }],
    revision: 2048,
  },
  updates: { result: "updates", ...from, from: 3, next: 5, updates: [[3, "x"], [4, null]] },
  changes: { result: "changes", ...from, changes: [["a", "x", 1], ["b", null, 1, 2]], through: 6143 },
  gap: { result: "gap", ...from, oldest: 6143 },
  status: {
    result: "status",
    ...from,
    nodeInstanceNumber: 7,
    value: "x",
    promisedId: id("5.B"),
    acceptedId: null,
    master: "A",
    leaseRemainingMs: 1234.5,
    leaseWaitMs: 0,
    mode: "master",
    pid: 42,
    uptimeMs: 1000.5,
    votes: true,
    members: [MEMBER],
    peers: [{ name: "B", heardMs: null, answers: null }],
    troubles: [{ kind: "other", about: null, text: "something" }],
  },
  explained: {
    result: "explained",
    ...from,
    nodeInstanceNumber: 7,
    decision: {
      instanceNumber: 3,
      proposalId: id("5.B"),
      text: "x",
      acceptedBy: ["A", "B"],
      promises: [{ acceptor: "A", acceptedId: null }],
      promisedEarlier: true,
    },
  },
  refused: { result: "refused", ...from, reason: "too large" },
  redirected: { result: "redirected", ...from, master: "A", address: "a:1" },
};

/** Recorded datagrams of a node whose envelope has no `protocol`. */
export const UNNUMBERED_DATAGRAMS: readonly string[] = [
  '{"cluster":"example","from":"B","leaseWindowMs":0,"message":' +
  '{"type":"prepare","instanceNumber":8,"proposalId":{"number":2,"node":"B"},"clusterId":"x7"}}',
  '{"cluster":"example","from":"B","leaseWindowMs":2000,"message":' +
  '{"type":"accept","instanceNumber":7,"proposalId":{"number":6,"node":"B"},' +
  '"value":{"lease":{"node":"B","memory":"b1","windowMs":2000}},"clusterId":"x7"}}',
  '{"cluster":"example","from":"B","leaseWindowMs":0,"message":' +
  '{"type":"join","memory":"b1","address":"127.0.0.1:1235","instead":null,"clusterId":"x7"}}',
  '{"cluster":"example","from":"B","leaseWindowMs":0,"message":' +
  '{"type":"sync","instanceNumber":8,"hello":{"version":8,"memory":"b1","asks":true},"clusterId":"x7"}}',
];
