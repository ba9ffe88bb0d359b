import { collection, machine } from "../../src/machine/machine.ts";
import { FollowingNode, MasterNode } from "../../src/mod.ts";
import type { ClientResponse } from "../../src/protocol/requests.ts";
import { assert, assertEquals } from "../assert.ts";
import { MachineCluster, NAMES, sourceHashOf } from "./machine_cluster.ts";
import { machineOptions } from "./machines.ts";
import { queryState } from "../support/queries.ts";

const FIRST = machineOptions({
  name: "counter",
  collections: { counts: collection<string, number>() },
  commands: { add: ({ counts }) => counts.set("n", (counts.get("n") ?? 0) + 1) },
  queries: { count: ({ counts }) => counts.get("n") ?? 0 },
});
const First = machine(FIRST);
const Second = machine({ ...FIRST, versions: { 2: { calls: {} } } });
const Failing = machine({ ...FIRST, versions: { 2: { data: () => JSON.parse(""), calls: {} } } });
const extended = (name: string) =>
  machine({
    name: "counter",
    collections: FIRST.collections,
    commands: {
      add: FIRST.commands.add,
      [name]: FIRST.commands.add,
      later: (_db, _argument, { now, timers }) => timers.schedule(now + 1000, name),
    },
    queries: { count: FIRST.queries!.count, [name]: () => 0 },
  });

class Deployment extends MachineCluster {
  #calls = 0;

  deploy(Machine: MachineCluster["Machine"], ...names: string[]): void {
    this.Machine = Machine;
    for (const name of names) this.restart([name]);
  }

  /** Acts as a client that knows one node, follows redirects, and repeats no refused call. Returns "ok" or the code. */
  callAt(first: string, kind: "command" | "query" | "local", name: string): string | undefined {
    const call = JSON.stringify([name]);
    const session = [this.node(first).instanceNumber, `c${++this.#calls}`, 1] as const;
    let answer: ClientResponse | undefined;
    for (let attempt = 0; attempt < 150; attempt++) {
      const to = answer?.result === "redirected" && this.isUp(answer.master) ? answer.master : first;
      const common = { requestId: `+${session[1]}.${attempt}`, timeoutMs: 5000 };
      const answers = this.request(
        to,
        kind === "command"
          ? { ...common, operation: "propose", update: { value: call, session } }
          : { ...common, operation: "get", key: call, local: kind === "local" },
      );
      this.runUntil(() => answers.length > 0, 1000);
      answer = answers[0];
      if (answer !== undefined && answer.result !== "redirected") return "code" in answer ? answer.code : "ok";
      this.run(100);
    }
  }

  expect(expected: string, command = "add", query = "count"): void {
    for (const { name } of this.nodes) {
      assertEquals([name, this.callAt(name, "command", command), this.callAt(name, "query", query)], [
        name,
        expected,
        expected,
      ]);
    }
  }

  /** Keeps a node proposing plain writes without a gap. Returns whether the condition has come true meanwhile. */
  writeUntil(name: string, condition: () => boolean): boolean {
    const { instanceNumber } = this.node(name);
    for (let count = 0; count < 1000 && !condition(); count++) {
      this.propose(this.masters[0] ?? name, "x", {
        key: "plain",
        session: [instanceNumber, `w${count % 8}`, count + 1],
      });
      this.run(5);
    }
    return condition();
  }

  get handovers(): number {
    const holders = [...this.chain.values()].flatMap(({ lease }) => lease?.node ?? []);
    return holders.filter((holder, index) => holder !== holders[index - 1]).length;
  }

  /** The master, if there is one, comes last. */
  get order(): [string, string, string] {
    return NAMES.toSorted((a, b) => this.masters.indexOf(a) - this.masters.indexOf(b)) as never;
  }
}

const MODES = {
  "without a leader": { nodeClass: FollowingNode },
  "with a lasting leader": { nodeClass: FollowingNode, settings: { keepsLeader: true } },
  "with a master": { nodeClass: MasterNode },
};

