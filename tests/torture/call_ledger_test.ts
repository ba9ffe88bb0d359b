import { assertEquals } from "../assert.ts";
import { CallLedger } from "./call_ledger.ts";
import type { Line } from "./command_load.ts";

const APPEND = { id: "a", idempotencyKey: "a" };

/** Each attempt returns a line or fails. Each letter of `ids` is a line of the journal. */
async function violationsOf(attempts: readonly (number | "not_chosen" | "unknown")[], ids: string): Promise<string[]> {
  const ledger = new CallLedger();
  for (const answer of attempts) {
    ledger.begin(APPEND);
    const result = typeof answer === "number" ? { outcome: "chosen", answer } : { outcome: answer };
    ledger.record("B", { appended: [{ ...APPEND, ...result }] });
  }
  await ledger.compare("A", () => Promise.resolve([...ids].map((id, at): Line => [at + 1, { id, atMs: 0 }])));
  return ledger.violations;
}

Deno.test("the call ledger accepts a refused repeat of a command that may have run", async () => {
  for (const first of [1, "unknown"] as const) assertEquals(await violationsOf([first, "not_chosen"], "a"), []);
});

Deno.test("the call ledger reports a command that is lost, runs twice, or runs although it was refused", async () => {
  assertEquals(await violationsOf([1], ""), ["node A: command a returned line 1, but is in the lines [] (2 in all)"]);
  assertEquals(await violationsOf([1, 2], "aa"), [
    "B: command a returned the lines 1 and 2",
    "node A: command a returned line 1, but is in the lines [1,2] (1 in all)",
  ]);
  assertEquals(await violationsOf(["not_chosen", "not_chosen"], "a"), [
    "node A: command a ended as not_chosen, but is in the lines [1] (1 in all)",
  ]);
});
