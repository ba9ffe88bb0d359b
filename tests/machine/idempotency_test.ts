import { collection, defineMachine, Refusal } from "../../src/machine/machine.ts";
import type { ProposedResult } from "../../src/node/protocol/requests.ts";
import { IDEMPOTENCY_PREFIX } from "../../src/node/state/keyed/kept_answers.ts";
import { assert, assertEquals } from "../assert.ts";
import { MachineCluster, MODES, NAMES } from "./machine_cluster.ts";

const TTL_MS = 120_000;

function till(more: object = { idempotencyTtlMs: TTL_MS }) {
  return defineMachine({
    name: "till",
    migrations: {},
    collections: { counts: collection<string, number>(), notes: collection<number, string>() },
    commands: {
      add({ counts }, name: string, { id }) {
        counts.set(name, (counts.get(name) ?? 0) + 1);
        if (name.startsWith("no")) throw new Refusal({ id });
        if (name === "faulty") throw new TypeError(id);
        return name === "long" ? id.padEnd(40_000, '"') : id;
      },
      note: ({ notes }, id: number) => notes.set(id, "x".repeat(1000)),
      forget: ({ notes }, id: number) => notes.delete(id),
    },
    queries: { counts: ({ counts }) => Object.fromEntries(counts.scan()) },
    ...more,
  });
}

const add = (name: string, idempotencyKey = name) => ({ value: JSON.stringify(["add", name]), idempotencyKey });
const answerOf = ({ outcome, text, code, data }: ProposedResult) => JSON.stringify({ outcome, text, code, data });
const keptRows = ({ nodes }: MachineCluster) => [...nodes[0]!.state.store!.rows.withPrefix(IDEMPOTENCY_PREFIX)];

for (const [mode, nodeClass] of Object.entries(MODES)) {
  Deno.test(`a repeat gets the first answer until it expires, also after a restart and a migration, ${mode}`, () => {
    const cluster = new MachineCluster(till(), { nodeClass });
    const names = ["a", "no", "long"];
    const calls = names.map((name) => [0, 0, 0, 1, 2].map((node) => cluster.submit(add(name), node)));
    assert(cluster.runUntil(() => calls.flat().every(({ outcome }) => outcome)));
    const first = calls.flatMap((copies) => [...new Set(copies.map(({ outcome }) => answerOf(outcome!)))]);
    assert(calls[1]![0]!.outcome!.data!.includes('"id"'));
    cluster.Machine = till({ idempotencyTtlMs: TTL_MS, version: 2, migrations: { 2: [] } });
    cluster.restart(NAMES);
    cluster.run(TTL_MS - 30_000);
    assertEquals(names.map((name) => answerOf(cluster.write(add(name)))), first);
    assertEquals(cluster.write(add("b", "a")).code, "key_reused");
    assertEquals(cluster.everywhere("counts"), { a: 1, long: 1 });
    cluster.run(30_000);
    assertEquals(keptRows(cluster), []);
    cluster.write(add("a"));
    assertEquals(cluster.everywhere("counts").a, 2);
  });
}