for (const [mode, options] of Object.entries(MODES)) {
  Deno.test(`every node serves calls at each step of a rollout, ${mode}`, () => {
    const cluster = new Deployment(First, options);
    const [first, second, last] = cluster.order;
    cluster.expect("ok");
    cluster.deploy(Second, first);
    cluster.expect("ok");
    assertEquals(cluster.callAt(first, "local", "count"), "ok");
    cluster.deploy(Second, second);
    cluster.expect("ok");
    assertEquals(cluster.callAt(last, "local", "count"), "ok");
    cluster.crash(first);
    cluster.expect("ok");
    cluster.deploy(Second, first, last);
    assertEquals(cluster.everywhere("count"), 11);
  });

  Deno.test(`calls fail once the last compatible node crashes, but plain writes work, ${mode}`, () => {
    const cluster = new Deployment(Second, options);
    cluster.deploy(First, "A", "B");
    cluster.expect("ok");
    cluster.crash("C");
    cluster.expect("unavailable");
    assertEquals(cluster.write({ key: "plain", value: "x" }).outcome, "chosen");
    assertEquals(cluster.nodes.flatMap((node) => node.execution.refusals.list()), []);
  });

  Deno.test(`the old build serves after a failed migration, and the lease stops moving, ${mode}`, () => {
    const cluster = new Deployment(First, options);
    const [first, second] = cluster.order;
    cluster.deploy(Failing, first, second);
    assert(cluster.node(first).execution.runtime!.rollout.failures.current !== null);
    const { handovers } = cluster;
    cluster.run(15_000);
    cluster.expect("ok");
    assertEquals(cluster.handovers, handovers);
    cluster.deploy(Second, first, second);
    assertEquals(cluster.node(first).state.dataVersion!.version, 2);
  });

  Deno.test(`a new command or timer runs once a majority has it, also if those members are distant, ${mode}`, () => {
    const cluster = new Deployment(First, options);
    const [first, second, last] = cluster.order;
    cluster.delayMs = (from, to) => from === last || to === last ? 30 : 5;
    const Extended = extended("extra");
    cluster.deploy(Extended, first);
    cluster.expect("unavailable", "extra", "extra");
    cluster.deploy(Extended, second);
    cluster.expect("ok", "extra", "extra");
    assertEquals(cluster.callAt(first, "command", "unknown"), "unknown_name");
    assertEquals(cluster.callAt(last, "command", "later"), "ok");
    assert(cluster.writeUntil(last, () => queryState(cluster.node(first).state, '["count"]') === "4"));
  });

  Deno.test(`a new version takes effect while a node with the old build leads under load, ${mode}`, () => {
    const cluster = new Deployment(First, { ...options, latencyMs: 5 });
    const [first, second, last] = cluster.order;
    cluster.deploy(Second, first);
    cluster.crash(second);
    cluster.schedule(
      200,
      () => cluster.start(second, { createMachine: () => new Second(), sourceHash: sourceHashOf(Second) }),
    );
    assert(cluster.writeUntil(last, () => cluster.node(last).state.dataVersion!.version === 2));
  });
}

Deno.test("the master lease moves at doubling intervals to retry a failed migration", () => {
  const cluster = new Deployment(First, { nodeClass: MasterNode });
  cluster.deploy(Failing, ...cluster.order.slice(0, 2));
  const minutes = [1, 2, 3, 4, 5, 6, 7, 8].filter(() => {
    const { handovers } = cluster;
    cluster.run(60_000);
    return cluster.handovers > handovers;
  });
  assertEquals(minutes, [2, 4, 8]);
});

Deno.test("a command that no node can run is refused as busy, so that its client tries again", () => {
  const cluster = new Deployment(Second);
  cluster.deploy(First, ...NAMES);
  assertEquals(cluster.command("add").cause, "busy");
});

Deno.test("a master keeps its lease while a command is renamed, and the new name is unavailable", () => {
  const cluster = new Deployment(extended("old"), { nodeClass: MasterNode });
  const { handovers, order: [first] } = cluster;
  cluster.deploy(extended("new"), first);
  assertEquals(cluster.callAt(first, "command", "new"), "unavailable");
  cluster.expect("ok", "old", "old");
  assertEquals(cluster.handovers, handovers);
});
