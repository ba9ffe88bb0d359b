// The requests that change the cluster: updates, removals of members, and moves of the instance number.
import { BRIEF_STATUS, type ClientResponse, type ProposeRequest, type StatusResult } from "../../protocol/requests.ts";
import { idempotencyKeyError, MAX_QUOTA_BYTES, MIN_QUOTA_BYTES, stepsTooLarge, tooLarge } from "../../store/limits.ts";
import { isRenewal, type Step } from "../../store/steps.ts";
import { type CallOptions, callTimeoutOf, DEFAULT_TIMEOUT_MS, type ProposeOptions, tokenIn } from "../api/options.ts";
import type { ProposeOutcome } from "../api/outcomes.ts";
import type { Router } from "../routing/router.ts";
import { MAX_OUTSTANDING } from "../routing/sessions.ts";
import {
  judgeOpened,
  judgeProposed,
  judgeStatus,
  noAnswer,
  nodeTimeoutMs,
  type Verdict,
} from "../transport/answers.ts";
import type { BestResponse } from "../transport/failover.ts";
import { largeBytesOf, writeTimeoutMs } from "../transport/timing.ts";

const MAY_BE_CHOSEN = "the value may still be chosen";
const MAY_BE_REMOVED = "the member may still be removed";

/**
 * The option that lets a transaction write a machine's items. It is a symbol, because it is not part of the API.
 */
export const RESTORES: unique symbol = Symbol("restores");

/** The option with further fields of a command's update. */
export const COMMAND_FIELDS: unique symbol = Symbol("command fields");

/** The outcome of a write whose condition names an instance of an earlier cluster. */
export const OTHER_CLUSTER: ProposeOutcome = {
  outcome: "not_chosen",
  reason: "the cluster was recovered or re-created since the value was read: read it again",
  cause: "condition",
  node: null,
};

type Update = Omit<ProposeRequest["update"], "session">;
/** An update that has no session yet. */
type Write = { -readonly [Field in keyof Update]: Update[Field] };

/** Returns the options of `propose` for a command that may have an idempotency key. */
export function idempotencyOptions(idempotencyKey: string | undefined): object {
  return idempotencyKey === undefined ? {} : { [COMMAND_FIELDS]: { idempotencyKey } };
}

/** Proposes a value or a command, and repeats that while the state machine is unavailable. */
export async function proposeValue(
  router: Router,
  value: string | null,
  options: ProposeOptions & { readonly [COMMAND_FIELDS]?: Partial<Write> },
): Promise<ProposeOutcome> {
  const { timeoutMs = writeTimeoutMs(value), key, expect, expectInstance } = options;
  const untilMs = performance.now() + timeoutMs;
  const write: Write = { value };
  if (key !== undefined) write.key = key;
  if (expect !== undefined) write.expect = expect;
  if (expectInstance !== undefined) write.expectInstance = expectInstance;
  const { idempotencyKey } = Object.assign(write, options[COMMAND_FIELDS]);
  const reason = idempotencyKey === undefined ? null : idempotencyKeyError(idempotencyKey);
  if (reason !== null) return { outcome: "not_chosen", reason, cause: "refused", code: "argument", node: null };
  const outcome = await proposeUpdate(router, write, options);
  if (outcome.outcome !== "not_chosen" || outcome.code !== "unavailable") return outcome;
  const attempt = (options: CallOptions) => proposeUpdate(router, write, options);
  return await router.retryUnavailable<ProposeOutcome>(outcome, options, timeoutMs, untilMs, attempt);
}

export function proposeSteps(router: Router, steps: readonly Step[], options: CallOptions): Promise<ProposeOutcome> {
  return proposeUpdate(
    router,
    RESTORES in options ? { value: null, steps, restores: true } : { value: null, steps },
    options,
  );
}

export async function setQuota(router: Router, quota: number, options: CallOptions): Promise<ProposeOutcome> {
  if (!Number.isInteger(quota) || quota < MIN_QUOTA_BYTES || quota > MAX_QUOTA_BYTES) {
    throw new RangeError(
      `the quota is ${quota}: use a whole number of bytes from ${MIN_QUOTA_BYTES} to ${MAX_QUOTA_BYTES}`,
    );
  }
  return await proposeUpdate(router, { value: null, steps: [], quota }, options);
}

/**
 * Proposes one update in a session, so that it is applied only once however often it is sent. If a session is idle, the
 * request leaves before this returns.
 */
