import { Call } from "../../../src/machine/run/call.ts";
import { collection, each, eachTimer, machine, walk } from "../../../src/machine/machine.ts";
import { MAX_MISFITS, MisfitCounts } from "../../../src/machine/indexes/misfit_counts.ts";
import type { CallGuard } from "../../../src/machine/run/call_guard.ts";
import { REFUSALS } from "../../../src/store/refusals.ts";
import { assert, assertEquals, assertThrows } from "../../assert.ts";
import { MODES, NAMES } from "../machine_cluster.ts";
import { assertSeen, observe } from "../operator_view.ts";
import { schema } from "../schemas.ts";
import { ALL_WELL } from "./deploy_cluster.ts";
import {
  type Checks,
  counts,
  FIRST,
  isNumber,
  isText,
  optional,
  type Order,
  partsOf,
  release,
  schemaOf,
  Shop,
  WITH_TAX,
} from "./shop_releases.ts";

Deno.test("a node whose peers have another protocol stops the upgrade if it seems to rename a collection", () => {
  const cases = [
    [release("renamed", { name: "sales" }), "does not declare orders"],
    [release("stricter", { checks: WITH_TAX }), null],
  ] as const;
  for (const [Machine, reason] of cases) {
    const cluster = Shop.with(release("first"));
    cluster.isLost = (_from, _to, message) => JSON.stringify(message).includes(".takeOver");
    cluster.forgetBuild();
    for (const name of "BC") cluster.crash(name);
    cluster.Machine = Machine;
    cluster.restart(["A"], { hasHeardOtherProtocol: () => true });
    cluster.run(10_000);
    const { troubles } = cluster.node("A").execution.runtime!.reports.status([]);
    assertEquals(troubles.map(({ code }) => code), [reason === null ? "misfit_items" : "unfit_file"]);
    if (reason !== null) assert(troubles[0]!.text.includes(reason), troubles[0]!.text);
  }
});

const WAITING = `${ALL_WELL}other_file`;
const STOPPED = "BC ready, status fails: unfit_file";
const WITH_NOTE = { ...FIRST, note: optional(isText) };
const addTax = (order: Order) => ({ ...order, tax: 0 });

for (const [mode, nodeClass] of Object.entries(MODES)) {
  Deno.test(`a new required field stops the deploy at its first node, which runs no call, ${mode}`, async () => {
    const First = release("first");
    const cluster = Shop.with(First, nodeClass as never);
    cluster.deploy(release("hurried", { checks: WITH_TAX }), "A");
    await assertSeen(cluster, STOPPED, "orders rejects 6 items (_machine/orders/#a0: tax is missing)");
    assertEquals(cluster.logged("tax is missing").length, 1);
    assertEquals([cluster.put(9), cluster.ask('["count"]')], ["first", ["first", 7]]);
    cluster.deploy(First, "A");
    await assertSeen(cluster, ALL_WELL);
  });

  Deno.test(`a renamed collection stops the deploy, and deploys and rolls back with storedAs, ${mode}`, async () => {
    const First = release("first");
    const cluster = Shop.with(First, nodeClass as never);
    cluster.deploy(release("hurried", { name: "sales" }), "A");
    await assertSeen(
      cluster,
      STOPPED,
      "does not declare orders",
      'storedAs: "orders"',
    );
    assert((await observe(cluster)).shown.includes('storedAs: \\"orders\\"; otherwise'));
    assertEquals(cluster.ask('["count"]'), ["first", 6]);
    assertThrows(() => cluster.node("A").state.query(new Call("query", '["count"]')), Error, "records another build");
    await cluster.roll(release("right", { name: "sales", storedAs: "orders" }));
    assertEquals([cluster.put(9), cluster.ask('["count"]')], ["right", ["right", 7]]);
    await cluster.roll(First);
    assertEquals(cluster.ask('["count"]'), ["first", 7]);
  });
}

