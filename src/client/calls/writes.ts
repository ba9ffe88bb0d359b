// The requests that change the cluster: updates, removals of members, and moves of the instance number.
import type { Update } from "../../store/entry.ts";
import { BRIEF_STATUS, type ClientResponse, type StatusResult } from "../../protocol/requests.ts";
import { idempotencyKeyError, stepsTooLarge, tooLarge } from "../../store/limits.ts";
import { isRenewal, type Step } from "../../store/steps.ts";
import { judgeOpened, judgeProposed, nodeTimeoutMs, outcomeOf, timeoutOutcome } from "../transport/answers.ts";
import type { Verdict } from "../transport/failover.ts";
import { LARGE_BYTES, largeBytesOf, writeTimeoutMs } from "../transport/large_writes.ts";
import { type CallOptions, DEFAULT_TIMEOUT_MS, type ProposeOptions } from "../api/options.ts";
import { callTimeoutOf, tokenIn } from "../api/on_behalf.ts";
import type { ProposeOutcome } from "../api/outcomes.ts";
import type { Router } from "../routing/router.ts";
import { OTHER_CLUSTER } from "./same_cluster.ts";
import { MAX_OUTSTANDING } from "../routing/sessions.ts";

const MAY_BE_CHOSEN = "the value may still be chosen";
const MAY_BE_REMOVED = "the member may still be removed";

/**
 * The option that lets a transaction write a machine's items. It is a symbol, because it is not part of the API.
 */
export const RESTORES: unique symbol = Symbol("restores");

/** The option with further fields of a command's update. */
export const COMMAND_FIELDS: unique symbol = Symbol("command fields");

type CommandFields = Pick<Update, "idempotencyKey" | "batch">;

/** Returns the options of `propose` for a command that may have an idempotency key. */
export function idempotencyOptions(idempotencyKey: string | undefined): object {
  return idempotencyKey === undefined ? {} : { [COMMAND_FIELDS]: { idempotencyKey } };
}

/** Proposes one update in a session, so that it is applied only once however often it is sent. */
export async function proposeUpdate(
  router: Router,
  value: string | null,
  options: ProposeOptions,
  steps?: readonly Step[],
  quota?: number,
): Promise<ProposeOutcome> {
  if (router.refuses(options)) return await notSent(router);
  const { node, timeoutMs = writeTimeoutMs(steps ?? value), key, expect, expectInstance } = options;
  const untilMs = performance.now() + timeoutMs;
  const waitedMs = (): number => router.waitedMs(callTimeoutOf(options, timeoutMs), untilMs);
  const { epoch } = router.tracker;
  const nodes = await router.candidates(node);
  const command = {
    value,
    ...(key !== undefined && { key }),
    ...(expect !== undefined && { expect }),
    ...(expectInstance !== undefined && { expectInstance }),
    ...(steps && { steps }),
    ...(RESTORES in options && { restores: true as const }),
    ...(quota !== undefined && { quota }),
    ...(COMMAND_FIELDS in options && options[COMMAND_FIELDS] as CommandFields),
  };
  const keyError = command.idempotencyKey === undefined ? null : idempotencyKeyError(command.idempotencyKey);
  if (keyError !== null) {
    return { outcome: "not_chosen", reason: keyError, cause: "refused", code: "argument", node: null };
  }
  const largeBytes = largeBytesOf(command);
  const sizeError = steps ? stepsTooLarge(steps, largeBytes) : tooLarge(largeBytes);
  if (sizeError !== null) return { outcome: "not_chosen", reason: sizeError, cause: "too_large", node: null };
  if (!await router.sessions.acquire(timeoutMs)) {
    const reason = `${MAX_OUTSTANDING} proposals from this client are in flight: retry when some have finished`;
    return { outcome: "not_chosen", reason, cause: "busy", node: null };
  }
  const enteredMs = performance.now();
  let session = router.sessions.next();
  let isReusable = false;
  try {
    if (session === null) {
      const open = { operation: "open", ...(isRenewal(steps) && { renews: true }) } as const;
      const opened = await router.ask(nodes, open, untilMs, judgeOpened);
      if (opened === null && router.isStopping) return await notSent(router);
      if (opened === null) return timeoutOutcome(nodes, waitedMs(), MAY_BE_CHOSEN);
      const { value: tag, allRefused } = opened;
      // Unless all nodes have refused, report `busy`, because a node that has not answered may accept a retry.
      if ("outcome" in tag) return allRefused || tag.denied ? tag : { ...tag, cause: "busy" };
      session = [...tag, 1];
    }
    // Find the master before sending a large update, because after a redirect it would cross the link a second time.
    const mayBeRedirected = largeBytes >= LARGE_BYTES &&
      ![router.lastWriter, router.exchange.options.local?.name].includes(nodes[0]);
    const status = mayBeRedirected ? await firstStatus(router, nodes, untilMs) : null;
    const namesWrite = expectInstance !== undefined || steps?.some((step) => "ifRevision" in step && step.ifRevision);
    if (namesWrite && epoch !== router.tracker.epoch) return OTHER_CLUSTER;
    if (router.isStopping && router.exchange.closed) return await notSent(router);
    const update: Update = { ...command, session };
    const request = {
      operation: "propose",
      update,
      timeoutMs: nodeTimeoutMs(untilMs - performance.now()),
      ...tokenIn(options),
    } as const;
    const first = status?.master ?? status?.node;
    const order = first !== undefined && router.nodes.has(first) ? [...new Set([first, ...nodes])] : nodes;
    const answer = await router.ask(order, request, untilMs, judgeProposed);
    const outcome = outcomeOf(answer, nodes, waitedMs(), MAY_BE_CHOSEN);
    if (outcome.outcome === "chosen") router.lastWriter = outcome.node;
    // Discard the session after "unknown" (it may have expired) and after overload (it may be permanently refused).
    isReusable = outcome.outcome === "chosen" ||
      (outcome.outcome === "not_chosen" && (outcome.cause !== "busy" || outcome.code === "unavailable"));
    return outcome;
  } finally {
    router.sessions.release(isReusable ? session : null, performance.now() - enteredMs);
  }
}

async function notSent(router: Router): Promise<ProposeOutcome> {
  return { outcome: "not_chosen", ...await router.stopRefusal(), node: null };
}

async function firstStatus(
  router: Router,
  nodes: readonly string[],
  untilMs: number,
): Promise<(ClientResponse & StatusResult) | null> {
  const found = await router.ask(nodes, BRIEF_STATUS, untilMs, (response) => ({
    kind: "final",
    value: response.result === "status" ? response : null,
  }));
  return found?.value ?? null;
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
  if (!asked?.value) return timeoutOutcome(nodes, timeoutMs, MAY_BE_REMOVED);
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
