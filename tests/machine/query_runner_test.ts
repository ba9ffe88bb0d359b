import { collection, machine } from "../../src/machine/machine.ts";
import { SLICE_MS } from "../../src/machine/run/scheduler.ts";
import type { NodeOptions } from "../../src/node/ports.ts";
import type { Refusal } from "../../src/store/refusals.ts";
import { assert, assertEquals } from "../assert.ts";
import { VirtualCluster } from "../support/virtual_cluster.ts";
import { afterRun, InterruptingCluster, MachineCluster, MODES, NAMES, spend } from "./machine_cluster.ts";
import { watch } from "./watch.ts";

const LIMIT_MS = 300;

let onRun = (_id: number) => {};
let requests = 0;

const Echo = machine({
  name: "echo",
  timeLimitMs: LIMIT_MS,
  collections: { offsets: collection<"n", number>() },
  commands: { shift: ({ offsets }, by: number) => offsets.set("n", by) },
  queries: {
    echo({ offsets }, [id, ms]: [number, number]) {
      afterRun(() => onRun(id));
      spend(ms);
      if (id < 0) throw new Error("negative");
      return id + (offsets.get("n") ?? 0);
    },
    other: () => 0,
  },
});

const echo = (id: number, ms = 0) => JSON.stringify(["echo", [id, ms]]);
const range = (length: number) => Array.from({ length }, (_, id) => id);

class Guard implements NonNullable<NodeOptions["callGuard"]> {
  readonly findings = [];
  readonly announced: { calls: readonly string[]; limitMs: number }[] = [];
  isOnTrial = false;
  suspect = "";
  fatal = "";

  announce(kind: string, calls: readonly string[], limitMs: number): void {
    if (kind === "query") this.announced.push({ calls, limitMs });
  }

  starts(kind: string, call: string): void {
    assert(kind !== "query" || this.announced.at(-1)!.calls.includes(call), `${call} was not announced`);
    this.isOnTrial ||= call === this.suspect;
  }

  refusalOf(_kind: string, call: string): Refusal | null {
    return call === this.fatal ? { code: "machine_failed", text: "it has crashed a node" } : null;
  }

  isSuspended(): boolean {
    return false;
  }
}

/** `turns` has the IDs of the queries that one node has run in each call of `runWithin`. */
function start(Cluster = MachineCluster, mode: keyof typeof MODES = "without a master") {
  const guard = new Guard();
  const cluster = new Cluster(Echo, { nodeClass: MODES[mode] }, { callGuard: guard });
  const node = cluster.node(cluster.masters[0] ?? "A");
  const turns: number[][] = [];
  const timed = node.options.runWithin!;
  const runWithin: typeof timed = (limitMs, run) => {
    const ids: number[] = [];
    onRun = (id) => void ids.push(id);
    const tookMs = timed(limitMs, run);
    onRun = () => {};
    if (ids.length > 0) turns.push(ids);
    return tookMs;
  };
  Object.assign(node.options, { runWithin });
  return { cluster, node, guard, turns };
}

/** Sends queries as one batch of inputs. The returned list gets their values, or the codes of their refusals. */
function askTogether(cluster: VirtualCluster, keys: readonly string[], local = true): unknown[] {
  const name = cluster.masters[0] ?? "A";
  const ids = keys.map(() => `+q${++requests}`);
  const answers: unknown[] = [];
  cluster.answered = (response) => {
    const position = ids.indexOf(response.requestId);
    if (position < 0) return;
    assert(!(position in answers), "a query was answered twice");
    answers[position] = response.result === "value" ? Number(response.value) : Object(response).code;
  };
  keys.forEach((key, position) => {
    const request = { operation: "get", requestId: ids[position]!, key, local, timeoutMs: 5000 } as const;
    // Only the last one passes through the effect loop, which then ends the batch.
    if (position < keys.length - 1) cluster.node(name).step({ kind: "request", from: "client", request });
    else cluster.request(name, request);
  });
  return answers;
}

function answersTo(cluster: VirtualCluster, keys: readonly string[], local = true): unknown[] {
  const answers = askTogether(cluster, keys, local);
  cluster.run(2000);
  return answers;
}

for (const mode of ["without a master", "with a master"] as const) {
  for (const [kind, local] of Object.entries({ linearizable: false, local: true })) {
    Deno.test(`${kind} queries that arrive together share one timeout and one crash marker, ${mode}`, () => {
      const { cluster, guard, turns } = start(MachineCluster, mode);
      assertEquals(answersTo(cluster, [echo(0), echo(1), echo(0), echo(2)], local), [0, 1, 0, 2]);
      assertEquals(turns, [[0, 1, 2]]);
      assertEquals(guard.announced, [{ calls: [echo(0), echo(1), echo(2)], limitMs: LIMIT_MS + SLICE_MS }]);
    });
  }
}

