import { collection, each, eachTimer, machine, type StandardSchema, walk } from "../../../src/machine/machine.ts";
import type { CallGuard } from "../../../src/machine/run/call_guard.ts";
import { REFUSALS } from "../../../src/store/refusals.ts";
import { assert, assertEquals } from "../../assert.ts";
import { MODES, NAMES } from "../machine_cluster.ts";
import { assertSeen, observe } from "../operator_view.ts";
import { ALL_WELL, DeployCluster } from "./deploy_cluster.ts";

type Order = Record<string, unknown>;
type Checks = Record<string, (value: unknown) => boolean>;

const isText = (value: unknown) => typeof value === "string";
const isNumber = (value: unknown) => typeof value === "number";
const oneOf = (...values: unknown[]) => (value: unknown) => values.includes(value);
const FIRST: Checks = { email: isText, state: oneOf("open") };
const WITH_TAX: Checks = { ...FIRST, tax: isNumber };

let validations = 0;

function schemaOf(checks: Checks): StandardSchema<Order> {
  const validate = (value: unknown) => {
    validations++;
    const field = Object.keys(checks).find((field) => !checks[field]!((value as Order)[field]));
    return field === undefined ? { value } : { issues: [{ message: "wrong", path: [field] }] };
  };
  return { "~standard": { version: 1, validate } };
}

interface Release {
  readonly checks?: Checks;
  readonly name?: string;
  readonly storedAs?: string;
  readonly unique?: boolean;
  readonly more?: object;
  readonly versions?: Parameters<typeof machine>[0]["versions"];
  readonly buildId?: string;
}

/** Each call answers with the label of the release that has run it. */
function partsOf(label: string, { checks = FIRST, name = "orders", storedAs, unique = false, more }: Release) {
  const orders = collection<number, Order>({ value: schemaOf(checks), ...(storedAs && { storedAs }) })
    .index("byEmail", (order) => [String(order.email)], { unique });
  // deno-lint-ignore no-explicit-any
  type Data = any;
  return {
    name: "shop",
    collections: { [name]: orders, ...more },
    commands: {
      put: (data: Data, [id, order]: [number, Order]) => (data[name].set(id, order), label),
      remove: (data: Data, id: number) => (data[name].delete(id), label),
      note: (data: Data) => data.notes.set("a", 1),
    },
    queries: { count: (data: Data) => [label, data[name].count()] },
  };
}

function release(label: string, options: Release = {}) {
  const { versions = {}, buildId } = options;
  return machine({ ...partsOf(label, options), versions, buildId });
}

class Shop extends DeployCluster {
  static with(Machine: DeployCluster["Machine"], nodeClass = MODES["without a master"], orders = 6): Shop {
    const cluster = new Shop(Machine, { nodeClass });
    cluster.deploy(Machine);
    for (let id = 0; id < orders; id++) cluster.put(id);
    return cluster;
  }

  override deploy(Machine: DeployCluster["Machine"], names: Iterable<string> = NAMES): void {
    // The followers learn the last decision, as they would before a real node has restarted.
    this.run(2000);
    super.deploy(Machine, names);
  }

  put(id: number, fields: Order = {}, first = "A"): unknown {
    return this.do(JSON.stringify(["put", [id, { email: `${id}@x`, state: "open", ...fields }]]), first);
  }

  /** Fails if the deploy would stall at a node. */
  async roll(Machine: DeployCluster["Machine"]): Promise<void> {
    for (const name of NAMES) {
      this.deploy(Machine, name);
      const { ready, text } = await observe(this);
      assertEquals(ready, "ABC", text);
    }
  }
}

Deno.test("a node whose peers have another protocol reports a build that may not fit the data", () => {
  const cases = [
    [release("renamed", { name: "sales" }), "does not declare orders"],
    [release("stricter", { checks: WITH_TAX }), "orders rejects 6 items"],
    [release("fitting"), null],
  ] as const;
  for (const [Machine, reason] of cases) {
    const cluster = Shop.with(release("first"));
    cluster.run(2000);
    for (const name of "BC") cluster.crash(name);
    cluster.Machine = Machine;
    cluster.restart(["A"], { hasHeardOtherProtocol: () => true });
    cluster.run(10_000);
    const { troubles } = cluster.node("A").execution.runtime!.reports.status([]);
    assertEquals(troubles.map(({ code }) => code), reason === null ? [] : ["unfit_file"]);
    if (reason !== null) assert(troubles[0]!.text.includes(reason), troubles[0]!.text);
  }
});

