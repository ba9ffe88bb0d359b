// Live queries at the nodes, on virtual time.
import { collection, machine, type Range } from "../../src/machine/machine.ts";
import { Random } from "../../src/machine/define/random.ts";
import { MAX_LIVE_WEIGHT } from "../../src/machine/run/queries/live_queries.ts";
import { Workspace } from "../../src/machine/run/workspace.ts";
import { assert, assertEquals, assertThrows } from "../assert.ts";
import { sampledTest } from "../permissions.ts";
import { MachineCluster, MODES, NAMES, START_MS } from "./machine_cluster.ts";
import { Cents, Euros } from "./shops.ts";
import { watch } from "./watch.ts";
import { machineOptions } from "./machines.ts";
import { queryState } from "../support/queries.ts";

type Id = [row: string, seat: number];
let runs = 0;
let requests = 0;

const HALL = machineOptions({
  name: "hall",
  collections: {
    seats: collection<Id, number>().index("byPrice", (price) => [price]),
    votes: collection<string, number>(),
  },
  commands: {
    put: ({ seats }, [id, price]: [Id, number | null]) =>
      void (price === null ? seats.delete(id) : seats.set(id, price)),
    vote: ({ votes }) => votes.set("all", (votes.get("all") ?? 0) + 1),
  },
  queries: {
    get: ({ seats }, id: Id) => seats.get(id),
    scan: ({ seats }, range: Range<Id>) => (runs++, seats.scan(range)),
    priced: ({ seats }, price: number) => seats.byPrice.scan({ prefix: [price], limit: 2 }),
    // What it reads depends on what it has read.
    follow: ({ seats }, id: Id) => seats.get(["a", seats.get(id) ?? 0]),
    votes: ({ votes }) => votes.get("all") ?? 0,
    time: (_, __, { now }) => now,
    large: (_, length: number) => "x".repeat(length),
  },
});
const Hall = machine(HALL);

function storm(seed: number): void {
  const random = new Random(seed);
  const cluster = new MachineCluster(Hall, { seed, nodeClass: Object.values(MODES)[seed % 2]! });
  const id = (): Id => [random.pick(["a", "ab", "\u{1F3AB}"]), random.below(4)];
  const range = () => {
    const prefix = random.chance(0.35) ? [id()[0]] : undefined;
    const bound = (): Id => [prefix?.[0] ?? id()[0], id()[1]];
    const all = { from: bound(), after: bound(), before: bound(), limit: random.below(3), reverse: true };
    return { ...(prefix && { prefix }), ...Object.fromEntries(Object.entries(all).filter(() => random.chance(0.35))) };
  };
  const votes = watch(cluster, "votes");
  const calls = [["get", id()], ["follow", id()], ["priced", 1], ...Array.from({ length: 8 }, () => ["scan", range()])];
  const watches = [votes, ...calls.map((call) => watch(cluster, ...call))];
  for (let round = 0; round < 12; round++) {
    const fault = random.below(6);
    if (fault === 0) cluster.isolate(random.pick(NAMES));
    if (fault === 1) cluster.restart([random.pick(NAMES)]);
    for (let count = random.below(3); count >= 0; count--) {
      cluster.command("put", [id(), random.chance(0.3) ? null : random.below(4)]);
      cluster.command("vote");
    }
    cluster.run(1200);
    const [newest] = cluster.nodes.toSorted((a, b) => b.instanceNumber - a.instanceNumber);
    for (const { key, values } of watches) {
      assertEquals(
        values().at(-1),
        JSON.parse(queryState(newest!.state, key) ?? "null"),
        `seed ${seed}: ${key} is stale`,
      );
    }
    cluster.heal();
  }
  assertEquals(votes.values(), [...new Set(votes.values())].sort((a, b) => a - b), `seed ${seed}: went back in time`);
}

const SEEDS = [1, 2, 3, 4, 5, 6];

sampledTest("every live query converges to a fresh query's answer, despite partitions and restarts", (scale) => {
  scale(SEEDS.slice(0, 2), SEEDS).forEach(storm);
});

