import vm from "node:vm";
import { collection, machine } from "../../src/machine/machine.ts";
import { runWithin } from "../../src/system/platform/run_within.ts";
import type { ClientUpdate } from "../../src/protocol/requests.ts";
import { SortedMap } from "../../src/common/sorted_map.ts";
import { assert, assertEquals, assertStringIncludes, assertThrows } from "../assert.ts";
import { sampledTest, scaledTest, systemTest } from "../permissions.ts";
import { afterRun, InterruptingCluster, MachineCluster, MODES, NAMES, spend } from "./machine_cluster.ts";
import { machineOptions } from "./machines.ts";
import { queryState } from "../support/queries.ts";

let onRun = () => {};

function work(ms: number | null): void {
  if (ms !== 0) afterRun(onRun);
  spend(ms ?? Infinity);
}

const COUNTER = machineOptions({
  name: "counter",
  // Under a limit this long, proposers reserve the machine.
  timeLimitMs: 5000,
  collections: { counts: collection<"n", number>() },
  commands: {
    add({ counts }, ms: number | null) {
      counts.set("n", (counts.get("n") ?? 0) + 1);
      work(ms);
    },
    rebuild({ counts }, ms: number | null) {
      counts.set("n", (counts.get("n") ?? 0) + 1);
      work(ms);
    },
  },
  queries: { count: ({ counts }, ms: number | null = 0) => (work(ms), counts.get("n")) },
});
const Counter = machine(COUNTER);

/** Returns the nodes that run a slow call from now on. */
function runners(cluster: MachineCluster): string[] {
  const names: string[] = [];
  onRun = () => void names.push(cluster.running);
  return names;
}

const reservationsIn = ({ chain }: MachineCluster) => [...chain.values()].filter(({ reservedBy }) => reservedBy).length;

/** Keeps a client at each node busy. Returns a function that stops them, and returns their number of chosen updates. */
function load(cluster: MachineCluster, update: { key?: string; value: string }): () => number {
  let chosen = 0;
  let open = 0;
  let isStopped = false;
  const next = (first: number) => {
    if (isStopped) return;
    const call = cluster.submit(update, first);
    const check = () => call.outcome ? (chosen++, open--, next(first)) : cluster.schedule(10, check);
    open++;
    cluster.schedule(10, check);
  };
  [0, 1, 2].forEach(next);
  // Long enough to pass the first instances, in which no node makes a reservation.
  const { size } = cluster.chain;
  assert(cluster.runUntil(() => cluster.chain.size > size + 30));
  return () => {
    isStopped = true;
    assert(cluster.runUntil(() => open === 0));
    return chosen;
  };
}

for (const [mode, nodeClass] of Object.entries(MODES)) {
  Deno.test(`an endless command is refused by name, and no node runs it twice, ${mode}`, () => {
    const cluster = new InterruptingCluster(Counter, { nodeClass });
    const ran = runners(cluster);
    const calls = [0, 0, null, 0].map((ms) => cluster.submit({ value: JSON.stringify(["add", ms]) }));
    cluster.runUntil(() => calls.every(({ outcome }) => outcome));
    assertEquals(calls.map(({ outcome }) => outcome!.outcome), ["chosen", "chosen", "not_chosen", "chosen"]);
    assertStringIncludes(calls[2]!.outcome!.text!, "the command add was stopped after 5000 ms");
    assertEquals(cluster.command("add", null).text, calls[2]!.outcome!.text);
    cluster.run(10_000);
    assertEquals(cluster.everywhere("count"), 3);
    assertEquals(ran.length, new Set(ran).size);
    assertEquals(cluster.logged("The same call is refused for 60 s").length, 3);
  });
}

Deno.test("an endless query runs on one node only, and is retried at growing intervals", () => {
  const Quick = machine({ ...COUNTER, timeLimitMs: 300 });
  const cluster = new InterruptingCluster(Quick);
  const ran = runners(cluster);
  const askAll = () => {
    for (const name of NAMES) {
      const answers = cluster.get(name, { key: '["count",null]' });
      cluster.run(500);
      assertStringIncludes(JSON.stringify(answers), "the query count was stopped after 300 ms");
    }
    cluster.run(61_000);
    return ran.length;
  };
  assertEquals([askAll(), askAll(), askAll(), askAll()], [1, 2, 2, 3]);
  assertEquals(cluster.command("add", 0).outcome, "chosen");
});

