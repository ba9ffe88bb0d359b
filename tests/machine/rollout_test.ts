import { collection, each, eachTimer, machine, type MigrationStep } from "../../src/machine/machine.ts";
import { DEFAULT_SIZES } from "../../src/node/sizes.ts";
import { assert, assertEquals } from "../assert.ts";
import { MachineCluster, MODES, NAMES, spend } from "./machine_cluster.ts";
import { ByPrice, Cents, Euros } from "./shops.ts";
import { machineOptions } from "./machines.ts";

const versions = (cluster: MachineCluster) => cluster.nodes.map(({ state }) => state.dataVersion!.version);

function deploy(cluster: MachineCluster, Machine: MachineCluster["Machine"], ...names: string[]) {
  cluster.Machine = Machine;
  for (const name of names) cluster.restart([name], { sizes: { ...DEFAULT_SIZES, pageWrites: 4 } });
}

for (const [mode, nodeClass] of Object.entries(MODES)) {
  Deno.test(`a version takes effect once a majority has it, and can be rolled back until then, ${mode}`, () => {
    const cluster = new MachineCluster(Euros, { nodeClass });
    assertEquals(cluster.command("fill", 20).outcome, "chosen");
    deploy(cluster, ByPrice, "A");
    deploy(cluster, Euros, "A");
    assertEquals([versions(cluster), cluster.everywhere("cents")], [[1, 1, 1], 2000]);
    deploy(cluster, ByPrice, "A", "B", "C");
    assertEquals(cluster.command("put", [5, "ann", 700]).outcome, "chosen");
    assertEquals([versions(cluster), cluster.everywhere("cents")], [[3, 3, 3], 2600]);
    assertEquals([cluster.everywhere("dearest"), cluster.everywhere("of", "ann")], [5, [5]]);
  });
}

Deno.test("an idle cluster chooses no further entries after its migration", () => {
  const cluster = new MachineCluster(ByPrice);
  const { instanceNumber } = cluster.nodes[0]!;
  cluster.run(20_000);
  assertEquals([cluster.nodes[0]!.instanceNumber, versions(cluster)], [instanceNumber, [3, 3, 3]]);
});

const repair = (cluster: MachineCluster, id: string, order: object) =>
  cluster.repair(`_machine/orders/${id}`, JSON.stringify(order)).outcome;

Deno.test("a version switch whose migration fails changes nothing, and continues after a repair", () => {
  const cluster = new MachineCluster(Euros);
  cluster.command("put", [0, "ann", -100]);
  const before = cluster.nodes[0]!.state.store.rows.list;
  deploy(cluster, Cents, ...NAMES);
  assertEquals(cluster.nodes[0]!.state.store.rows.list, before);
  assertEquals(repair(cluster, "#a0", { email: "bob", euros: 3 }), "chosen");
  assertEquals([cluster.everywhere("cents"), cluster.everywhere("of", "bob"), cluster.everywhere("of", "ann")], [300, [
    0,
  ], []]);
});

Deno.test("a repair that stores an item is refused without the expected text", () => {
  const cluster = new MachineCluster(Euros);
  cluster.command("put", [0, "ann", 1]);
  const { code, text } = cluster.command(".repair", { key: "_machine/orders/#a0", value: '{"email":"bob","euros":1}' });
  assertEquals([code, text!.includes('"expect"')], ["argument", true]);
});

Deno.test("a repair during a migration is refused as final, so that clients do not retry it", () => {
  const cluster = new MachineCluster(Euros, { latencyMs: 50 });
  cluster.command("fill", 500);
  deploy(cluster, Cents, "B", "A");
  const { cause, text } = cluster.command(".repair", { key: "_machine/orders/#a9", value: null });
  assertEquals(cause, "refused");
  assert(/a migration is running.*Read the item again/.test(text!), text!);
});

const MAIL = machineOptions({
  name: "mail",
  collections: { texts: collection<number, string>() },
  commands: {
    put: ({ texts }, [id, text]: [number, string]) => texts.set(id, text),
    later: (_, [ms, name, argument]: [number, string, unknown], { now, timers }) =>
      timers.schedule(now + ms, name, argument),
    copy({ texts }, id: number) {
      try {
        texts.set(id + 100, texts.get(id)!);
      } catch {
        texts.set(id + 100, "lost");
      }
    },
  },
  queries: { text: ({ texts }, id: number) => texts.get(id) },
});
const Mail = machine(MAIL);
const mail2 = (data: MigrationStep<"texts"> | []) => machine({ ...MAIL, versions: { 2: { data, calls: {} } } });

