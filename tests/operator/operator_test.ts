import { assert, assertEquals } from "../assert.ts";
import { longTest } from "../permissions.ts";
import { FAULTS } from "./faults.ts";
import { ACTIONS } from "./mistakes.ts";
import { runOperator, type RunOptions } from "./operator.ts";

async function assertPasses(seed: number, options: RunOptions = {}): Promise<void> {
  const { violation, operations, actions } = await runOperator(seed, options);
  assertEquals(violation?.message, undefined, `seed ${seed}: ${actions.join(", ")}`);
  assert(operations > 0);
}

longTest("the cluster and its clients survive each action of an erratic operator", async () => {
  for (const [seed, action] of ACTIONS.entries()) await assertPasses(seed + 1, { actions: [action], count: 1 });
});

for (const secret of [false, true]) {
  const test = secret ? longTest : Deno.test;
  test(`an operator run ${secret ? "with" : "without"} a secret passes, and depends only on its seed`, async () => {
    const traces: string[][] = [[], []];
    for (const trace of traces) await assertPasses(3, { count: 1, secret, trace: (line) => trace.push(line) });
    assert(traces[0]!.length > 3);
    assertEquals(traces[0], traces[1]);
  });
}

longTest("the cluster and its clients survive an erratic operator's actions in random order", async () => {
  for (let seed = 1; seed <= 12; seed++) await assertPasses(seed);
});

for (const [name, fault] of Object.entries(FAULTS)) {
  longTest(`the operator finds the planted fault ${name}`, async () => {
    const options = { actions: [fault.action], count: 2 };
    for (let seed = 1; seed <= 200; seed++) {
      const { violation } = await runOperator(seed, { ...options, fault });
      if (violation !== null && fault.kinds.includes(violation.kind)) return await assertPasses(seed, options);
    }
    throw new Error("no seed up to 200 reveals it");
  });
}