const STOPPED = "BC ready, status fails: unfit_file";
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
      `${STOPPED},other_source`,
      "does not declare orders",
      'storedAs: "orders"',
    );
    assert((await observe(cluster)).shown.includes('storedAs: \\"orders\\"; otherwise'));
    assertEquals(cluster.ask('["count"]'), ["first", 6]);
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
  await assertSeen(cluster, ALL_WELL);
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
  await assertSeen(cluster, ALL_WELL);
  // An old node can still add one.
  assertEquals(cluster.put(8, { email: "2@x" }, "B"), "first");
  await assertSeen(cluster, `${ALL_WELL}other_schema`);
  cluster.do('["remove",8]');
  await cluster.roll(Unique);
  assertEquals(cluster.put(8, { email: "2@x" }), "machine");
});

Deno.test("a new value of an enumeration makes no old node unready, and does not block the rollback", async () => {
  const First = release("first");
  const Next = release("next", { checks: { ...FIRST, state: oneOf("open", "paid") } });
  const cluster = Shop.with(First);
  cluster.deploy(Next, "A");
  assertEquals(cluster.put(0, { state: "paid" }), "next");
  await assertSeen(cluster, `${ALL_WELL}other_schema`);
  await cluster.roll(Next);
  await cluster.roll(First);
  await assertSeen(cluster, "ABC ready, status fails: misfit_items", "state is invalid");
  assertEquals((await observe(cluster)).healthy, "ABC");

  await cluster.roll(release("hotfix"));
  // The old misfit does not let a further mistake through.
  cluster.deploy(release("hurried", { checks: WITH_TAX }), "A");
  await assertSeen(cluster, `${STOPPED},misfit_items`);
});