Deno.test("live queries that are due together run in one batch, and each tracks its own reads", () => {
  const { cluster, guard, turns } = start();
  const watchers = range(3).map((id) => watch(cluster, "echo", [id, 0]));
  for (const by of [10, 20]) {
    turns.length = guard.announced.length = 0;
    cluster.command("shift", by);
    cluster.run(300);
    assertEquals(turns.map((ids) => ids.toSorted()), [[0, 1, 2]]);
    assertEquals(guard.announced.length, NAMES.length);
  }
  watchers.forEach(({ values }, id) => assertEquals(values(), [id, id + 10, id + 20]));
});

Deno.test("more than 64 quick queries run in several batches, without a pause", () => {
  const { cluster, guard, turns } = start();
  assertEquals(askTogether(cluster, range(130).map((id) => echo(id))), range(130));
  assertEquals(turns.map(({ length }) => length), [64, 64, 2]);
  assertEquals(guard.announced.map(({ calls }) => calls.length), [64, 64, 2]);
});

Deno.test("an endless query in a batch is the only one refused, and does not run again", () => {
  const { cluster, turns } = start(InterruptingCluster);
  const keys = [echo(0), echo(1, 1e9), echo(2)];
  assertEquals(answersTo(cluster, keys), [0, "overlong", 2]);
  assertEquals(turns.splice(0), [[0, 1], [2]]);
  assertEquals(answersTo(cluster, keys), [0, "overlong", 2]);
  assertEquals(turns, [[0], [2]]);
});

Deno.test("a query that starts at the end of a time slice gets its whole time limit", () => {
  const { cluster, turns } = start();
  assertEquals(answersTo(cluster, [echo(0, SLICE_MS - 1), echo(1, LIMIT_MS), echo(2, LIMIT_MS)]), [0, 1, 2]);
  assertEquals(turns, [[0, 1], [2]]);
});

Deno.test("no query starts once the time slice is used up, and the rest run after the node yields", () => {
  const { cluster, turns } = start();
  const answers = askTogether(cluster, range(10).map((id) => echo(id, SLICE_MS / 4)));
  assertEquals(turns, [[0, 1, 2, 3]]);
  cluster.run(1000);
  assertEquals(turns, [[0, 1, 2, 3], [4, 5, 6, 7], [8, 9]]);
  assertEquals(answers, range(10));
});

Deno.test("a second batch of queries gets only the rest of the time slice", () => {
  const { cluster, turns } = start();
  askTogether(cluster, range(100).map((id) => echo(id, SLICE_MS / 80)));
  assertEquals(turns.map(({ length }) => length), [64, 16]);
});

Deno.test("a query that has crashed a node is refused, and the rest of its batch runs", () => {
  const { cluster, guard, turns } = start();
  guard.fatal = echo(1);
  assertEquals(answersTo(cluster, [echo(0), echo(1), echo(2)]), [0, "machine_failed", 2]);
  assertEquals(turns, [[0], [2]]);
});

Deno.test("no query starts while one that is suspected of a crash is being retried", () => {
  const { cluster, guard, turns } = start();
  guard.suspect = echo(1);
  const answers = askTogether(cluster, [echo(0), echo(1), echo(2)]);
  cluster.run(50);
  assertEquals(turns, [[0, 1]]);
  guard.isOnTrial = false;
  cluster.run(50);
  assertEquals(answers, [0, 1, 2]);
});

Deno.test("a batch of queries interrupted by a host pause runs again, and answers each query once", () => {
  const { cluster, node } = start();
  let attempts = 0;
  Object.assign(node.options, { runWithin: (_, run) => (run(() => 0), attempts++ === 0 ? null : 0) } as NodeOptions);
  assertEquals(answersTo(cluster, [echo(0), echo(1), echo(2)]), [0, 1, 2]);
  assertEquals(attempts, 2);
});

Deno.test("queries are batched by name, and the outcome and time of each are counted", () => {
  const { cluster, node, guard } = start();
  assertEquals(answersTo(cluster, [echo(1, 1), '["other"]', echo(-1, 2), echo(2, 4)]), [1, 0, "machine", 2]);
  assertEquals(guard.announced.map(({ calls }) => calls.length), [3, 1]);
  const [echoes, others] = node.execution.runtime!.reports.activity(() => true, true)!.queries;
  assertEquals(echoes, { ...echoes!, name: "echo", runs: 3, ok: 2, refusal: 1, run_ms: 7 });
  assertEquals(others, { ...others!, name: "other", runs: 1, ok: 1, refusal: 0, run_ms: 0 });
});

Deno.test("a single node answers a query that waited for its proposal, without further input", () => {
  const nodeClass = MODES["without a master"];
  const cluster = new VirtualCluster({ nodes: ["A"], founded: false, nodeClass, createMachine: () => new Echo() });
  cluster.start("A");
  cluster.run(5000);
  const node = cluster.node("A");
  // A read waits for the decision of an instance in which something was accepted.
  Object.assign(node.paxos.acceptor, { acceptedId: { number: 0, node: "A" }, acceptedValue: {} });
  const update = { key: "other", value: "1", session: [node.instanceNumber, "s", 1] } as const;
  const request = { operation: "propose", requestId: "+write", update, timeoutMs: 5000 } as const;
  node.step({ kind: "request", from: "client", request });
  assertEquals(askTogether(cluster, [echo(0), echo(1)], false), [0, 1]);
});
