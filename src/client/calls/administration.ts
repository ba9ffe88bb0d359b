// The requests of an operator: a new quota, the removal of a member, and a move of the instance number.
import type { ClientResponse, StatusResult } from "../../protocol/requests.ts";
import { MAX_QUOTA_BYTES, MIN_QUOTA_BYTES } from "../../store/limits.ts";
import { type CallOptions, DEFAULT_TIMEOUT_MS } from "../api/options.ts";
import type { ProposeOutcome } from "../api/outcomes.ts";
import type { Router } from "../routing/router.ts";
import { judgeProposed, nodeTimeoutMs, type Verdict } from "../transport/answers.ts";
import { outcomeOf } from "../transport/failover.ts";
import { proposeUpdate, refusalOfWrite } from "./writes.ts";

const MAY_BE_REMOVED = "the member may still be removed";

export async function setQuota(router: Router, quota: number, options: CallOptions): Promise<ProposeOutcome> {
  if (!Number.isInteger(quota) || quota < MIN_QUOTA_BYTES || quota > MAX_QUOTA_BYTES) {
    throw new RangeError(
      `the quota is ${quota}: use a whole number of bytes from ${MIN_QUOTA_BYTES} to ${MAX_QUOTA_BYTES}`,
    );
  }
  return await proposeUpdate(router, { value: null, steps: [], quota }, options, null);
}

export async function removeMember(
  router: Router,
  member: string,
  options: CallOptions & { readonly force?: boolean },
): Promise<ProposeOutcome> {
  const refusal = refusalOfWrite(router, options);
  if (refusal !== null) return await refusal;
  const { node, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
  const untilMs = performance.now() + timeoutMs;
  const nodes = await router.candidates(node);
  const judge = (response: ClientResponse): Verdict<StatusResult | null> => {
    const status = router.learnMembers(response);
    if (status === null) return { value: null, kind: "refusal" };
    const hasQuorum = status.votes && 2 * (status.voters ?? status.members).length > status.members.length;
    return { value: status, kind: hasQuorum ? "final" : "inconclusive" };
  };
  const asked = await router.ask(nodes, { operation: "status", reach: true }, untilMs, judge);
  if (!asked?.value) return outcomeOf(null, nodes, router.waitedMs(timeoutMs, untilMs), MAY_BE_REMOVED);
  const found = asked.value.members.find(({ name }) => name === member);
  if (found === undefined) {
    const names = asked.value.members.map(({ name }) => name).join(", ");
    return { outcome: "not_chosen", reason: `${member} is no member: the members are ${names}`, node: asked.node };
  }
  const sentAtMs = performance.now();
  const nodeMs = nodeTimeoutMs(untilMs - sentAtMs);
  const request = { operation: "remove", member, memory: found.memory, timeoutMs: nodeMs } as const;
  const force = options.force && { force: true } as const;
  // Only one node is asked, because a refusal is final only if no other node works on the request.
  const answer = await router.ask([asked.node], { ...request, ...force }, untilMs, judgeProposed);
  const outcome = outcomeOf(answer, [asked.node], router.waitedMs(timeoutMs, untilMs), MAY_BE_REMOVED);
  if (answer === null || outcome.outcome !== "not_chosen") return outcome;
  // A node that has restarted may have proposed an earlier copy of the request, and forgotten it.
  for (const name of new Set([asked.node, answer.node])) {
    const after = await router.ask([name], { operation: "status", reach: false }, untilMs, judge);
    if (after?.value && after.value.uptimeMs >= performance.now() - sentAtMs) continue;
    const reason = `${outcome.reason}; node ${name} may have restarted meanwhile, so ${MAY_BE_REMOVED}`;
    return { outcome: "unknown", reason, node: name };
  }
  return outcome;
}

export async function advanceInstance(
  router: Router,
  instanceNumber: number,
  options: CallOptions,
): Promise<ProposeOutcome> {
  const { node, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
  const nodes = await router.candidates(node);
  const request = { operation: "advance", instanceNumber, timeoutMs: nodeTimeoutMs(timeoutMs) } as const;
  const untilMs = performance.now() + timeoutMs;
  const answer = await router.ask(nodes, request, untilMs, judgeProposed);
  return outcomeOf(answer, nodes, router.waitedMs(timeoutMs, untilMs), "the instance number may still move");
}
