// Waits for the demo's nodes to reach a state.
import type { PaxosClient, StatusResult } from "../../client/client.ts";
import { pollUntil } from "../shared/poll.ts";

const POLL_MS = 20;
/** A node that the user has killed delays each poll by this long. */
const ANSWER_TIMEOUT_MS = 500;

/** In the order of the names; `null` for a node that did not answer. */
type Statuses = readonly (StatusResult | null)[];

/** Polls the nodes until their statuses satisfy the condition, and returns those; `null` on a timeout. */
export function awaitStatus(
  client: Pick<PaxosClient, "status">,
  names: readonly string[],
  timeoutMs: number,
  condition: (statuses: Statuses) => boolean,
): Promise<Statuses | null> {
  const attempt = async () => {
    const statuses = await Promise.all(names.map((name) => client.status(name, { timeoutMs: ANSWER_TIMEOUT_MS })));
    return condition(statuses) ? statuses : null;
  };
  return pollUntil(attempt, timeoutMs, POLL_MS);
}

/** Waits until every node votes, and returns the next instance; `null` on a timeout. */
export async function awaitBootstrap(
  client: Pick<PaxosClient, "status">,
  names: readonly string[],
  timeoutMs: number,
): Promise<number | null> {
  const statuses = await awaitStatus(client, names, timeoutMs, (all) => all.every((status) => status?.votes));
  return statuses === null ? null : newestInstance(statuses);
}

export function newestInstance(statuses: Statuses): number {
  return Math.max(...statuses.map((status) => status?.nodeInstanceNumber ?? 0));
}
