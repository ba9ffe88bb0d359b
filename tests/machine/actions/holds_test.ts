// What a restore holds, on virtual clusters, with a provider that counts the payments that it gets.
import { restoredWork, type WorkOptions } from "../../../src/backup/restored_work.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { action, collection, eachTimer, machine, type Timers } from "../../../src/machine/machine.ts";
import { assert, assertEquals } from "../../assert.ts";
import { DeployCluster } from "../deploys/deploy_cluster.ts";
import { START_MS } from "../machine_cluster.ts";
import { machineOptions } from "../machines.ts";
import { ClusterPost } from "./cluster_post.ts";

/** Each step waits, and then is a `timer`, or a payment whose result takes the next step. */
type Step = readonly [kind: "timer" | "pay", inMs: number];
type Order = Readonly<{ id: string; steps: readonly Step[] }>;
type Context = Readonly<{ now: number; timers: Timers }>;

function next({ id, steps: [step, ...steps] }: Order, { now, timers }: Context): string | null {
  return step ? timers.schedule(now + step[1], step[0] === "pay" ? "pay" : "next", { id, steps }) : null;
}

const BANK = machineOptions({
  name: "bank",
  collections: { flags: collection<"broken", boolean>() },
  actions: { pay: action<Order>() },
  commands: {
    next({ flags }, order: Order, context) {
      if (flags.get("broken")) throw new Error("broken");
      return next(order, context);
    },
    sweep({ flags }, _: void, context) {
      if (flags.get("broken")) throw new Error("broken");
      next({ id: `sweep at ${context.now}`, steps: [PAY] }, context);
    },
    setBroken: ({ flags }, isBroken: boolean) => flags.set("broken", isBroken),
    cancel: (_, id: string, { timers }) => timers.cancel(id),
  },
});
const Bank = machine(BANK);
const sweeping = (everyMs: number) => machine({ ...BANK, recurring: { sweep: { everyMs } } });

const PAY: Step = ["pay", 0];
const after = (ms: number): Step => ["timer", ms];
const STAGING = { holds: "all", salt: null } as const;

/** A cluster, its worker and its provider. */
class Site extends ClusterPost {
  /** For each payment, the ID of each request that the provider has got. */
  readonly requests = new Map<string, string[]>();

  constructor(Machine: DeployCluster["Machine"] = Bank, seed = 1, startMs = START_MS) {
    super(new DeployCluster(Machine, { seed, wallMs: () => startMs }));
  }

  get now(): number {
    return this.cluster.node("A").replication.time.forQuery;
  }

  get marks(): string[] {
    return Object.keys(this.cluster.backUp()).filter((key) => key.startsWith("_machine/.held/"));
  }

  start(id: string, ...steps: Step[]): string {
    return this.do("next", { id, steps });
  }

  /** Runs the worker for this long, and returns the payments that it has sent. */
  work(ms: number): string[] {
    const sent: string[] = [];
    for (const until = this.now + ms; this.now < until; this.wait(300)) {
      for (const claim of this.claim({ name: "pay", limit: 64 })) {
        const order = claim.argument as Order;
        const payment = `${order.id}/${order.steps.length}`;
        sent.push(payment);
        this.requests.set(payment, [...this.requests.get(payment) ?? [], claim.id]);
        assert(this.finish(claim, { command: ["next", order] }, "pay"));
      }
    }
    return sent;
  }

  restore(backup: Record<string, string>, options: Partial<WorkOptions> = {}): void {
    const items = Object.entries(backup).sort(([a], [b]) => a < b ? -1 : 1).map(([key, value]) => ({ key, value }));
    const source = { count: items.length, items: () => items };
    using work = restoredWork(source, { now: this.now, holds: "due", warn() {}, ...options });
    const rows = [...work.items()];
    assertEquals(rows.length, work.count);
    this.cluster.load(Object.fromEntries(rows.map(({ key, value }) => [key, value])));
  }