for (const [mode, nodeClass] of Object.entries(MODES)) {
  scaledTest(`a command of three seconds is answered within five, beside other writes, ${mode}`, (scale) => {
    for (let seed = 1; seed <= scale(1, 5); seed++) {
      const cluster = new MachineCluster(Counter, { nodeClass, seed });
      const stop = load(cluster, { key: "other", value: "1" });
      const startMs = cluster.nowMs;
      assertEquals(cluster.command("add", 3000).outcome, "chosen");
      assert(cluster.nowMs - startMs < 5000, `seed ${seed}: ${cluster.nowMs - startMs} ms`);
      stop();
      assertEquals(cluster.everywhere("count"), 1);
    }
  });

  Deno.test(`a slow command runs once, and in time, while other commands change what it reads, ${mode}`, () => {
    for (let seed = 1; seed <= 2; seed++) {
      const cluster = new MachineCluster(Counter, { nodeClass, seed });
      const ran = runners(cluster);
      const stop = load(cluster, { value: '["add",0]' });
      for (const ms of [0, 3000, 0, 4500]) {
        const startMs = cluster.nowMs;
        const value = JSON.stringify(["rebuild", ms]);
        // An application's embedded node, or an HTTP port, does not fail over.
        if (seed % 2 === 0) assertEquals(cluster.write({ value }).outcome, "chosen");
        else {
          const answers = cluster.propose(cluster.masters[0] ?? "B", value, {}, 30_000);
          cluster.runUntil(() => answers.length > 0);
        }
        assert(cluster.nowMs - startMs < ms + 400, `seed ${seed}: ${ms} ms took ${cluster.nowMs - startMs} ms`);
        cluster.run(100);
      }
      const chosen = stop();
      assertEquals(cluster.everywhere("count"), chosen + 4, `seed ${seed}`);
      assertEquals(ran.length, 2, `seed ${seed}`);
    }
  });

  sampledTest(
    `slow commands take effect once, although other commands keep changing what they read, ${mode}`,
    (scale) => {
      for (let seed = 1; seed <= scale(1, 5); seed++) {
        const cluster = new MachineCluster(Counter, { nodeClass, seed });
        const ran = runners(cluster);
        const stop = load(cluster, { value: '["add",0]' });
        for (const ms of [60, 400, 3000]) assertEquals(cluster.command("add", ms).outcome, "chosen");
        const chosen = stop();
        cluster.run(5000);
        assertEquals(cluster.everywhere("count"), chosen + 3);
        assert(ran.length <= 12, `seed ${seed}: ${ran}`);
      }
    },
  );
}

Deno.test("while a master runs an endless command, its successor keeps deciding other writes", () => {
  const cluster = new InterruptingCluster(Counter, { nodeClass: MODES["with a master"] });
  const endless = cluster.submit({ value: '["add",null]' }, NAMES.indexOf(cluster.masters[0]!));
  cluster.run(3500);
  assertEquals(cluster.write({ key: "other", value: "1" }).outcome, "chosen");
  assertEquals(endless.outcome, undefined);
});

Deno.test("commands soon go on if the node that has reserved the machine crashes, however high the limit is", () => {
  const Patient = machine({ ...COUNTER, timeLimitMs: 120_000 });
  const cluster = new MachineCluster(Patient, { nodeClass: MODES["with a master"] });
  const master = cluster.masters[0]!;
  cluster.propose(master, '["add",60000]');
  cluster.run(100);
  cluster.crash(master);
  const startMs = cluster.nowMs;
  assertEquals(cluster.command("add", 0).outcome, "chosen");
  assert(cluster.nowMs - startMs > 5000 && cluster.nowMs - startMs < 9000, `${cluster.nowMs - startMs} ms`);
});

Deno.test("a node that catches up by a snapshot waits for no reservation that has ended meanwhile", () => {
  const cluster = new MachineCluster(Counter);
  for (let count = 0; count < 20; count++) cluster.write({ key: "other", value: "1" });
  cluster.run(2000);
  cluster.propose("A", '["add",0]');
  assert(cluster.runUntil(() => cluster.node("C").replication.proposals.holds !== null, 1000));
  cluster.isolate("C");
  for (let count = 0; count < 3; count++) cluster.write({ key: "other", value: "2" });
  cluster.heal();
  const answers = cluster.propose("C", '["add",0]');
  assert(cluster.runUntil(() => answers.length > 0, 2000));
});

