// Keeps the entries with which new nodes admit each other out of the demo's first round.
import type { PaxosClient, StatusResult } from "../../client/client.ts";

const POLL_MS = 20;

/**
 * Waits until every node knows that all are admitted, and returns the next instance; `null` on a timeout. An initial member votes, and
 * says that it is ready, before its admission is chosen.
 */
export async function awaitBootstrap(
  client: Pick<PaxosClient, "status">,
  names: readonly string[],
  timeoutMs: number,
): Promise<number | null> {
  const untilMs = performance.now() + timeoutMs;
  for (;;) {
    const reports = await Promise.all(names.map((name) => client.status(name, { timeoutMs })));
    if (reports.every(isBootstrapped)) return Math.max(...reports.map(({ nodeInstanceNumber }) => nodeInstanceNumber));
    if (performance.now() >= untilMs) return null;
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

function isBootstrapped(status: StatusResult | null): status is StatusResult {
  return status !== null && status.members.every(({ memory }) => memory !== null) && !status.rules?.next;
}