Deno.test("the live query storm detects a node that does not track reads of empty ranges", () => {
  const { scan } = Workspace.prototype;
  Workspace.prototype.scan = function (...args) {
    const items = scan.apply(this, args);
    if (items.length === 0) this.reads?.ranges.pop();
    return items;
  };
  try {
    assertThrows(() => SEEDS.forEach(storm), Error, "is stale");
  } finally {
    Workspace.prototype.scan = scan;
  }
});

Deno.test("equal live queries share one run per node, and only after a change to what they have read", () => {
  const cluster = new MachineCluster(Hall);
  cluster.command("put", [["b", 1], 1]);
  const watches = [1, 2, 3].map(() => watch(cluster, "scan", { prefix: ["b"], limit: 1 }));
  runs = 0;
  for (const id of [["a", 9], ["b", 2], ["c", 0]]) cluster.command("put", [id, 1]);
  cluster.command("vote");
  cluster.run(20_000);
  assertEquals(runs, 0);
  cluster.command("put", [["b", 0], 7]);
  cluster.run(3000);
  assertEquals(runs, NAMES.length);
  for (const { values } of watches) assertEquals(values(), [[[["b", 1], 1]], [[["b", 0], 7]]]);
});

Deno.test("a live query that reads the time advances on an idle cluster, and never goes back", () => {
  const cluster = new MachineCluster(Hall, { wallMs: (name) => START_MS + 700 * NAMES.indexOf(name) });
  const { values } = watch(cluster, "time");
  cluster.run(5000);
  assertEquals(values(), values().toSorted((a, b) => a - b));
  assert(values().at(-1) - values()[0] >= 3500, `${values()}`);
});

Deno.test("the time of a live query does not go back to the last write when a node loses its peers", () => {
  const cluster = new MachineCluster(Hall);
  cluster.command("vote");
  const { values } = watch(cluster, "time");
  cluster.run(15_000);
  cluster.isolate("A");
  cluster.run(15_000);
  assertEquals(values(), values().toSorted((a, b) => a - b));
});

Deno.test("a live query has the answer of the recorded build, through a deploy and its rollback", () => {
  const cluster = new MachineCluster(Hall);
  const { values } = watch(cluster, "votes");
  const Next = machine({ ...HALL, queries: { ...HALL.queries, votes: () => "new" } });
  const steps = [[Next, "C", [0]], [Next, "A", [0, "new"]], [Hall, "A", [0, "new", 0]]] as const;
  for (const [Machine, name, expected] of steps) {
    cluster.Machine = Machine;
    cluster.restart([name]);
    cluster.run(20_000);
    assertEquals(values(), [...expected]);
  }
});

Deno.test("a live query goes on through a migration", () => {
  const cluster = new MachineCluster(Euros);
  cluster.command("fill", 300);
  const { values } = watch(cluster, "cents");
  cluster.Machine = Cents;
  for (const name of NAMES) cluster.restart([name]);
  cluster.command("remove", 5);
  cluster.run(200);
  assertEquals(values(), [30_000, 29_900]);
});

Deno.test("a node refuses live queries beyond its memory, and forgets those whose clients have left", () => {
  const cluster = new MachineCluster(Hall);
  const poll = (length: number) => {
    const key = JSON.stringify(["large", length]);
    const how = { local: true, timeoutMs: 5000, after: { ranAt: [1e9, 0], hash: 0 } } as const;
    const responses = cluster.request("A", { operation: "get", requestId: `+poll${++requests}`, key, ...how });
    cluster.run(50);
    return responses.map(({ result }) => result);
  };
  for (let part = 0; part < 20; part++) assertEquals(poll(MAX_LIVE_WEIGHT / 20 + part), []);
  assertEquals(poll(1), ["refused"]);
  cluster.run(15_000);
  assertEquals(cluster.node("A").execution.watchers.size, 0);
  assertEquals(poll(1), []);
});
