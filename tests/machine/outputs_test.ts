// The proposer runs a command, and the replicas apply its output.
import { collection, machine, type MigrationStep } from "../../src/machine/machine.ts";
import { decodeState, encodeState } from "../../src/node/node_state.ts";
import { jsonBytes, MAX_DATAGRAM_BYTES, MAX_STREAM_UNITS, MAX_UPDATE_BYTES } from "../../src/store/limits.ts";
import { Bandwidth } from "../../src/sim/world/bandwidth.ts";
import { recoveredState } from "../../src/system/storage/recovery.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { commitsIn } from "./commits.ts";
import { settled } from "../system/storage/legacy/settled.ts";
import { MachineCluster, MODES, NAMES } from "./machine_cluster.ts";
import { observe } from "./operator_view.ts";
import { machineOptions } from "./machines.ts";

let runs = 0;

const DICE = machineOptions({
  name: "dice",
  collections: { items: collection<string, unknown>() },
  commands: {
    roll({ items }, key: string) {
      runs++;
      items.set(key, Math.random());
      if (key.startsWith("bad")) throw new Error("no such die");
      return items.get(key);
    },
    count: ({ items }, [key, padding]: [string, number]) =>
      items.set(key, { before: items.scan().length, padding: "x".repeat(padding) }),
    fill({ items }, { sizes, resultSize = 0 }: { sizes: number[]; resultSize?: number; padding?: string }) {
      sizes.forEach((size, index) => items.set(`large${index}`, "x".repeat(size)));
      return '"'.repeat(resultSize / 2);
    },
    churn({ items }, count: number) {
      for (let index = 0; index < count; index++) {
        items.set(String(index).padEnd(900, "x"), 1);
        items.delete(String(index).padEnd(900, "x"));
      }
    },
  },
  queries: { all: ({ items }) => Object.fromEntries(items.scan()), size: ({ items }) => items.scan().length },
});
const Dice = machine(DICE);

for (const [mode, nodeClass] of Object.entries(MODES)) {
  Deno.test(`commands that use random numbers run once, and all nodes store the result, ${mode}`, () => {
    const cluster = new MachineCluster(Dice, { nodeClass });
    const keys = Array.from({ length: 30 }, (_, index) => `${index % 4 === 1 ? "bad" : "die"}${index}`);
    runs = 0;
    const calls = keys.map((key) => cluster.submit({ value: JSON.stringify(["roll", key]) }));
    cluster.runUntil(() => calls.every(({ outcome }) => outcome));
    const told = calls.flatMap(({ outcome }, index) =>
      outcome!.outcome === "chosen" ? [[keys[index], Number(outcome!.text)]] : []
    );
    assertEquals([told.length, runs], [22, 30]);
    assert([...cluster.chain.values()].some((entry) => commitsIn(entry).length > 10), "nothing was batched");
    cluster.restart(NAMES);
    assertEquals([cluster.everywhere("all"), runs], [Object.fromEntries(told), 30]);
  });
}

Deno.test("an accepted command's output survives a takeover and a recovery without running again", () => {
  const cluster = new MachineCluster(Dice);
  cluster.isLost = (_from, to, { type }) => type === "accepted" || (type === "accept" && to === "C");
  runs = 0;
  cluster.propose("A", '["roll","a"]');
  cluster.run(10);
  cluster.crash("A");
  cluster.heal();
  const node = cluster.node("B");
  const owner = { name: "B", cluster: "test" };
  const survivor = decodeState(encodeState({ ...node.save(), snapshot: node.state.save() }, owner), owner);
  const { snapshot } = recoveredState(settled(survivor), { name: "B", address: "B", nowMs: 1.8e12 });
  const recovered = new Dice();
  recovered.restore(snapshot.machine);
  assertEquals(Object.keys(recovered.ask("all")), ["a"]);
  cluster.run(5000);
  assertEquals([cluster.everywhere("all"), runs], [recovered.ask("all"), 1]);
});

Deno.test("a command that has read an earlier command's refused writes runs again (C11)", () => {
  const cluster = new MachineCluster(Dice);
  assertEquals(cluster.write({ value: null, steps: [], quota: 2000 }).outcome, "chosen");
  const calls = [
    cluster.submit({ key: "ballast", value: "x".repeat(1500) }),
    cluster.submit({ value: '["count",["a",700]]' }),
    cluster.submit({ value: '["count",["b",0]]' }),
  ];
  cluster.runUntil(() => calls.every(({ outcome }) => outcome));
  assert([...cluster.chain.values()].some(({ operations }) => operations?.length === 3), "they were not in one entry");
  assertEquals(calls.map(({ outcome }) => outcome!.cause), [undefined, "no_room", undefined]);
  assertEquals(cluster.everywhere("all"), { b: { before: 0, padding: "" } });
});