Deno.test("only the proposer checks a written item, unless a member has another build", () => {
  const cluster = Shop.with(release("first", { buildId: "1" }));
  const validationsOfPut = (): number => {
    cluster.run(3000);
    validations = 0;
    cluster.put(7);
    cluster.run(3000);
    return validations;
  };
  assertEquals(validationsOfPut(), 1);
  const Next = release("next", { buildId: "2" });
  cluster.deploy(Next, "C");
  assertEquals(validationsOfPut(), 1 + NAMES.length);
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

Deno.test("without a buildId, old nodes report the items of a release that has changed only a package", async () => {
  const cluster = Shop.with(release("first"));
  cluster.hasOneId = true;
  cluster.deploy(release("next", { checks: { ...FIRST, state: oneOf("open", "paid") } }), "A");
  assertEquals(cluster.put(0, { state: "paid" }), "next");
  await assertSeen(cluster, `${ALL_WELL}other_schema`);
});

Deno.test("a node rechecks its items if a peer with the same buildId finds more schema violations", async () => {
  const First = release("first", { buildId: "1" });
  const cluster = Shop.with(First);
  cluster.hasOneId = true;
  cluster.deploy(release("next", { buildId: "1", checks: { ...FIRST, state: oneOf("open", "paid") } }), "A");
  assertEquals(cluster.put(0, { state: "paid" }), "next");
  await assertSeen(cluster, ALL_WELL);
  cluster.deploy(First, "A");
  await assertSeen(cluster, "ABC ready, status fails: misfit_items");
  assertEquals(cluster.nodes.map(({ state }) => state.indexes!.checks[0]!.failedItems), [1, 1, 1]);
});

Deno.test("a new collection deploys and rolls back, and its items are then reported", async () => {
  const First = release("first");
  const Next = release("next", { more: { notes: collection() } });
  const cluster = Shop.with(First);
  cluster.deploy(Next, "A");
  cluster.do('["note"]');
  await assertSeen(cluster, ALL_WELL);
  await cluster.roll(Next);
  await cluster.roll(release("reverted"));
  await assertSeen(cluster, `${ALL_WELL}undeclared_collection`, "does not declare notes");
  // These items are no reason to take a later collection for a rename.
  await cluster.roll(release("later", { more: { tags: collection() } }));
});

Deno.test("if all nodes get a build whose schema rejects stored items, they serve and report it", async () => {
  const cluster = Shop.with(release("first"));
  cluster.Machine = release("hurried", { checks: WITH_TAX });
  cluster.restart(NAMES);
  await assertSeen(cluster, "ABC ready, status fails: misfit_items");
  assertEquals(cluster.ask('["count"]'), ["hurried", 6]);
});

Deno.test("nodes whose schema rejects stored items serve only while no node with the old build runs", async () => {
  const First = release("first");
  const cluster = Shop.with(First);
  cluster.deploy(release("hurried", { checks: WITH_TAX }), "AB");
  cluster.crash("C");
  cluster.run(20_000);
  assertEquals(cluster.ask('["count"]'), ["hurried", 6]);
  cluster.deploy(First, "C");
  await assertSeen(cluster, "C ready, status fails: unfit_file");
});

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
  Deno.test(`items are checked against a new schema after a walk ${options ? "with" : "without"} uses`, async () => {
    const data = walk<Order, number>("orders", ({ orders }, [id, order]) => {
      if (id !== 5) orders!.set(id, addTax(order));
    }, options);
    const cluster = Shop.with(release("first"));
    await cluster.roll(release("next", { checks: WITH_TAX, versions: { 2: { data, calls: {} } } }));
    await assertSeen(cluster, "ABC ready, status fails: misfit_items", "an item (_machine/orders/#a5");
  });
}

Deno.test("the schema check pauses after 100 invalid items, and resumes once they are deleted", async () => {
  const bulk = (label: string, checks: Checks) => {
    const { commands, ...parts } = partsOf(label, { checks });
    const range = (from: number, to: number) => Array.from({ length: to - from }, (_, step) => from + step);
    return machine({
      ...parts,
      commands: {
        fill: (data) => range(0, 400).forEach((id) => commands.put(data, [id, { email: "a", state: "open" }])),
        clear: (data) => range(0, 399).forEach((id) => commands.remove(data, id)),
      },
    });
  };
  const cluster = Shop.with(bulk("first", FIRST), undefined, 0);
  cluster.do('["fill"]');
  cluster.run(1000);
  validations = 0;
  cluster.deploy(bulk("hurried", WITH_TAX), "A");
  await assertSeen(cluster, STOPPED, "100 or more items");
  assert(validations < 150, `${validations} items were checked`);
  cluster.do('["clear"]');
  await assertSeen(cluster, STOPPED, "an item (_machine/orders/#c399");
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

Deno.test("a build that violates the schema is stopped even if a peer has been down since an earlier deploy", () => {
  const cluster = Shop.with(release("next", { checks: { ...FIRST, state: isText } }));
  cluster.put(0, { state: "paid" });
  cluster.run(2000);
  cluster.crash("C");
  cluster.Machine = release("first");
  cluster.restart(["A", "B"]);
  cluster.run(620_000);
  cluster.deploy(release("hurried", { checks: WITH_TAX }), "A");
  assertEquals(cluster.ask('["count"]'), ["first", 6]);
});

Deno.test("a step that converts only timers does not delay the check of the items", async () => {
  const cluster = Shop.with(release("first"));
  const versions = { 2: { data: eachTimer("remove", (id) => id), calls: {} } };
  cluster.deploy(release("hurried", { checks: WITH_TAX, versions }), "A");
  await assertSeen(cluster, STOPPED, "tax is missing");
});

Deno.test("embedded nodes without a buildId migrate the restored data of an older version", async () => {
  const cluster = new Shop(release("next", { versions: { 2: { data: each("orders", addTax), calls: {} } } }));
  cluster.isEmbedded = true;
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

Deno.test("a node waits for a peer's list of collections before it decides whether one was renamed", async () => {
  const cluster = Shop.with(release("next", { more: { notes: collection() } }));
  cluster.do('["note"]');
  await cluster.roll(release("reverted"));
  cluster.isLost = (from, _, message) => from === "A" && message.type === "hello";
  cluster.Machine = release("later", { more: { tags: collection() } });
  cluster.reboot(["A"]);
  cluster.run(4500);
  assertEquals(cluster.node("A").execution.health.status(null).troubles.map(({ code }) => code), ["checking_items"]);
  cluster.isLost = () => false;
  cluster.run(20_000);
  assertEquals([(await observe(cluster)).ready, cluster.logged("runs no calls")], ["ABC", []]);
});

Deno.test("a missing buildId on embedded nodes blocks a new version, but not other deploys", async () => {
  const versions = { 2: { data: each("orders", addTax), calls: {} } };
  const cluster = Shop.with(release("first"));
  cluster.isEmbedded = true;
  await cluster.roll(release("fix"));
  cluster.deploy(release("next", { versions }), "AB");
  await assertSeen(cluster, "C ready, status fails: migration_mistake,missing_build_id", "buildId");
  assertEquals([cluster.data.version, cluster.put(9)], [1, "fix"]);
  cluster.deploy(release("next", { versions, buildId: "1" }));
  await cluster.roll(release("later", { versions }));
  assertEquals(cluster.data.version, 2);
});