Deno.test("a new node runs no call while it checks the items, even before the first heartbeat of a peer", () => {
  const cluster = Shop.with(release("first"));
  cluster.Machine = release("hurried", { checks: WITH_TAX });
  cluster.reboot(["A"]);
  for (let id = 10; id < 20; id++) assert(["first", "unavailable"].includes(cluster.put(id, { tax: 1 }) as string));
  assertEquals(cluster.put(20), "first");
});

Deno.test("a node whose schema rejects stored items becomes ready once they are corrected", async () => {
  const cluster = Shop.with(release("first"), undefined, 2);
  cluster.deploy(release("next", { checks: WITH_TAX }), "A");
  cluster.put(0, { tax: 1 });
  await assertSeen(cluster, STOPPED, "rejects an item");
  cluster.do('["remove",1]');
  await assertSeen(cluster, WAITING);
});

Deno.test("a new node checks the items that were written while it was down", async () => {
  const cluster = Shop.with(release("first"), undefined, 0);
  cluster.put(0, { tax: 1 });
  cluster.crash("A");
  cluster.put(1, {}, "B");
  cluster.deploy(release("hurried", { checks: WITH_TAX }), "A");
  await assertSeen(cluster, STOPPED);
});

Deno.test("a unique index over duplicates stops the deploy until they are gone", async () => {
  const cluster = Shop.with(release("first"));
  cluster.put(7, { email: "1@x" });
  const Unique = release("unique", { unique: true });
  cluster.deploy(Unique, "A");
  await assertSeen(cluster, STOPPED, "duplicates for one key (_machine/orders/#a1 and _machine/orders/#a7)");
  cluster.put(7);
  await assertSeen(cluster, WAITING);
  // An old node can still add one.
  assertEquals(cluster.put(8, { email: "2@x" }, "B"), "first");
  await assertSeen(cluster, STOPPED);
  cluster.do('["remove",8]');
  await cluster.roll(Unique);
  assertEquals(cluster.put(8, { email: "2@x" }), "machine");
});

Deno.test("only the proposer and the members with another build check a written item", () => {
  const cluster = Shop.with(release("first"));
  const validationsOfPut = (): number => {
    cluster.run(3000);
    counts.validations = 0;
    cluster.put(7);
    cluster.run(3000);
    return counts.validations;
  };
  assertEquals(validationsOfPut(), 1);
  const Next = release("next");
  cluster.deploy(Next, "C");
  assertEquals(validationsOfPut(), 2);
  cluster.deploy(Next, "AB");
  assertEquals(validationsOfPut(), 1);
});

Deno.test("nodes report a restored item that violates the schema, until a command corrects it", async () => {
  const cluster = Shop.with(release("first", { buildId: "1" }));
  cluster.run(3000);
  cluster.load({ ...cluster.backUp(), "_machine/orders/#a0": "{}" });
  await assertSeen(cluster, "ABC ready, status fails: misfit_items");
  cluster.put(0);
  await assertSeen(cluster, ALL_WELL);
});

const HURRIED = {
  "a new required field": [{ checks: WITH_TAX }, "tax is missing"],
  "a renamed optional field": [{ checks: { ...FIRST, remark: optional(isText) } }, "note is not in the schema"],
  "a renamed collection": [{ checks: WITH_NOTE, name: "sales" }, "does not declare orders"],
  "a removed collection": [{ checks: WITH_NOTE, more: {} }, "does not declare notes"],
} as const;

for (const [change, [options, reason]] of Object.entries(HURRIED)) {
  Deno.test(`a build with ${change} runs no call even if all nodes get it, and the old one then serves again`, async () => {
    const more = { notes: collection() };
    const First = release("first", { checks: WITH_NOTE, more });
    const cluster = Shop.with(First);
    cluster.put(5, { note: "fragile" });
    cluster.do('["note"]');
    cluster.run(2000);
    cluster.Machine = release("hurried", { more, ...options });
    cluster.restart(NAMES);
    await assertSeen(cluster, " ready, status fails: unfit_file", reason);
    assertEquals([cluster.put(9, { tax: 1 }), cluster.ask('["count"]')], ["unavailable", "unavailable"]);
    cluster.deploy(First, "C");
    assertEquals(cluster.ask('["count"]'), ["first", 6]);
  });
}