Deno.test("a node that has missed the end of a reservation finds that out before its next periodic sync", () => {
  const cluster = new MachineCluster(Counter, { settings: { syncIntervalMs: 60_000 } });
  for (let count = 0; count < 20; count++) cluster.write({ key: "other", value: "1" });
  cluster.run(2000);
  const first = cluster.propose("A", '["add",0]');
  assert(cluster.runUntil(() => cluster.node("C").replication.proposals.holds !== null, 1000));
  cluster.isolate("C");
  cluster.run(1000);
  assertEquals(first.length, 1);
  assert(cluster.node("C").replication.proposals.holds !== null);
  cluster.heal();
  const answers = cluster.propose("C", '["add",0]');
  assert(cluster.runUntil(() => answers.length > 0, 500));
});

Deno.test("a node gives its reservation up if it no longer has the command", () => {
  const cluster = new MachineCluster(Counter);
  for (let count = 0; count < 20; count++) cluster.write({ key: "other", value: "1" });
  cluster.run(2000);
  cluster.propose("A", '["add",0]');
  assert(cluster.runUntil(() => cluster.node("A").paxos.proposer.accept !== null));
  cluster.node("A").replication.proposals.handOver();
  assert(cluster.runUntil(() => cluster.node("C").replication.proposals.holds !== null, 1000));
  const answers = cluster.propose("C", '["add",0]');
  assert(cluster.runUntil(() => answers.length > 0, 1000));
});

Deno.test("a node that catches up by a snapshot tells its peers that it has given its reservation up", () => {
  const cluster = new MachineCluster(Counter);
  for (let count = 0; count < 20; count++) cluster.write({ key: "other", value: "1" });
  cluster.run(2000);
  cluster.propose("A", '["add",0]');
  const a = cluster.node("A");
  const b = cluster.node("B");
  assert(cluster.runUntil(() => a.paxos.proposer.accept !== null));
  a.replication.proposals.handOver();
  const { instanceNumber } = a;
  assert(cluster.runUntil(() => a.instanceNumber > instanceNumber && b.replication.proposals.holds !== null, 1000));
  cluster.isolate("A");
  for (let count = 0; count < 3; count++) {
    const answers = cluster.propose("B", "2", { key: "other" });
    cluster.runUntil(() => answers.length > 0);
  }
  cluster.heal();
  cluster.propose("A", "3", { key: "other" });
  const answers = cluster.propose("B", '["add",0]');
  assert(cluster.runUntil(() => answers.length > 0, 1000));
});

Deno.test("a command that was refused without running is not classified as quick", () => {
  const cluster = new InterruptingCluster(Counter, { nodeClass: MODES["with a master"] });
  for (let call = 0; call < 40; call++) cluster.command("add", null);
  const ran = runners(cluster);
  assertEquals(cluster.command("add", 3000).outcome, "chosen");
  assertEquals(ran.length, 1);
});

Deno.test("a node that is about to stop uses its reservation, and makes no other", () => {
  const cluster = new MachineCluster(Counter, { nodeClass: MODES["with a master"] });
  const master = cluster.node(cluster.masters[0]!);
  const before = reservationsIn(cluster);
  const answers = ["add", "rebuild"].map((name) => cluster.propose(master.name, JSON.stringify([name, 60])));
  assert(cluster.runUntil(() => master.paxos.proposer.accept !== null));
  assert(master.execution.runtime!.leave());
  assert(cluster.runUntil(() => answers.every(({ length }) => length > 0), 1000));
  assertEquals(master.execution.runtime!.leave(), false);
  assertEquals(reservationsIn(cluster) - before, 1);
});

Deno.test("only a command that may be slow, under a high time limit, costs an instance for its reservation", () => {
  const reservations = (timeLimitMs: number, mode: keyof typeof MODES, calls: number, ms = 0) => {
    const cluster = new MachineCluster(machine({ ...COUNTER, timeLimitMs }), { nodeClass: MODES[mode] });
    const before = reservationsIn(cluster);
    for (let call = 0; call < calls; call++) cluster.command("add", ms);
    return reservationsIn(cluster) - before;
  };
  assertEquals(reservations(5000, "with a master", 12), 10);
  assertEquals(reservations(5000, "with a master", 12, 60), 10);
  assertEquals(reservations(5000, "with a master", 12, 600), 12);
  assertEquals(reservations(1000, "with a master", 12, 600), 0);
  assertEquals(reservations(5000, "without a master", 30), 0);
});