  release(): void {
    this.do(".timers.retry", { state: "held" });
    assertEquals([this.marks, this.listed({ state: "held" })], [[], []]);
  }
}

/** Starts chains of timers and payments, and returns all their payments. */
function startOrders(site: Site, random: Random): string[] {
  return Array.from({ length: 12 }, (_, index) => {
    const step = (): Step => [random.pick(["timer", "pay"] as const), random.pick([0, 500, 2000, 5000])];
    const steps = [...Array.from({ length: 1 + random.below(3) }, step), PAY];
    site.start(`order ${index}`, ...steps);
    return steps.flatMap(([kind], at) => kind === "pay" ? [`order ${index}/${steps.length - at - 1}`] : []);
  }).flat().sort();
}

for (const seed of [1, 2, 3, 4]) {
  Deno.test(`rollbacks repeat no payment, and a released one has its former ID, seed ${seed}`, () => {
    const random = new Random(seed);
    const site = new Site(Bank, seed);
    const payments = startOrders(site, random);
    site.work(random.below(2000));
    const backup = site.cluster.backUp();
    assert(site.work(2000 + random.below(4000)).length > 0);
    for (const _ of [1, 2]) {
      site.restore(backup);
      site.work(1000 + random.below(4000));
    }
    // This backup has held actions and timers.
    site.restore(site.cluster.backUp());
    site.work(18_000);
    assertEquals([...site.requests].filter(([, ids]) => ids.length > 1), []);

    site.release();
    site.work(18_000);
    const ids = [...site.requests.values()];
    assert(ids.some(({ length }) => length > 1));
    assertEquals([...site.requests.keys()].sort(), payments);
    assertEquals(ids.filter((ids) => new Set(ids).size > 1), []);
    assertEquals(new Set(ids.flat()).size, payments.length);
    assertEquals(site.listed(), []);
  });
}

Deno.test("work that is due only after a rollback runs, and so do new commands", () => {
  const site = new Site();
  site.start("overdue", after(1000), after(8000), PAY);
  site.start("timer", after(8000), PAY);
  site.start("action", ["pay", 8000]);
  const backup = site.cluster.backUp();
  site.work(2000);
  site.restore(backup);
  site.start("new", after(1), PAY);
  assertEquals(site.work(12_000).sort(), ["action/0", "new/0", "timer/0"]);
  assertEquals([site.states(), site.marks], [["held"], []]);
  assertEquals(site.ask<{ held: number }>(".timers.counts").held, 1);
});

Deno.test("staging sends only its own commands' payments, and shares no derived ID with production", () => {
  const production = new Site();
  production.start("late", after(20_000), after(1000), PAY, PAY);
  production.start("action", ["pay", 20_000]);
  const staging = new Site(Bank, 2);
  staging.restore({ ...production.cluster.backUp(), "_machine/.salt": "production" }, STAGING);
  assert(!("_machine/.salt" in staging.cluster.backUp()));
  staging.start("own", after(1), PAY);
  assertEquals(staging.work(25_000), ["own/0"]);
  staging.release();
  staging.work(2000);
  production.work(25_000);
  const isShared = (payment: string) => staging.requests.get(payment)![0] === production.requests.get(payment)![0];
  assertEquals(["late/1", "late/0", "action/0"].map(isShared), [false, false, true]);
});

Deno.test("a recovered cluster derives the IDs of the original one", () => {
  const original = new Site();
  original.start("rent", after(1000), after(1000), PAY);
  const backup = original.cluster.backUp();
  original.work(4000);
  const recovered = new Site(Bank, 2, START_MS + 60_000);
  recovered.restore(backup, { salt: original.cluster.node("A").state.clusterId });
  // A second recovery keeps the first salt.
  const again = new Site(Bank, 3, START_MS + 120_000);
  again.restore({ ...backup, "_machine/.salt": recovered.cluster.backUp()["_machine/.salt"]! }, { salt: "second" });
  for (const site of [recovered, again]) {
    assertEquals(site.work(2000), []);
    site.release();
    assertEquals(site.work(1000), ["rent/0"]);
    assertEquals(site.requests, original.requests);
  }
});