Deno.test("a build that stores fields beyond its schema can be replaced by a hotfix, and can remove them", async () => {
  const cluster = Shop.with(release("first"));
  cluster.put(0, { extra: 1 });
  await cluster.roll(release("hotfix"));
  assertEquals([cluster.put(0), cluster.ask('["get",0]')], ["hotfix", { email: "0@x", state: "open" }]);
});

Deno.test("many unknown fields block no hotfix, and hide no item that a new schema rejects", async () => {
  const cluster = Shop.with(release("first"));
  for (const id of [0, 1, 2, 3]) {
    cluster.put(id, Object.fromEntries(Array.from({ length: 30 }, (_, number) => [`extra${id}_${number}`, 1])));
  }
  cluster.put(4, { note: 7 });
  await cluster.roll(release("hotfix"));
  cluster.deploy(release("hurried", { checks: WITH_NOTE }), "A");
  await assertSeen(cluster, STOPPED, "note is invalid");
});

Deno.test("a renamed optional field stops the deploy with a library that passes unknown fields on", async () => {
  const passing = (label: string, checks: Checks) => {
    const value = { ...schema<Order>((value) => ({ value })), onDeepUndeclaredKey: () => schemaOf(checks) };
    return machine({ ...partsOf(label, {}), collections: { orders: collection({ value }) } });
  };
  const cluster = Shop.with(passing("first", WITH_NOTE));
  cluster.put(0, { note: "fragile" });
  cluster.deploy(passing("hurried", { ...FIRST, remark: optional(isText) }), "A");
  await assertSeen(cluster, STOPPED, "note is not in the schema");
});

Deno.test("an unknown field may have the name of a method that all objects inherit", () => {
  assertEquals(Shop.with(release("first")).put(0, { constructor: "Lotus" }), "first");
});

Deno.test("a queue whose items all have an unknown field needs no further check while it drains", () => {
  const found = new MisfitCounts();
  const keys = Array.from({ length: 3 * MAX_MISFITS }, (_, id) => String(id));
  for (const key of keys) found.set(key, [{ kind: "unknown old", text: "", isUnknownField: true }]);
  assertEquals(keys.findIndex((key) => found.set(key)), keys.length - 1);
});

Deno.test("data without a record keeps its misfits and unknown fields, which hide no new ones", async () => {
  const cluster = Shop.with(release("first", { checks: WITH_NOTE }));
  const odd = { email: 7, state: "open" };
  const rows = Array.from({ length: 150 }, (_, id) => [`_machine/orders/#c${100 + id}`, JSON.stringify(odd)]);
  cluster.putRows({ ...Object.fromEntries(rows), "_machine/orders/#a1": '{"email":"a","state":"open","old":1}' });
  cluster.put(5, { note: "fragile" });
  cluster.forgetBuild();
  cluster.restart(NAMES);
  await assertSeen(cluster, "ABC ready, status fails: misfit_items", "rejects 150 items");
  assertEquals(cluster.ask('["get",100]'), odd);
  await cluster.roll(release("hotfix", { checks: WITH_NOTE }));
  assertEquals([cluster.put(9), cluster.ask('["get",100]')], ["hotfix", odd]);
  cluster.deploy(release("hurried", { checks: { ...WITH_NOTE, note: optional(isNumber) } }), "A");
  await assertSeen(cluster, `${STOPPED},misfit_items`, "note is invalid");
});

Deno.test("a version whose conversion leaves misfits does not take effect on data without a record", async () => {
  const cluster = Shop.with(release("first"));
  cluster.isLost = (_from, _to, message) => JSON.stringify(message).includes(".takeOver");
  cluster.forgetBuild();
  const data = each("orders", (order: Order, id) => id === 5 ? order : addTax(order));
  cluster.Machine = release("next", { checks: WITH_TAX, versions: { 2: { data, calls: {} } } });
  cluster.restart(NAMES);
  await assertSeen(cluster, " ready, status fails: unfit_file", "#a5: tax is missing");
});

