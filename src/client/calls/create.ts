// Creates a cluster. The nodes decide whether that is safe, so this only asks them until the cluster serves.
import type { ClientResponse, StatusResult } from "../../protocol/requests.ts";
import { sleep } from "../../system/platform/steady_timers.ts";
import { type CallOptions, DEFAULT_TIMEOUT_MS } from "../api/options.ts";
import type { CreateOutcome } from "../api/outcomes.ts";
import type { Router } from "../routing/router.ts";

/**
 * How long one request may take, so that a silent node does not use up the whole timeout. A distant node needs several
 * round trips, and polls its peers before it answers.
 */
const ANSWER_MS = 3000;
const PAUSE_MS = 50;

type Status = StatusResult & Pick<ClientResponse, "clusterId" | "node">;

export async function createCluster(router: Router, options: CallOptions): Promise<CreateOutcome> {
  const { timeoutMs = DEFAULT_TIMEOUT_MS } = options;
  const untilMs = performance.now() + timeoutMs;
  let hasAsked = false;
  let reason: string | undefined;
  do {
    const answerMs = Math.max(Math.min(ANSWER_MS, untilMs - performance.now()), PAUSE_MS);
    const { statuses, silent } = await askAll(router, answerMs);
    const clusterIds = new Set(statuses.flatMap(({ clusterId }) => clusterId ?? []));
    // A distant node may know only of its own vote, because its poll ends too soon.
    const voters = new Set(statuses.flatMap(({ voters = [] }) => voters));
    const serving = statuses.find(({ votes, members }) => votes && 2 * voters.size > members.length);
    if (clusterIds.size > 1) {
      return { outcome: "refused", reason: `the nodes belong to ${clusterIds.size} different clusters` };
    }
    if (serving !== undefined) return { outcome: hasAsked ? "created" : "exists", clusterId: serving.clusterId! };
    const member = statuses.find(({ clusterId }) => clusterId !== undefined);
    if (member !== undefined) {
      reason = `node ${member.node} belongs to the cluster with ID ${member.clusterId}, which has no quorum`;
    } else if (silent.length > 0) {
      // The last requests may have had too little time, so their silence must not hide the real reason.
      if (answerMs === ANSWER_MS || reason === undefined) {
        reason = `all initial members must be running, and there is no answer from ${silent.join(", ")}`;
      }
    } else {
      const { node, memory } = statuses[0]!;
      const response = await router.exchange.ask(node, { operation: "create", memory: memory! }, answerMs);
      hasAsked = true;
      if (response?.result === "refused") reason = response.reason;
    }
    await sleep(PAUSE_MS);
  } while (performance.now() < untilMs && !router.exchange.closed);
  return { outcome: "unknown", reason: reason ?? "the nodes have not confirmed it in time" };
}

async function askAll(router: Router, timeoutMs: number): Promise<{ statuses: Status[]; silent: string[] }> {
  const { names } = router.nodes;
  const ask = (name: string) => router.exchange.ask(name, { operation: "status", reach: true }, timeoutMs);
  const responses = await Promise.all(names.map(ask));
  return {
    statuses: responses.filter((response) => response?.result === "status"),
    silent: names.filter((_, index) => responses[index]?.result !== "status"),
  };
}
