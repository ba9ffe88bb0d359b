// Plants faults behind the benchmark's callers, which must find them. apps/driver_test.ts covers the other checks.
import { assertEquals, assertRejects } from "../../assert.ts";
import type { Operations } from "../apps/database.ts";
import { Callers } from "./callers.ts";
import { type CallRow, ROWS } from "./rows.ts";
// CI type-checks what tests import. Importing only types loads neither the scripts nor their npm packages.

const rowWith = (text: string) => ROWS.find(({ title }) => title.includes(text)) as CallRow;
const KNOWLEDGE = { balances: [5, 5], orders: 0, customers: 0 };

function callersWith(operations: Partial<Operations>): Callers {
  const increment = () => Promise.resolve(1);
  return new Callers({ operations: () => Promise.resolve(operations as Operations), increment });
}

Deno.test("the embedded benchmark counts one call per caller in a round of 0 ms", async () => {
  const callers = callersWith({ balance: () => Promise.resolve(5) });
  await callers.begin(rowWith("beside writes"), KNOWLEDGE);
  assertEquals([(await callers.round(0)).calls, await callers.end()], [64, KNOWLEDGE]);
});

Deno.test("the embedded benchmark detects a wrong answer", async () => {
  const callers = callersWith({ balance: () => Promise.resolve(7) });
  await callers.begin(rowWith("token"), KNOWLEDGE);
  await assertRejects(() => callers.round(0), Error, "a balance is 7");
});

Deno.test("the embedded benchmark detects a lost transfer", async () => {
  const callers = callersWith({ transfer: () => Promise.resolve(), balances: () => Promise.resolve([5, 5]) });
  await callers.begin({ ...rowWith("idempotency key"), callers: 1 }, KNOWLEDGE);
  await callers.round(0);
  await assertRejects(() => callers.end(), Error, "the balance of account");
});