export async function proposeUpdate(router: Router, write: Write, options: CallOptions): Promise<ProposeOutcome> {
  if (router.refuses(options)) return await notSent(router);
  const { sessions, tracker, tracker: { epoch } } = router;
  const { steps } = write;
  const largeBytes = largeBytesOf(write);
  const { node, timeoutMs = writeTimeoutMs(write, largeBytes) } = options;
  let acquiredAtMs = performance.now();
  const untilMs = acquiredAtMs + timeoutMs;
  const nodes = node === undefined ? router.nodes.candidates() : await router.candidates(node);
  const sizeError = largeBytes === 0 ? null : steps ? stepsTooLarge(steps, largeBytes) : tooLarge(largeBytes);
  if (sizeError !== null) return { outcome: "not_chosen", reason: sizeError, cause: "too_large", node: null };
  if (!sessions.tryAcquire()) {
    const reason = `${MAX_OUTSTANDING} proposals from this client are in flight: retry when some have finished`;
    if (!await sessions.waitForSlot(timeoutMs)) return { outcome: "not_chosen", reason, cause: "busy", node: null };
    acquiredAtMs = performance.now();
  }
  const withoutDecision = (answer: BestResponse<ProposeOutcome> | null): ProposeOutcome => {
    const outcome = outcomeOf(
      answer,
      nodes,
      router.waitedMs(callTimeoutOf(options, timeoutMs), untilMs),
      MAY_BE_CHOSEN,
    );
    return outcome.outcome === "unknown" ? { ...outcome, reason: router.withAuthFailure(outcome.reason) } : outcome;
  };
  let session = sessions.next(acquiredAtMs);
  let isReusable = false;
  try {
    if (session === null) {
      const open = { operation: "open", ...(isRenewal(steps) && { renews: true }) } as const;
      const opened = await router.ask(nodes, open, untilMs, judgeOpened);
      if (opened === null) return router.isStopping ? await notSent(router) : withoutDecision(null);
      const { value: tag, allRefused } = opened;
      // Unless all nodes have refused, report `busy`, because a node that has not answered may accept a retry.
      if ("outcome" in tag) return allRefused || tag.denied ? tag : { ...tag, cause: "busy" };
      session = [...tag, 1];
    }
    const mayBeRedirected = largeBytes > 0 && nodes[0] !== router.lastWriter &&
      nodes[0] !== router.exchange.local?.name;
    const order = mayBeRedirected ? await masterFirst(router, nodes, untilMs) : nodes;
    if (epoch !== tracker.epoch && namesEarlierWrite(write)) return OTHER_CLUSTER;
    if (router.isStopping && router.exchange.closed) return await notSent(router);
    const request = {
      operation: "propose",
      update: { ...write, session },
      timeoutMs: nodeTimeoutMs(untilMs - performance.now()),
      ...tokenIn(options),
    } as const;
    const answer = await router.ask(order, request, untilMs, judgeProposed, { largeBytes });
    const outcome = answer?.kind === "final" ? answer.value : withoutDecision(answer);
    if (outcome.outcome === "chosen") router.lastWriter = outcome.node;
    // Discard the session after "unknown" (it may have expired) and after overload (it may be permanently refused).
    isReusable = outcome.outcome === "chosen" ||
      (outcome.outcome === "not_chosen" && (outcome.cause !== "busy" || outcome.code === "unavailable"));
    return outcome;
  } finally {
    sessions.release(isReusable ? session : null, acquiredAtMs);
  }
}

function namesEarlierWrite({ expectInstance, steps = [] }: Write): boolean {
  return expectInstance !== undefined || steps.some((step) => "ifRevision" in step && step.ifRevision);
}

/** Finds the master before a large update is sent, because after a redirect it would cross the link a second time. */
async function masterFirst(router: Router, nodes: readonly string[], untilMs: number): Promise<readonly string[]> {
  const status = (await router.ask(nodes, BRIEF_STATUS, untilMs, judgeStatus))?.value;
  const first = status?.master ?? status?.node;
  return first !== undefined && router.nodes.has(first) ? [...new Set([first, ...nodes])] : nodes;
}

/** A refusal is final only if every contacted node has refused. `caveat` says what may still happen otherwise. */
function outcomeOf(
  found: BestResponse<ProposeOutcome> | null,
  nodes: readonly string[],
  timeoutMs: number,
  caveat: string,
): ProposeOutcome {
  if (found === null) return { outcome: "unknown", reason: `${noAnswer(nodes, timeoutMs)}; ${caveat}`, node: null };
  if (found.kind !== "refusal" || found.allRefused || found.value.outcome === "chosen") return found.value;
  const reason = `node ${found.node} refused: ${found.value.reason}; not every node answered, so ${caveat}`;
  return { outcome: "unknown", reason, node: null };
}

async function notSent(router: Router): Promise<ProposeOutcome> {
  return { outcome: "not_chosen", ...await router.stopRefusal(), node: null };
}

export async function removeMember(
  router: Router,
  member: string,
  options: CallOptions & { readonly force?: boolean },
): Promise<ProposeOutcome> {
  if (router.isStopping) return await notSent(router);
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
  if (!asked?.value) return outcomeOf(null, nodes, timeoutMs, MAY_BE_REMOVED);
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
  const outcome = outcomeOf(answer, [asked.node], timeoutMs, MAY_BE_REMOVED);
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
