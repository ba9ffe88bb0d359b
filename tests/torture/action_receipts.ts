// Checks the results that action_journal.ts has recorded.
import type { PaxosClient } from "../../src/client/client.ts";
import type { default as ActionJournal, Delivery, Receipt } from "./action_journal.ts";

/** A line of the journal, and the results of its action. */
export type LineReceipts = readonly [line: number, receipts: readonly Receipt[]];

/** From the first restart until all nodes have the newest protocol version. */
export interface Period {
  fromMs: number;
  toMs: number;
}

/** Returns the node's results for every line, or why that has failed. */
export async function receiptsAt(
  client: PaxosClient,
  node: string,
  timeoutMs: number,
): Promise<LineReceipts[] | string> {
  const journal = client.machine<typeof ActionJournal>({ node, timeoutMs });
  const lines: LineReceipts[] = [];
  while (true) {
    const page = await journal.ask("receipts", lines.at(-1)?.[0] ?? 0);
    if (page.outcome !== "value") return `node ${node} did not return the actions' results: ${JSON.stringify(page)}`;
    if (page.answer.length === 0) return lines;
    lines.push(...page.answer);
  }
}

/**
 * Each action must have exactly one result, and both releases must have results in each phase. An action may in general
 * succeed twice. But here no worker dies, and no outage lasts as long as a claim, so the upgrade would have lost a
 * claim or a result.
 */
export function actionProblemsOf(
  lines: readonly LineReceipts[],
  deliveries: readonly Delivery[],
  upgrade: Period,
): string[] {
  const byLine = Map.groupBy(deliveries, ({ line }) => line);
  const problems = lines.flatMap(([line, receipts]) => {
    if (receipts.length !== 1) return [`the action of line ${line} has ${receipts.length} results`];
    const succeeded = byLine.get(line)?.map(({ attempt }) => attempt) ?? [];
    const { attempt } = receipts[0]!;
    if (succeeded.length === 1 && succeeded[0] === attempt) return [];
    return [`the action of line ${line} has the result of attempt ${attempt}, but succeeded in [${succeeded}]`];
  });
  for (const [what, count] of Object.entries(countByPhase(lines, upgrade))) {
    if (count === 0) problems.push(`no action was ${what}`);
  }
  return problems;
}

/** Counts the results by release and phase. An action that overlaps the upgrade counts as finished during it. */
export function countByPhase(lines: readonly LineReceipts[], { fromMs, toMs }: Period): Record<string, number> {
  const phaseOf = ({ startedMs, recordedMs }: Receipt) =>
    recordedMs < fromMs ? "before" : startedMs > toMs ? "after" : "during";
  const receipts = lines.flatMap(([, receipts]) => receipts);
  return Object.fromEntries(["before", "during", "after"].flatMap((phase) =>
    ["old", "new"].map((release) => [
      `finished by ${release} workers ${phase} the upgrade`,
      receipts.filter((receipt) => receipt.release === release && phaseOf(receipt) === phase).length,
    ])
  ));
}