Deno.test("a command that exceeds the time limit with several arguments is suspended for a while", () => {
  const cluster = new InterruptingCluster(machine({ ...COUNTER, timeLimitMs: 300 }));
  const texts = [1001, 1002, 0, 1003, 1004, 0].map((ms) => cluster.command("add", ms).text?.split(" ")[3]);
  assertEquals(texts, ["was", "was", undefined, "was", "keeps", "keeps"]);
  const codes = () => cluster.node("B").execution.health.status(null).refusals?.map(({ code }) => code);
  assertEquals(codes(), ["call_suspended"]);
  cluster.run(3500);
  assertEquals(codes(), undefined);
  assertEquals(cluster.command("add", 0).outcome, "chosen");
  assertEquals(cluster.everywhere("count"), 2);
});

Deno.test("the copies of a request that arrive during its slow query do not run it again", () => {
  const cluster = new MachineCluster(Counter);
  const ran = runners(cluster);
  const request = { operation: "get", requestId: "+q", key: '["count",900]', local: false, timeoutMs: 5000 } as const;
  for (let copy = 0; copy < 10; copy++) {
    for (const requestId of ["+q", "+r", "+q~"]) cluster.request("A", { ...request, requestId });
    cluster.run(150);
  }
  cluster.run(6000);
  assertEquals(ran, ["A", "A"]);
  cluster.request("A", request);
  cluster.run(1000);
  assertEquals(ran, ["A", "A", "A"]);
  const { timeLimit } = cluster.node("A").execution.runtime!;
  assertEquals([timeLimit.takeCauseOf(1000), timeLimit.takeCauseOf(1000)], ["the query count", null]);
});

Deno.test("a slow command with an invalid session does not block other commands", () => {
  const cluster = new MachineCluster(Counter);
  const ran = runners(cluster);
  cluster.propose("A", '["add",100]', { session: [1e9, "future", 1] });
  cluster.run(1000);
  assertEquals(cluster.command("add", 0).outcome, "chosen");
  assertEquals(ran, ["A"]);
});

/** A runs a slow command while it is cut off. The others decide `meanwhile`, and A learns of that from a snapshot. */
function countAfter(meanwhile: Omit<ClientUpdate, "session">): [count: number, runs: number] {
  const cluster = new MachineCluster(Counter);
  cluster.command("add", 0);
  let runs = 0;
  onRun = () => void (runs++ === 0 && cluster.isolate("A"));
  const answers = cluster.propose("A", '["add",100]', {}, 30_000);
  cluster.run(500);
  cluster.propose("B", meanwhile.value, meanwhile);
  cluster.run(500);
  cluster.heal();
  cluster.runUntil(() => answers.length > 0);
  return [cluster.everywhere("count"), runs];
}

Deno.test("a slow command runs again after a concurrent command or restore, but not after a plain write (C11)", () => {
  assertEquals(countAfter({ key: "other", value: "1" }), [2, 1]);
  assertEquals(countAfter({ value: '["add",0]' }), [3, 2]);
  const steps = [{ op: "set", key: "_machine/counts/n", value: "10" }] as const;
  assertEquals(countAfter({ value: null, restores: true, steps }), [11, 2]);
});

Deno.test("a queue of heavy commands does not hold up other writes", () => {
  const cluster = new MachineCluster(Counter);
  for (let count = 0; count < 50; count++) cluster.propose("A", '["add",25]');
  const answers = cluster.propose("A", "1", { key: "other" });
  cluster.runUntil(() => answers.length > 0);
  assert(Number(queryState(cluster.node("A").state, '["count"]')) < 5);
});

Deno.test("a command that is interrupted because the host was paused runs again", () => {
  let pauses = 1;
  const cluster = new MachineCluster(Counter);
  cluster.restart(NAMES, { runWithin: (_, run) => (run(() => 0), pauses-- > 0 ? null : 0) });
  assertEquals(cluster.command("add", 0).outcome, "chosen");
  assertEquals(cluster.everywhere("count"), 1);
  assertEquals(pauses, -1);
});

