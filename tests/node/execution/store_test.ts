// Transactions, lists and key leases, through the requests of a virtual cluster.
import { Random } from "../../../src/machine/define/random.ts";
import type { ClientUpdate } from "../../../src/protocol/requests.ts";
import { DEFAULT_QUOTA_BYTES, MAX_ACTIVE_SESSION_BYTES, RENEWAL_RESERVE } from "../../../src/store/limits.ts";
import type { SessionState } from "../../../src/store/sessions.ts";
import type { Step } from "../../../src/store/steps.ts";
import { decodeDatagram } from "../../../src/protocol/wire/datagram.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { Mutator } from "../../fuzz/mutation.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";
import { expect, list, proposal, register, send, timeoutMs, transact } from "./store_requests.ts";
import { keyValueOf, storedBytes } from "../../../src/store/rows/row.ts";

Deno.test("of two writes in one instance, only the last has a revision that passes, also after a retry", () => {
  const cluster = new VirtualCluster();
  const requests = ["x", "y"].map((value) => proposal({ key: "k", value }));
  const [first, last] = requests.map((request) => send(cluster, request)).map((sent) =>
    expect(cluster, "proposed", sent)
  );
  assertEquals([first!.instanceNumber, first!.replaced, last!.replaced], [last!.instanceNumber, true, undefined]);
  cluster.run(50);
  const retried = expect(cluster, "proposed", send(cluster, requests[0]!, "B"));
  assertEquals([retried.revision, retried.replaced], [first!.revision, true]);
  const edit = (ifRevision = 0) =>
    transact(cluster, { op: "check", key: "" }, { op: "set", key: "k", value: "z", ifRevision });
  const { outcome, cause, failedStep, failure } = edit(first!.revision);
  assertEquals([outcome, cause, failedStep, failure], ["not_chosen", "condition", 1, "mismatch"]);
  assertEquals(edit(last!.revision).outcome, "chosen");
});

Deno.test("a list is sorted by UTF-8 bytes, and its watcher wakes on a deletion under the prefix only", () => {
  const cluster = new VirtualCluster();
  const keys = ["p/", "p/a", "p/ab", "p/\uffff", "p/\u{1f600}"];
  transact(cluster, ...[...keys, "q"].reverse().map((key): Step => ({ op: "set", key, value: "v" })));
  const { rows, revision, nodeInstanceNumber: from } = list(cluster, "p/", true);
  assertEquals(rows.map(keyValueOf).map(({ key, value }) => key + value), keys);
  const watch = send(cluster, { operation: "watch", key: "p/", prefix: true, from, timeoutMs }, "B");
  transact(cluster, { op: "delete", key: "q" });
  assertEquals([list(cluster, "p/").revision, watch], [revision, []]);
  const deleted = transact(cluster, { op: "delete", key: "p/a", prefix: true });
  assertEquals(expect(cluster, "updates", watch).updates, [[deleted.instanceNumber!, null]]);
  assertEquals([list(cluster, "p/").revision, list(cluster, "p/").rows.length], [deleted.revision, 3]);
});

Deno.test("get and watch see transactions and expiry, but no binary values", () => {
  const cluster = new VirtualCluster();
  transact(cluster, { op: "set", key: "bytes", value: "/w==", binary: true }, { op: "set", key: "text", value: "t" });
  register(cluster, 100);
  cluster.run(200);
  const watch = cluster.request("B", { operation: "watch", requestId: "w", key: "k", from: 1, timeoutMs });
  assertEquals(expect(cluster, "updates", watch).updates, [[2, "v"], [3, null]]);
  assertEquals(expect(cluster, "value", cluster.get("A", { key: "*" })).value, '{"text":"t"}');
  assertStringIncludes(expect(cluster, "refused", cluster.get("A", { key: "bytes" })).reason, "paxos kv get");
  const compared = expect(cluster, "proposed", cluster.propose("A", "x", { key: "bytes", expect: "/w==" }));
  assertEquals(compared.text, 'the value is binary, not "/w=="');
});

Deno.test("status shows how full the store is", () => {
  const cluster = new VirtualCluster();
  register(cluster, 1000);
  const { bytes, maxBytes, keys, leases } = expect(
    cluster,
    "status",
    send(cluster, { operation: "status", reach: false }),
  ).usage!;
  assertEquals([bytes, maxBytes, keys, leases], [storedBytes("k", "v", { lease: "l" }), DEFAULT_QUOTA_BYTES, 1, 1]);
});

