import { collection, machine } from "../../src/machine/machine.ts";
import { statusFindings } from "../../src/node/status/findings.ts";
import { bytesByToken, chargeGrowth } from "../../src/store/growth_by_token.ts";
import { COUNTDOWN_KEY } from "../../src/machine/run/commands/answer_rows.ts";
import { IDEMPOTENCY_PREFIX } from "../../src/store/limits.ts";
import type { Commit } from "../../src/store/operations.ts";
import { rowBytes } from "../../src/store/rows/row.ts";
import { Store } from "../../src/store/store.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { MachineCluster, MODES, NAMES } from "./machine_cluster.ts";
import { till } from "./till.ts";

const Machine = machine({
  name: "queue",
  collections: { jobs: collection<number, string>(), logs: collection<number, string>() },
  commands: {
    add: ({ jobs }, id: number) => void jobs.set(id, "x".repeat(1000)),
    finish: ({ jobs }, id: number) => void jobs.delete(id),
    log: ({ logs }, id: number) => void logs.set(id, "x".repeat(3000)),
  },
});

for (const [mode, nodeClass] of Object.entries(MODES)) {
  Deno.test(`a token is charged for the bytes that its commands added, until deleted, across restarts, ${mode}`, () => {
    const cluster = new MachineCluster(Machine, { nodeClass });
    let count = 0;
    const call = (token: string, name: string, id: number): void => {
      const node = cluster.node(cluster.masters[0] ?? "A");
      const update = { value: JSON.stringify([name, id]), session: [node.instanceNumber, `t${++count}`, 1] } as const;
      cluster.request(node.name, { operation: "propose", requestId: `+${count}`, update, token, timeoutMs: 5000 });
      cluster.run(50);
    };
    const kilobytes = () =>
      cluster.nodes.map(({ execution: { health } }) =>
        health.status(null).usage!.commandBytes!.map(([token, bytes]) => `${token} ${Math.round(bytes / 1000)}`).join()
      );
    call("leak", "log", 0);
    cluster.crash(cluster.node(cluster.masters[0] ?? "A").peers[0]!);
    for (let id = 0; id < 6; id++) call(id < 4 ? "a" : "b", "add", id);
    for (let id = 0; id < 3; id++) call("worker", "finish", id);
    call("b", "add", 9);
    call("b", "finish", 9);
    cluster.write({ value: null, steps: [], quota: 6000 });
    // The full store refuses this one.
    call("b", "log", 1);
    cluster.restart(NAMES);
    assertEquals(kilobytes(), NAMES.map(() => "leak 3,a 2,b 1"));
    const [finding] = statusFindings("A", cluster.node("A").execution.health.status(null));
    assertStringIncludes(finding!.text, "the commands of token leak have added about 3");
  });
}

Deno.test("a token is charged for its answers of idempotency keys, until they expire", () => {
  const cluster = new MachineCluster(till({ idempotencyTtlMs: 10_000 }));
  const { state: { store } } = cluster.node("A");
  let count = 0;
  const call = (token?: string): void => {
    const session = [cluster.node("A").instanceNumber, `t${++count}`, 1] as const;
    const update = { value: '["tick"]', session, idempotencyKey: `k/${count}` };
    cluster.request("A", {
      operation: "propose",
      requestId: `+${count}`,
      update,
      timeoutMs: 5000,
      ...(token && { token }),
    });
    cluster.run(50);
  };
  const answers = () => [...store.rows.withPrefix(IDEMPOTENCY_PREFIX)].filter(([key]) => key !== COUNTDOWN_KEY);
  const charged = (): object => Object.fromEntries(bytesByToken(store.commandBytes));
  call("early");
  cluster.run(5000);
  call("late");
  call();
  const [early, late] = ["/early/", "/late/"].map((name) => rowBytes(answers().find(([key]) => key.includes(name))!));
  assertEquals(charged(), { early, late });
  assert(cluster.runUntil(() => answers().length === 2, 20_000));
  assertEquals(charged(), { late });
  assert(cluster.runUntil(() => answers().length === 0, 20_000));
  cluster.run(2000);
  assertEquals(store.commandBytes, []);
});

Deno.test("a token that leaks into two collections is identified even if the usage table is full", () => {
  const store = new Store();
  store.commandBytes = Array.from({ length: 64 }, (_, index) => ["jobs", `t${index}`, 5000 + index]);
  const writes = ["jobs", "logs"].map((name) => [`_machine/${name}/1`, "x".repeat(1000)] as const);
  const call = { kind: "command", session: [0, "s", 1], text: '["leak"]' } as const;
  const commit: Commit = { kind: "commit", call, writes, token: "leak" };
  for (const [key, value] of writes) store.write(key, value, 1);
  for (let count = 0; count < 100; count++) {
    chargeGrowth(store, commit, store.rows.bytes);
    assert(store.commandBytes.length <= 64);
  }
  const [token, bytes] = bytesByToken(store.commandBytes)[0]!;
  assertEquals([token, Math.round(bytes / 100_000)], ["leak", 2]);
});
