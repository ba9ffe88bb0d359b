// Transactions, lists and key leases, through the requests of a virtual cluster.
import { Random } from "../../src/machine/random.ts";
import { FollowingNode, MasterNode } from "../../src/mod.ts";
import type { Update } from "../../src/state/entry.ts";
import type { ClientRequest, ClientResponse } from "../../src/node/requests.ts";
import { MAX_STATE_BYTES } from "../../src/state/limits.ts";
import { storedBytes } from "../../src/state/sizes.ts";
import { keyValueOf, type Step } from "../../src/state/steps.ts";
import type { Applied, Command } from "../../src/state/state_machine.ts";
import { Values } from "../../src/state/values.ts";
import { decodeDatagram } from "../../src/wire/datagram.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { Mutator } from "../fuzz/mutation.ts";
import Counter from "../support/counter.ts";
import { elect } from "../support/masters.ts";
import { type Answers, VirtualCluster } from "../support/virtual_cluster.ts";

type Unnamed<Request = ClientRequest> = Request extends unknown ? Omit<Request, "requestId"> : never;

const timeoutMs = 5000;
let count = 0;

function send(cluster: VirtualCluster, request: Unnamed, name = cluster.masters[0] ?? "A"): Answers {
  return cluster.request(name, { ...request, requestId: `+${++count}` } as ClientRequest);
}

function expect<Name extends ClientResponse["result"]>(cluster: VirtualCluster, result: Name, answers: Answers) {
  cluster.runUntil(() => answers.length > 0, timeoutMs);
  assertEquals(answers[0]?.result, result, JSON.stringify(answers));
  return answers[0] as Extract<ClientResponse, { result: Name }>;
}

function proposal(command: Omit<Update, "session">): Unnamed {
  return { operation: "propose", update: { ...command, session: [1, `s${++count}`, 1] }, timeoutMs };
}

function transact(cluster: VirtualCluster, ...steps: Step[]) {
  return expect(cluster, "proposed", send(cluster, proposal({ value: null, steps })));
}

function list(cluster: VirtualCluster, key: string, keysOnly = false) {
  return expect(
    cluster,
    "listed",
    send(cluster, { operation: "list", key, prefix: true, keysOnly, local: false, timeoutMs }),
  );
}

function register(cluster: VirtualCluster, ttlMs: number): () => boolean {
  transact(cluster, { op: "grant", lease: "l", ttlMs }, { op: "set", key: "k", value: "v", lease: "l" });
  cluster.run(50);
  // A restarted node may not have the key yet.
  const { instanceNumber } = cluster.node("A");
  return () => cluster.nodes.some((node) => node.instanceNumber >= instanceNumber && node.state.read("k") === null);
}

function clusters(): VirtualCluster[] {
  const withMaster = new VirtualCluster({ nodeClass: MasterNode });
  elect(withMaster);
  return [new VirtualCluster({ nodeClass: FollowingNode }), withMaster];
}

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

Deno.test("released clients see transactions and expiry, but neither binary values nor new fields", () => {
  const cluster = new VirtualCluster();
  transact(cluster, { op: "set", key: "bytes", value: "/w==", binary: true }, { op: "set", key: "text", value: "t" });
  register(cluster, 100);
  cluster.run(200);
  const watch = cluster.request("B", { operation: "watch", requestId: "old", key: "k", from: 1, timeoutMs });
  assertEquals(expect(cluster, "updates", watch).updates, [[2, "v"], [3, null]]);
  assertEquals(expect(cluster, "value", cluster.get("A", { key: "*" })).value, '{"text":"t"}');
  assertStringIncludes(expect(cluster, "refused", cluster.get("A", { key: "bytes" })).reason, "paxos kv get");
  const compared = expect(cluster, "proposed", cluster.propose("A", "x", { key: "bytes", expect: "/w==" }));
  assertEquals(compared.text, 'the value is binary, not "/w=="');
  assert(!("revision" in expect(cluster, "proposed", cluster.propose("A", "x", { key: "bytes" }))));
});

Deno.test("a renewed key stays, and expires once renewals stop", () => {
  for (const cluster of clusters()) {
    const isGone = register(cluster, 1000);
    for (let renewal = 0; renewal < 5; renewal++) {
      assertEquals(transact(cluster, { op: "renew", lease: "l" }).outcome, "chosen");
      assert(!cluster.runUntil(isGone, 1000));
    }
    assertEquals(
      expect(cluster, "leases", send(cluster, { operation: "leases", timeoutMs })).leases.map(({ id }) => id),
      ["l"],
    );
    assert(cluster.runUntil(isGone, 300));
    assertEquals(transact(cluster, { op: "renew", lease: "l" }).failure, "no_lease");
  }
});

Deno.test("a key expires although the node that granted its lease has crashed", () => {
  for (const cluster of clusters()) {
    const isGone = register(cluster, 5000);
    cluster.crash(cluster.masters[0] ?? "A");
    assert(!cluster.runUntil(isGone, 5000));
    assert(cluster.runUntil(isGone, 2000));
  }
});

Deno.test("after a longer outage, holders get time to renew before their keys expire", () => {
  for (const cluster of clusters()) {
    const isGone = register(cluster, 10_000);
    const down = ["A", "B", "C"].filter((name) => name !== (cluster.masters[0] ?? "A"));
    for (const name of down) cluster.crash(name);
    cluster.run(60_000);
    for (const name of down) cluster.start(name);
    assert(!cluster.runUntil(isGone, 10_000));
    assert(cluster.runUntil(isGone, 10_000));
  }
});