Deno.test("a misfit that was corrected no longer excuses one of its kind", async () => {
  const cluster = Shop.with(release("first"));
  cluster.putRows({ "_machine/orders/#a0": '{"email":"0@x","state":"lost"}' });
  cluster.run(2000);
  cluster.restart(NAMES);
  await cluster.roll(release("hotfix"));
  cluster.do('["remove",0]');
  for (const id of [2, 3, 4, 5]) cluster.do(`["remove",${id}]`);
  cluster.deploy(release("hurried", { checks: { ...FIRST, state: (state) => state === "new" } }), "A");
  await assertSeen(cluster, STOPPED, "state is invalid");
});

for (const [mode, nodeClass] of Object.entries(MODES)) {
  Deno.test(`a build does not take over just after the old one has written a misfit, ${mode}`, () => {
    for (let delayMs = 0; delayMs < 40; delayMs += 2) {
      const cluster = Shop.with(release("first"), nodeClass as never, 0);
      cluster.deploy(release("next", { checks: WITH_TAX }), "A");
      cluster.reboot(["B"]);
      cluster.run(delayMs);
      const call = cluster.submit({ value: '["put",[1,{"email":"a","state":"open"}]]' }, 2);
      cluster.run(8000);
      const isTaken = cluster.node("A").state.dataVersion!.blocker === null;
      assertEquals(isTaken, call.outcome?.outcome !== "chosen", `after ${delayMs} ms`);
    }
  });
}

Deno.test("the first upgraded node validates the output of each() before the new version takes effect", async () => {
  const withStep = (label: string, convert: (order: Order) => Order) =>
    release(label, { checks: WITH_TAX, versions: { 2: { data: each("orders", convert), calls: {} } } });
  const cluster = Shop.with(release("first"));
  cluster.deploy(withStep("wrong", (order) => ({ ...order, taxes: 0 })), "AB");
  await assertSeen(
    cluster,
    "C ready, status fails: unfit_file",
    "tax is missing",
    "correct the data step of version 2",
  );
  assertEquals(cluster.data.version, 1);
  const Right = withStep("right", addTax);
  cluster.deploy(Right, "AB");
  await cluster.roll(Right);
  await assertSeen(cluster, ALL_WELL);
  assertEquals(cluster.stored("orders").map((order) => (order as Order).tax), Array(6).fill(0));
});

for (const options of [undefined, { uses: [] }]) {
  Deno.test(`items are checked against a new schema during a walk ${options ? "with" : "without"} uses`, async () => {
    const data = walk<Order, number>("orders", ({ orders }, [id, order]) => {
      if (id !== 5) orders!.set(id, addTax(order));
    }, options);
    const cluster = Shop.with(release("first"));
    await cluster.roll(release("next", { checks: WITH_TAX, versions: { 2: { data, calls: {} } } }));
    await assertSeen(cluster, "ABC ready, status fails: migration_halted", "_machine/orders/#a5", "tax is missing");
  });
}

Deno.test("the schema check counts up to 1,000 invalid items, and finds the others once those are deleted", async () => {
  const bulk = (label: string, checks: Checks) => {
    const { commands, ...parts } = partsOf(label, { checks });
    const range = (from: number, to: number) => Array.from({ length: to - from }, (_, step) => from + step);
    return machine({
      ...parts,
      commands: {
        fill: (data) => range(0, 1200).forEach((id) => commands.put(data, [id, { email: "a", state: "open" }])),
        clear: (data) => range(0, 1199).forEach((id) => commands.remove(data, id)),
      },
    });
  };
  const cluster = Shop.with(bulk("first", FIRST), undefined, 0);
  cluster.do('["fill"]');
  cluster.run(1000);
  cluster.deploy(bulk("hurried", WITH_TAX), "A");
  await assertSeen(cluster, STOPPED, "1000 or more items");
  cluster.do('["clear"]');
  cluster.run(1000);
  await assertSeen(cluster, STOPPED, "an item (_machine/orders/#d1199");
});

