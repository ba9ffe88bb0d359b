// Compares what the service has seen with what the machine has recorded.
import { assert, assertEquals } from "../../assert.ts";
import type { Received } from "./service.ts";
import type { Payment } from "./version_1.ts";

/** `payments` has the results of each order. Returns a summary. */
export function audit(requests: readonly Received[], payments: readonly (readonly Payment[])[]): string {
  const byOrder = Map.groupBy(requests, ({ order }) => order);
  for (const [order, results] of payments.entries()) {
    const attempts = byOrder.get(order) ?? [];
    const check = (holds: boolean, problem: string) =>
      assert(holds, `order ${order} ${problem}: ${JSON.stringify({ attempts, results })}`);
    check(attempts.some(({ receipt }) => receipt !== null), "was not charged");
    check(attempts.every(({ id }) => id === attempts[0]!.id), "has several IDs");
    check(attempts.every(({ cents }) => cents === 100 * order), "has a wrong amount");
    check(results.length === 1, `has ${results.length} results`);
    check(results[0]!.receipt === attempts.at(-1)!.receipt, "lacks the result of its last attempt");
  }
  assertEquals(new Set(requests.map(({ id }) => id)).size, payments.length, "each order must have its own ID");

  const converted = payments.flat().filter(({ via }) => via === "converted").length;
  assert(converted > 0, "no result of an old worker was converted");
  const inBoth = [...byOrder.values()].filter((attempts) => attempts[0]!.version !== attempts.at(-1)!.version).length;
  assert(inBoth > 0, "no action was tried in both versions");
  const failed = requests.filter(({ receipt }) => receipt === null).length;
  return `${requests.length} requests: ${failed} failed, and ${
    requests.length - failed - payments.length
  } repeated a success; ` +
    `${inBoth} actions ran in both versions, and ${converted} results were converted`;
}