Deno.test("a rollback holds every run of an overdue recurring command until it is released", () => {
  for (const isBroken of [false, true]) {
    const site = new Site(sweeping(5000));
    site.work(1000);
    site.do("setBroken", isBroken);
    const backup = site.cluster.backUp();
    site.work(6000);
    site.restore(backup);
    site.do("setBroken", false);
    assertEquals(site.work(11_000), []);
    assert(site.listed({ state: "held", kind: "action" }).length > 1);
    site.do(".timers.cancel", { state: "held" });
    site.release();
    assert(site.work(6000).length > 0);
  }
});

Deno.test("on staging, a recurring command stays held until it is released, also with a new period", () => {
  const staging = new Site(sweeping(2000), 2);
  staging.restore(new Site(sweeping(2000)).cluster.backUp(), STAGING);
  assertEquals(staging.work(5000), []);
  staging.do(".timers.cancel", { id: staging.listed({ name: "sweep" })[0]!.id });
  staging.cluster.deploy(sweeping(3000));
  staging.do(".timers.cancel", { state: "held" });
  assertEquals([staging.work(7000), staging.marks.length], [[], 1]);
  staging.do(".timers.cancel", { state: "held" });
  staging.release();
  assert(staging.work(4000).length > 0);
});

Deno.test("a held timer stays held if it fails and is retried, and loses its mark if it is cancelled", () => {
  const site = new Site();
  site.start("retried", after(1000), PAY);
  const [byCommand, byOperator] = ["a", "b"].map((id) => site.start(id, after(60_000), PAY));
  site.do("setBroken", true);
  site.restore(site.cluster.backUp(), { holds: "all" });
  assertEquals(site.do(".timers.cancel", { state: "held" }), { cancelled: 0 });
  assertEquals(site.listed({ state: "held" }).map(({ state }) => state), ["pending", "pending", "failed"]);
  site.do("cancel", byCommand);
  site.do(".timers.cancel", { id: byOperator });
  site.do("setBroken", false);
  site.do(".timers.retry", { state: "failed" });
  assertEquals([site.work(1000), site.states(), site.marks], [[], ["held"], []]);
});

Deno.test("a migration of restored items keeps their timers held, and what it schedules is held too", () => {
  const production = new Site();
  production.start("timer", after(20_000), PAY);
  const rename = eachTimer("next", (order: Order) => ({ ...order, id: "renamed" }));
  const notify = (_: unknown, { now }: Pick<Context, "now">, timers: Timers) =>
    void next({ id: "notice", steps: [PAY] }, { now, timers });
  const staging = new Site(machine({ ...BANK, versions: { 2: { data: [rename, notify], calls: {} } } }), 2);
  staging.restore(production.cluster.backUp(), { ...STAGING, migrates: true });
  assertEquals([staging.work(22_000), staging.marks], [[], []]);
  staging.release();
  assertEquals(staging.work(1000).sort(), ["notice/0", "renamed/0"]);
});

Deno.test("if the copy's time was ahead, all work is held, and a timer's action is due once it is released", () => {
  const old = new Site(Bank, 1, START_MS + 1e10);
  old.start("due", after(100), after(1000), PAY);
  old.start("later", ["pay", 3_600_000]);
  old.wait(2000);
  const site = new Site(Bank, 2);
  site.restore(old.cluster.backUp());
  assertEquals(site.states(), ["held", "held"]);
  site.release();
  assertEquals(site.work(1000), ["due/0"]);
});

Deno.test("equal timers of one time give their actions different IDs", () => {
  const site = new Site();
  site.cluster.do(JSON.stringify(Array(50).fill(["next", { id: "same", steps: [after(500), after(1), PAY] }])));
  site.work(3000);
  assertEquals(new Set(site.requests.get("same/0")).size, 50);
});
