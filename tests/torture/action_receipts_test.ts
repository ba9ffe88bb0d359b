import { assertEquals } from "../assert.ts";
import type { Receipt } from "./action_journal.ts";
import { actionProblemsOf, type LineReceipts } from "./action_receipts.ts";

const UPGRADE = { fromMs: 100, toMs: 200 };

/** One result of each release before, during and after the upgrade. */
const RECEIPTS: readonly Receipt[] = [50, 150, 250]
  .flatMap((atMs) => (["old", "new"] as const).map((release) => ({ release, startedMs: atMs, recordedMs: atMs + 1 })))
  .map((receipt, index) => ({ ...receipt, line: index + 1, attempt: 1 }));

const linesOf = (receipts: readonly Receipt[]) => receipts.map((receipt): LineReceipts => [receipt.line, [receipt]]);

Deno.test("the action check reports a result that is lost, repeated or of a failed attempt, and a second success", () => {
  const at = (line: number, attempt = 1) => ({ ...RECEIPTS[0]!, line, attempt });
  const lines: LineReceipts[] = [...linesOf(RECEIPTS), [7, []], [8, [at(8), at(8)]], [9, [at(9)]], [10, [at(10, 2)]]];
  assertEquals(actionProblemsOf(lines, [...RECEIPTS, at(7), at(8), at(9, 2), at(10), at(10, 2)], UPGRADE), [
    "the action of line 7 has 0 results",
    "the action of line 8 has 2 results",
    "the action of line 9 has the result of attempt 1, but succeeded in [2]",
    "the action of line 10 has the result of attempt 2, but succeeded in [1,2]",
  ]);
});

Deno.test("the action check counts an action that overlaps the upgrade as neither before nor after it", () => {
  const receipts = RECEIPTS.with(1, { ...RECEIPTS[1]!, recordedMs: 101 }).with(4, { ...RECEIPTS[4]!, startedMs: 199 });
  assertEquals(actionProblemsOf(linesOf(receipts), receipts, UPGRADE), [
    "no action was finished by new workers before the upgrade",
    "no action was finished by old workers after the upgrade",
  ]);
});