function datagramOf(request: object): string {
  return JSON.stringify({ cluster: "test", requests: [{ ...request, requestId: "+f" }] });
}

Deno.test("a transaction with a contradictory or unknown field is refused with its path", () => {
  const set = { op: "set", key: "k", value: "v" };
  const cases: [update: object, problem: string][] = [
    [{ steps: [{ ...set, ifRevison: 1 }] }, "steps[0].ifRevison is unknown"],
    [{ steps: [set, { ...set, binary: true }] }, "steps[1].value must be padded base64"],
    [{ steps: [{ ...set, key: "*" }] }, "is reserved"],
    [{ steps: [{ ...set, flags: `${2n ** 64n}` }] }, "flags must be"],
    [{ steps: [{ ...set, acquire: true }] }, "acquire needs a lease"],
    [{ steps: [{ op: "delete", key: "", prefix: true, ifExists: true }] }, "prefix allows no conditions"],
    [{ steps: Array(129).fill({ op: "delete", key: "", prefix: true }) }, "at most 128 prefixes"],
    [{ steps: [], value: "v" }, "value must be null"],
    [{ steps: [], expect: "v" }, "expect is unknown"],
  ];
  for (const [update, problem] of cases) {
    assertStringIncludes(JSON.stringify(decodeDatagram(datagramOf(proposal({ value: null, ...update })))), problem);
  }
});

longTest("mutated store requests are refused or answered, and leave a state that peers accept", () => {
  const steps: Step[] = [
    { op: "grant", lease: "A", ttlMs: 20, lockDelayMs: 5, behavior: "release", name: "n", note: "n" },
    { op: "set", key: "a", value: "AA==", binary: true, flags: "1", lease: "A", acquire: true },
    { op: "check", key: "a", ifLease: "A", ifRevision: 0 },
    { op: "renew", lease: "A" },
    { op: "revoke", lease: "A" },
    { op: "delete", key: "a", prefix: true },
  ];
  const corpus = [
    ...steps.map((step) => proposal({ value: null, steps: [step] })),
    proposal({ value: null, steps: steps.slice(0, 2) }),
    { operation: "list", key: "a", prefix: true, local: false, timeoutMs },
    { operation: "leases", lease: "A", timeoutMs },
  ].map((request) => new TextEncoder().encode(datagramOf(request)));
  const mutator = new Mutator(new Random(48), corpus);
  const cluster = new VirtualCluster({ nodes: ["A"] });
  for (let round = 0; round < 3000; round++) {
    const datagram = decodeDatagram(new TextDecoder().decode(mutator.next()));
    if (datagram.kind !== "requests") continue;
    for (const request of datagram.requests) {
      if (request.operation !== "propose") send(cluster, request);
      else send(cluster, { ...request, update: { ...request.update, session: [1, "f", round] } });
    }
    cluster.run(5);
    // The virtual network throws if the codec refuses a message.
    const snapshot = cluster.node("A").state.save();
    cluster.send("A", "B", { type: "snapshot", instanceNumber: 1, snapshot, lease: "none", answers: null });
  }
  assert([...cluster.chain.values()].filter(({ expired }) => expired).length > 10);
});

Deno.test("a full session table refuses new clients, but not the renewal of a lease", () => {
  const cluster = new VirtualCluster();
  register(cluster, 60_000);
  // Each of these sessions takes 1,000 bytes.
  const fillTo = (bytes: number) => {
    const sessions = Array.from({ length: bytes / 1000 }, (_, index): SessionState => {
      return [1, `${index}`.padStart(3, "0"), 1, 1, true, "x".repeat(978)];
    });
    for (const { state } of cluster.nodes) state.restore({ ...state.save(), sessions });
  };
  fillTo(MAX_ACTIVE_SESSION_BYTES - 1000);
  while (transact(cluster, { op: "check", key: "k" }).outcome === "chosen");
  assertEquals(expect(cluster, "refused", send(cluster, { operation: "open" })).cause, "busy");
  const renew = () => {
    const { session } = expect(cluster, "opened", send(cluster, { operation: "open", renews: true }));
    const update: ClientUpdate = { value: null, steps: [{ op: "renew", lease: "l" }], session: [...session, 1] };
    return expect(cluster, "proposed", send(cluster, { operation: "propose", update, timeoutMs })).outcome;
  };
  assertEquals(renew(), "chosen");
  cluster.run(50);
  fillTo((1 + RENEWAL_RESERVE) * MAX_ACTIVE_SESSION_BYTES);
  assertEquals(renew(), "unknown", "the reserve is bounded too");
});