for (const hasFlowControl of [true, false]) {
  Deno.test(`the largest command is chosen with one node down, with${hasFlowControl ? "" : "out"} flow control`, () => {
    const cluster = new MachineCluster(Dice, { hasFlowControl: () => hasFlowControl });
    cluster.crash("C");
    const argument = { sizes: [999_800, 999_800], resultSize: 99_996, padding: "x".repeat(MAX_UPDATE_BYTES - 200) };
    const answers = cluster.propose("A", JSON.stringify(["fill", argument]), {}, 30_000);
    cluster.runUntil(() => answers.length > 0);
    const [answer] = answers;
    assert(answer?.result === "proposed" && answer.outcome === "chosen", JSON.stringify(answer).slice(0, 300));
    assertEquals(answer.text!.length, 99_998);
    assert(jsonBytes(cluster.chain.get(answer.instanceNumber!)) < 0.6 * MAX_STREAM_UNITS);
    assertEquals(cluster.everywhere("size"), 2);
  });
}

Deno.test("the proposer refuses oversized writes, but not those that cancel out", () => {
  const cluster = new MachineCluster(Dice);
  const { cause, text, instanceNumber } = cluster.command("fill", { sizes: [1.9e6, 1.9e6, 1.9e6] });
  assertEquals(cause, "too_large");
  assertStringIncludes(text!, "changes more than 2200000 bytes");
  assert(jsonBytes(cluster.chain.get(instanceNumber!)) < 400);
  assertEquals(cluster.command("churn", 2600).outcome, "chosen");
});

Deno.test("a command sees a restore that was queued before it (C11)", () => {
  const cluster = new MachineCluster(Dice);
  const steps = [{ op: "set", key: "_machine/items/a", value: "1" }] as const;
  cluster.propose("A", null, { steps, restores: true });
  cluster.propose("A", '["count",["b",0]]');
  assertEquals(cluster.everywhere("all").b.before, 1);
});

Deno.test("on a slow link, the writes of a command are sent once although another node keeps writing", () => {
  const cluster = new MachineCluster(Dice, { hasFlowControl: () => true });
  const links = new Bandwidth(1250);
  let queuedMs: number | null = null;
  cluster.isLost = (from, to, message) => (queuedMs = links.delayMs(from, to, message, cluster.nowMs)) === null;
  cluster.delayMs = () => queuedMs! + 1;
  const tick = () => (cluster.propose("B", "1", { key: "k" }), cluster.schedule(200, tick));
  tick();
  cluster.run(5050);
  const answers = cluster.propose("A", '["fill",{"sizes":[300000]}]');
  assert(cluster.runUntil(() => answers.length > 0, 1500));
  assert(Math.max(...links.sent.values()) < 450_000);
});

Deno.test("another node can write soon after a proposer crashes while sending a large accept", () => {
  const cluster = new MachineCluster(Dice, { hasFlowControl: () => true, latencyMs: 5 });
  cluster.propose("A", '["fill",{"sizes":[1000000]}]');
  cluster.run(18);
  cluster.crash("A");
  const answers = cluster.propose("B", "1", { key: "k" });
  assertEquals([cluster.runUntil(() => answers.length > 0, 200), cluster.runUntil(() => answers.length > 0, 500)], [
    false,
    true,
  ]);
});

Deno.test("the proposer refuses writes that no quorum can save", async () => {
  const measureSpace = () => ({ resource: "disk", spareWeight: 1e9, entryBytes: 50_000 });
  const cluster = new MachineCluster(Dice, {}, { measureSpace });
  assertEquals([60_000, 40_000].map((size) => cluster.command("fill", { sizes: [size] }).cause), [
    "no_room",
    undefined,
  ]);
  const data: MigrationStep<"items"> = ({ items }) => items.set("large", "x".repeat(60_000));
  cluster.Machine = machine({ ...DICE, versions: { 2: { data, calls: {} } } });
  cluster.restart(NAMES, { measureSpace });
  assertEquals(cluster.node("A").state.dataVersion!.version, 1);
  assertStringIncludes((await observe(cluster)).text, "the switch to version 2 waits for space");
});

Deno.test("an entry full of small commands fits in a datagram, also with the policies of a small quota", () => {
  const cluster = new MachineCluster(Dice);
  cluster.write({ value: null, steps: [], quota: 1_000_000 });
  const calls = Array.from({ length: 1000 }, () => cluster.submit({ value: '["roll","die"]' }));
  assert(cluster.runUntil(() => calls.every(({ outcome }) => outcome)));
  const largest = Math.max(...[...cluster.chain.values()].map(jsonBytes));
  assert(largest > MAX_DATAGRAM_BYTES / 2 && largest < MAX_DATAGRAM_BYTES, `${largest} bytes`);
});

Deno.test("with flow control, an entry of commits grows beyond a datagram on a near link, even if TCP is then cut", () => {
  const cluster = new MachineCluster(Dice, { hasFlowControl: () => true });
  const roll = () => {
    const calls = Array.from({ length: 1000 }, () => cluster.submit({ value: '["roll","die"]' }));
    assert(cluster.runUntil(() => calls.every(({ outcome }) => outcome)));
    return new Set(calls.map(({ outcome }) => outcome!.outcome));
  };
  assertEquals(roll(), new Set(["chosen"]));
  assert(Math.max(...[...cluster.chain.values()].map(jsonBytes)) > MAX_DATAGRAM_BYTES);
  cluster.isLost = (_from, _to, message) => message.type === "chunk" && message.tcp;
  assertEquals(roll(), new Set(["chosen"]));
});
