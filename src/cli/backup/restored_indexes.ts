import type { PaxosClient } from "../../client/client.ts";
import { type Answer, answersOf, askNodes } from "../../client/diagnosis/reports.ts";
import { sleep } from "../../system/platform/steady_timers.ts";

/** A node that builds indexes still answers within this time. */
const STATUS_MS = 2000;
const POLL_MS = 100;
const MAX_WAIT_MS = 120_000;

/**
 * Waits until the nodes have built the indexes of a restored machine, so that a script can go on to use it. Returns
 * false if it has not seen them finish.
 */
export async function awaitRestoredIndexes(client: PaxosClient, signal: AbortSignal): Promise<boolean> {
  const untilMs = performance.now() + MAX_WAIT_MS;
  const ask = async (names?: readonly string[]): Promise<Answer[]> =>
    answersOf(await askNodes(client, { timeoutMs: STATUS_MS, reach: false }, names));
  // A node that is silent from the start is taken to be down.
  let answers = await ask();
  let hasLostNode = answers.length === 0;
  while (answers.some(isUnfinished)) {
    if (signal.aborted || performance.now() >= untilMs) return false;
    await sleep(POLL_MS);
    const names = answers.filter(isUnfinished).map(({ name }) => name);
    answers = await ask(names);
    hasLostNode ||= answers.length < names.length;
  }
  return !hasLostNode;
}

/** After the backup of an older version, the switch follows the build. */
function isUnfinished({ troubles }: Answer): boolean {
  return troubles.some(({ code }) => code === "restoring" || code === "switch_due");
}
