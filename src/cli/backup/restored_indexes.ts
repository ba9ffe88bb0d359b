import type { PaxosClient } from "../../client/client.ts";
import { answersOf, askNodes } from "../../client/diagnosis/reports.ts";
import { sleep } from "../../system/platform/steady_timers.ts";

/** A node that builds indexes still answers within this time. */
const STATUS_MS = 2000;
const POLL_MS = 100;
const MAX_WAIT_MS = 120_000;

/**
 * Waits until the nodes have built the indexes of a restored machine, so that a script can go on to use it. Returns
 * false if it has stopped waiting before that.
 */
export async function awaitRestoredIndexes(client: PaxosClient, signal: AbortSignal): Promise<boolean> {
  const untilMs = performance.now() + MAX_WAIT_MS;
  let names = client.nodes;
  while (!signal.aborted && performance.now() < untilMs) {
    const answers = answersOf(await askNodes(client, { timeoutMs: STATUS_MS, reach: false }, names));
    names = answers.filter(({ troubles }) => troubles.some(({ code }) => code === "restoring")).map(({ name }) => name);
    if (names.length === 0) return true;
    await sleep(POLL_MS);
  }
  return false;
}