Deno.test("a halted conversion serves the other items, and a timer that needs the failed one waits for a fix", () => {
  const cluster = new MachineCluster(Mail);
  for (let id = 0; id < 10; id++) cluster.command("put", [id, `${id}`]);
  deploy(cluster, mail2(each("texts", (text: string) => text === "8" ? undefined : `${text}!`)), ...NAMES);
  assert(cluster.logged("_machine/texts/#a8 has failed").length > 0);
  assertEquals([cluster.command("copy", 8).code, cluster.command("copy", 9).outcome], ["unavailable", "chosen"]);
  assertEquals(cluster.repair("_machine/texts/#b50", '"a"').outcome, "not_chosen");
  assertEquals(cluster.command("copy", 8).text, "an item of texts cannot be migrated: see paxos status");
  cluster.command("later", [1, "copy", 8]);
  assertEquals(cluster.everywhere("text", 108), null);
  deploy(cluster, mail2(each("texts", (text: string) => `${text}!`)), ...NAMES);
  assertEquals([0, 108, 109].map((id) => cluster.everywhere("text", id)), ["0!", "8!", "9!"]);
});

Deno.test("a migration converts the arguments of waiting and failed timers", () => {
  const cluster = new MachineCluster(Mail);
  cluster.command("later", [1, "put", 1]);
  cluster.command("later", [12_000, "put", 2]);
  deploy(cluster, mail2(eachTimer("put", (id: number) => [id, "new"])), ...NAMES);
  cluster.command(".timers.retry", { state: "failed" });
  assertEquals([1, 2].map((id) => cluster.everywhere("text", id)), ["new", "new"]);
});

for (const [mode, nodeClass] of Object.entries(MODES)) {
  Deno.test(`a migration that outlasts the lease takes effect once, ${mode}`, () => {
    const cluster = new MachineCluster(Mail, { nodeClass });
    cluster.command("put", [1, "a"]);
    const data: MigrationStep<"texts"> = ({ texts }) => (spend(4000), texts.set(1, `${texts.get(1)}!`));
    deploy(cluster, machine({ ...MAIL, versions: { 2: { data, calls: {} } }, timeLimitMs: 5000 }), ...NAMES);
    cluster.run(10_000);
    assertEquals(cluster.everywhere("text", 1), "a!");
  });
}

Deno.test("a new version does not take effect if its first migration page would fail, even on a slow host", () => {
  const cluster = new MachineCluster(Mail);
  for (const id of [0, 1]) cluster.command("put", [id, `${id}`]);
  deploy(cluster, mail2(each("texts", (text: string) => (spend(20), text === "1" ? undefined : text))), "A", "B");
  assert(cluster.logged("_machine/texts/#a1 has failed").length > 0);
  assertEquals(versions(cluster), [1, 1, 1]);
});

Deno.test("a full store takes a new version, and a growing migration leaves space for commands", () => {
  const cluster = new MachineCluster(Mail);
  const deployAll = (Machine: MachineCluster["Machine"]) => {
    cluster.Machine = Machine;
    cluster.restart(NAMES);
  };
  cluster.command("put", [1, "a".repeat(2000)]);
  const setQuota = (quota: number) => assertEquals(cluster.write({ value: null, steps: [], quota }).outcome, "chosen");
  setQuota(cluster.nodes[0]!.state.store.bytes);
  deployAll(mail2([]));
  setQuota(20_000);
  const data = each("texts", () => "a".repeat(19_200));
  deployAll(machine({ ...MAIL, versions: { 3: { data, calls: {} } } }));
  assertEquals(versions(cluster), [2, 2, 2]);
  setQuota(21_000);
  cluster.run(7000);
  assertEquals(versions(cluster), [3, 3, 3]);
});

Deno.test("a migration with small pages leaves part of the quota free for other writes", () => {
  const cluster = new MachineCluster(Mail);
  for (let id = 0; id < 20; id++) cluster.command("put", [id, "a"]);
  cluster.write({ value: null, steps: [], quota: 5000 });
  cluster.Machine = mail2(each("texts", () => "a".repeat(300)));
  cluster.restart(NAMES, { sizes: { ...DEFAULT_SIZES, pageWrites: 2 } });
  assertEquals(versions(cluster), [2, 2, 2]);
  assertEquals(cluster.write({ key: "x", value: "1" }).outcome, "chosen");
});