for (const [mode, nodeClass] of Object.entries(MODES)) {
  Deno.test(`a timer that is stopped once runs again, and an endless one fails, ${mode}`, () => {
    let pauses = 0;
    const Machine = machine({
      name: "pages",
      timeLimitMs: 5000,
      collections: { pages: collection<number, boolean>() },
      commands: {
        plan: (_, page: number, { now, timers }) => timers.schedule(now + 10, "purge", page),
        purge({ pages }, page: number) {
          afterRun(() => pauses--);
          if (pauses > 0) spend(6000);
          pages.set(page, true);
        },
      },
      queries: { done: ({ pages }) => pages.scan().map(([page]) => page) },
    });
    const cluster = new InterruptingCluster(Machine, { nodeClass });
    for (const page of [1, 2]) {
      pauses = page === 1 ? 1 : Infinity;
      cluster.command("plan", page);
      // The third stop suspends the command for 50 s.
      cluster.run(page === 1 ? 15_000 : 80_000);
    }
    assertEquals(cluster.everywhere("done"), [1]);
    assertEquals(cluster.everywhere(".timers", { state: "failed" }).timers[0].call, ["purge", 2]);
  });
}

systemTest("runWithin recognizes a long pause, although the call has computed before it", () => {
  const workAndPause = (elapsedMs: () => number) => {
    while (elapsedMs() < 20);
    // Like a pause, a child process cannot be interrupted.
    new Deno.Command(Deno.execPath(), { args: ["eval", "--no-config", "setTimeout(() => {}, 1000)"] }).outputSync();
    while (true);
  };
  // The garbage collector's threads may use the processor during one pause.
  assert([1, 2, 3, 4, 5].some(() => runWithin(100, workAndPause) === null));
});

Deno.test("an endless migration fails, and the old version goes on", () => {
  const cluster = new InterruptingCluster(Counter);
  cluster.command("add", 0);
  const versions = { 2: { data: () => work(null), calls: {} } };
  cluster.Machine = machine({ ...COUNTER, timeLimitMs: 300, versions });
  cluster.restart(["A", "B"]);
  assertEquals(cluster.command("add", 0).outcome, "chosen");
  assertEquals(queryState(cluster.node("C").state, '["count"]'), "2");
  assert(cluster.logged("stopped after 300 ms").length > 0);
});

Deno.test("an invalid time limit is refused when the machine is created", () => {
  for (const timeLimitMs of [0, "1s" as never, Infinity]) {
    assertThrows(() => new (machine({ ...COUNTER, timeLimitMs }))(), Error, "timeLimitMs of counter is");
  }
});

Deno.test("runWithin passes errors on, and tells a loop from a sleep", () => {
  assertThrows(() => runWithin(1000, () => JSON.parse("{")), SyntaxError);
  assert(runWithin(10_000, () => {})! < 10_000);
  const loop = () => {
    while (true);
  };
  // On a crowded host, the loop may get too little of the processor.
  assert(Array.from({ length: 200 }).some(() => runWithin(50, loop) === Infinity));
  const sleep = () => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  // The garbage collector's threads may use the processor during one sleep.
  assert([1, 2, 3, 4, 5].some(() => runWithin(200, sleep) === null));
});

Deno.test("runWithin waits for its timer when the code ends after the limit, so that the caller is not interrupted", () => {
  const startMs = performance.now();
  runWithin(20, (elapsedMs) => {
    while (elapsedMs() < 20);
  });
  assert(performance.now() - startMs >= 65);
});

sampledTest("a sorted map stays correct when a search is interrupted", (scale) => {
  const map = new SortedMap<number>(() => 0);
  const keyOf = (index: number) => String(index).padStart(5, "0");
  for (let index = 0; index < 5000; index++) map.set(keyOf(index), index);
  const search = () => {
    for (;;) for (const index of [10, 4000]) map.get(keyOf(index));
  };
  const context = vm.createContext({ search });
  for (let round = 0; round < scale(60, 200); round++) {
    try {
      vm.runInContext("search()", context, { timeout: 2 });
    } catch (error) {
      assertEquals(Object(error).code, "ERR_SCRIPT_EXECUTION_TIMEOUT");
    }
    const index = round % 2 === 0 ? 10 : 4000;
    assertEquals(map.get(keyOf(index)), index);
  }
});