Deno.test("transactions and lists are refused until every member supports them, and by a custom state machine", () => {
  const refusals = (cluster: VirtualCluster) =>
    [proposal({ value: null, steps: [] }), { operation: "leases", timeoutMs } as const]
      .map((request) => expect(cluster, "refused", send(cluster, request)))
      .map(({ cause, reason }) => `${cause}: ${reason}`);
  const cluster = new VirtualCluster({ version: 2 });
  cluster.crash("C");
  cluster.start("C", { newestVersion: 2 });
  cluster.run(10_000);
  for (const text of refusals(cluster)) assert(/^unsupported: .* version 3, .* upgrade C,/.test(text), text);
  cluster.crash("C");
  cluster.start("C");
  cluster.run(10_000);
  assertEquals(transact(cluster, { op: "set", key: "k", value: "v" }).outcome, "chosen");
  const custom = new VirtualCluster({ createMachine: () => new Counter() });
  for (const text of refusals(custom)) assert(/^unsupported: .* custom state machine$/.test(text), text);
});

Deno.test("status shows how full the store is", () => {
  const cluster = new VirtualCluster();
  register(cluster, 1000);
  const { bytes, maxBytes, keys, leases } = expect(
    cluster,
    "status",
    send(cluster, { operation: "status", reach: false }),
  ).usage!;
  assertEquals([bytes, maxBytes, keys, leases], [storedBytes("k", "v", { lease: "l" }), MAX_STATE_BYTES, 1, 1]);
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

Deno.test("mutated store requests are refused or answered, and leave a state that peers accept", () => {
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

class Guarded extends Values {
  protected override refusal(command: Command): string | null {
    if (command.value === "throw") throw new Error("thrown");
    return command.key === "fixed" && this.read("*")!.includes('"fixed"') ? "it is fixed" : super.refusal(command);
  }
}

class Wrapped extends Values {
  override apply(command: Command, instanceNumber: number): Applied {
    return super.apply(command, instanceNumber);
  }
}

function restart(cluster: VirtualCluster, name: string, machineClass: typeof Values): void {
  cluster.crash(name);
  cluster.start(name, { createMachine: () => new machineClass() });
}

function assertAgree(cluster: VirtualCluster): void {
  cluster.run(2000);
  for (const { state } of cluster.nodes) assertEquals(state.save(), cluster.node("A").state.save());
}

Deno.test("a subclass that only adds refusals can replace Values node by node, and guards transactions too", () => {
  const cluster = new VirtualCluster();
  for (const name of ["C", "B", "A"]) {
    restart(cluster, name, Guarded);
    cluster.run(2000);
    transact(cluster, { op: "grant", lease: name }, { op: "set", key: "f", value: name, lease: name });
    for (const value of ["1", "2"]) send(cluster, proposal({ key: "plain", value }));
    assertAgree(cluster);
  }
  assertEquals(transact(cluster, { op: "set", key: "fixed", value: "v" }).outcome, "chosen");
  const refused = [{ op: "delete", key: "f", prefix: true }, { op: "set", key: "f", value: "throw" }] as const;
  assertEquals(refused.map((step) => transact(cluster, step).text), ["it is fixed", "thrown"]);
  assertEquals(list(cluster, "f").rows.map(([key, value]) => key + value), ["fA", "fixedv"]);
});

Deno.test("a cluster that mixes Values with a subclass without transactions works at protocol version 2", () => {
  const cluster = new VirtualCluster({ version: 2 });
  for (const [index, name] of ["C", "B", "A"].entries()) {
    restart(cluster, name, Wrapped);
    cluster.run(10_000);
    for (const value of ["1", name]) send(cluster, proposal({ value }));
    assertAgree(cluster);
    assertEquals([cluster.node("C").state.read(""), cluster.node("C").state.version], [
      name,
      index < 2 ? 2 : 4,
    ]);
  }
  const plain = new VirtualCluster().node("A");
  assertStringIncludes(plain.machines.refusalOf(cluster.node("A").state.save())!, "the cluster runs a subclass");
  assertStringIncludes(cluster.node("A").machines.refusalOf(plain.state.save())!, "this node runs a subclass");
  assertEquals(cluster.node("A").machines.refusalOf(cluster.node("B").state.save()), null);
});

Deno.test("at protocol version 3, a subclass without transactions applies no entry of a cluster of Values", () => {
  const cluster = new VirtualCluster();
  restart(cluster, "C", Wrapped);
  cluster.run(2000);
  const { instanceNumber } = cluster.node("C");
  assertEquals(transact(cluster, { op: "set", key: "k", value: "v" }).outcome, "chosen");
  cluster.run(5000);
  assertEquals(cluster.node("C").instanceNumber, instanceNumber);
});

Deno.test("a full session table refuses new clients, but not the renewal of a lease", () => {
  const cluster = new VirtualCluster();
  register(cluster, 60_000);
  for (const { state } of cluster.nodes) {
    const rules = { ...state.rules, maxBytesAtWork: 1000 };
    Object.defineProperty(state, "rules", { get: () => rules, set() {} });
  }
  while (transact(cluster, { op: "check", key: "k" }).outcome === "chosen");
  assertEquals(expect(cluster, "refused", send(cluster, { operation: "open" })).cause, "busy");
  const renew = () => {
    const { session } = expect(cluster, "opened", send(cluster, { operation: "open", renews: true }));
    const update: Update = { value: null, steps: [{ op: "renew", lease: "l" }], session: [...session, 1] };
    return expect(cluster, "proposed", send(cluster, { operation: "propose", update, timeoutMs })).outcome;
  };
  const outcomes = Array.from({ length: 12 }, renew);
  assertEquals([outcomes[0], outcomes.at(-1)], ["chosen", "unknown"], "the reserve is bounded too");
});