Deno.test("the schema check records each item only after a crash, and halts at one that ends the process", async () => {
  const announced = new Set<string>();
  const guardWith = (hasSuspects: boolean, fatal?: string): CallGuard => ({
    hasSuspects,
    announce: (_, calls) => calls.filter((call) => call.includes("schema")).forEach((call) => announced.add(call)),
    starts() {},
    isOnTrial: false,
    refusalOf: (_, call) => call === fatal ? REFUSALS.fatal() : null,
    isSuspended: () => false,
    findings: [],
  });
  const cluster = Shop.with(release("first"));
  cluster.run(2000);
  cluster.restart(["A"], { callGuard: guardWith(false) });
  assertEquals(announced.size, 1);
  cluster.restart(["A"], { callGuard: guardWith(true) });
  assertEquals(announced.size, 1 + 6);
  cluster.Machine = release("next");
  cluster.restart(["A"], { callGuard: guardWith(true, [...announced][3]) });
  await assertSeen(cluster, STOPPED, "_machine/orders/#a2: the function has ended the process");
});

Deno.test("a build that has skipped a version reports the missing migration", async () => {
  const cluster = Shop.with(release("first"));
  cluster.deploy(release("third", { versions: { 3: { calls: {} } } }), "A");
  await assertSeen(cluster, "BC ready, status fails: migration_mistake", "put version 2 into versions");
});

Deno.test("a build that renames a collection stays blocked after a partition or an old node's outage", async () => {
  const First = release("first");
  const Hurried = release("hurried", { name: "sales" });
  const cluster = Shop.with(First);
  cluster.deploy(Hurried, "A");
  cluster.isLost = (from, to) => from === "A" || to === "A";
  cluster.run(40_000);
  cluster.isLost = () => false;
  for (let tries = 0; tries < 5; tries++, cluster.run(1000)) {
    assert(!String(cluster.ask('["count"]')).includes("hurried"));
  }
  cluster.deploy(Hurried, "B");
  cluster.crash("C");
  cluster.run(20_000);
  cluster.deploy(First, "C");
  assertEquals((await observe(cluster)).ready, "C");
});

Deno.test("a step that converts only timers does not delay the check of the items", async () => {
  const cluster = Shop.with(release("first"));
  const versions = { 2: { data: eachTimer("remove", (id) => id), calls: {} } };
  cluster.deploy(release("hurried", { checks: WITH_TAX, versions }), "A");
  await assertSeen(cluster, STOPPED, "tax is missing");
});

Deno.test("nodes migrate the restored data of an older version", async () => {
  const cluster = new Shop(release("next", { versions: { 2: { data: each("orders", addTax), calls: {} } } }));
  cluster.deploy(cluster.Machine);
  for (let id = 0; id < 12; id++) cluster.put(id);
  cluster.putRows({ "_machine/orders/#b11": "{}", "_machine/": '{"name":"shop","version":1}' });
  // The last item halts the migration, so the nodes restart with steps pending.
  await cluster.roll(cluster.Machine);
  assertEquals([cluster.data.version, cluster.data.layout.steps.length], [2, 1]);
  cluster.do('["remove",11]');
  cluster.run(10_000);
  await assertSeen(cluster, ALL_WELL);
  assertEquals(cluster.stored("orders").map((order) => (order as Order).tax), Array(11).fill(0));
});

Deno.test("a command that writes an item violating the schema fails as a bug, which its node logs", () => {
  const cluster = Shop.with(release("first"));
  assertEquals(cluster.put(0, { state: "lost" }), "machine_failed");
  assertEquals(cluster.logged("state is invalid").filter((line) => /mistake.*put: /.test(line)).length, 1);
});
