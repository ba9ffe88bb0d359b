import { assertEquals } from "../../assert.ts";
import { Ledger } from "./ledger.ts";

/**
 * Events of the job "task 0", the queue's totals (added, finished, failed), and the rules that are broken. A digit is
 * the attempt. `?` means unknown, `!` not chosen, `-` a rejected receipt, and `*` another ID.
 */
const HISTORIES: readonly [events: string, totals: [number, number, number], ...rules: string[]][] = [
  ["add take1 finish1", [1, 1, 0]],
  ["take2 finish2 take1 finish1- add", [1, 1, 0]],
  ["add?", [0, 0, 0]],
  ["add? take1? take2 finish2?", [1, 1, 0]],
  ["add take1 finish1? take2 finish2", [1, 1, 0]],
  ["add take1 take2 take3 take4 take5 finish5? failed", [1, 0, 1]],
  ["add", [1, 0, 0], "lost"],
  ["add take1 finish1-", [1, 1, 0], "lost", "wrong total"],
  ["add take1 finish1!", [1, 1, 0], "lost", "wrong total"],
  ["add take1 finish1? take2", [1, 1, 0], "lost", "wrong total"],
  ["add?", [1, 0, 0], "wrong total"],
  ["add take1 finish1?", [1, 0, 0], "wrong total"],
  ["add take1 finish1? take2 finish2", [1, 2, 0], "wrong total"],
  ["add take1 finish1 finish1", [1, 1, 0], "completed twice"],
  ["add take1 finish1 take2", [1, 1, 0], "completed, but also delivered again"],
  ["add take1 take1 finish1", [1, 1, 0], "one attempt delivered twice"],
  ["add take2 finish2", [1, 1, 0], "attempts that nobody received"],
  ["add take1 failed", [1, 0, 1], "attempts that nobody received"],
  ["add take1 take2 take3 take4 take5 finish5 failed", [1, 1, 0], "both completed and failed"],
  ["add take1 take2 take3 take4 take5 take6 finish6", [1, 1, 0], "attempted too often"],
  ["add! take1 finish1", [1, 1, 0], "added although not chosen"],
  ["add take1* finish1", [1, 1, 0], "added twice"],
];

Deno.test("the queue's ledger accepts correct histories, and names what is wrong with others", () => {
  for (const [events, [added, finished, failed], ...rules] of HISTORIES) {
    const ledger = new Ledger();
    const task = ledger.newTasks(1)[0]!;
    for (const event of events.split(" ")) {
      const [, kind, attempts, mark] = /^([a-z]+)(\d?)(.?)$/.exec(event)!;
      const outcome = mark === "?" ? "unknown" : mark === "!" ? "not_chosen" : "chosen";
      const job = { id: mark === "*" ? 2 : 1, task, attempts: Number(attempts) };
      if (kind === "add") ledger.recordAdd([task], { outcome, answer: [job.id] });
      if (kind === "take") ledger.recordTake(1, { outcome, answer: [job] });
      if (kind === "finish") ledger.recordFinish([job], { outcome, answer: [mark !== "-"] });
      if (kind === "failed") ledger.recordFailed(job.id, task);
    }
    assertEquals(
      ledger.audit({ added, finished, failed }).violations.map((text) => text.split(" (")[0]),
      rules,
      events,
    );
  }
});

Deno.test("the queue's ledger reports an unknown add that was applied in part", () => {
  const ledger = new Ledger();
  const tasks = ledger.newTasks(2);
  const jobs = [{ id: 1, task: tasks[0]!, attempts: 1 }];
  ledger.recordAdd(tasks, { outcome: "unknown" });
  ledger.recordTake(1, { outcome: "chosen", answer: jobs });
  ledger.recordFinish(jobs, { outcome: "chosen", answer: [true] });
  assertEquals(ledger.audit({ added: 1, finished: 1, failed: 0 }).violations[0], "lost (1): task 1");
});
