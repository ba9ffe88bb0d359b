// Sends updates: each in a session, and in the order of its call.
import { BRIEF_STATUS, type ProposeRequest } from "../../protocol/requests.ts";
import { idempotencyKeyError, stepsTooLarge, tooLarge } from "../../store/limits.ts";
import type { RangeChange, SessionTag } from "../../store/operations.ts";
import { isRenewal, type Step } from "../../store/steps.ts";
import { within } from "../../system/platform/within.ts";
import {
  type CallOptions,
  callTimeoutOf,
  DEFAULT_TIMEOUT_MS,
  type ProposeOptions,
  RESERVE_SHARE,
  timeoutError,
  tokenIn,
} from "../api/options.ts";
import type { ProposeOutcome } from "../api/outcomes.ts";
import type { Turn } from "../routing/call_order.ts";
import type { Router } from "../routing/router.ts";
import { MAX_OUTSTANDING } from "../routing/sessions.ts";
import { judgeClosed, judgeOpened, judgeProposed, judgeStatus, nodeTimeoutMs } from "../transport/answers.ts";
import { type BestResponse, outcomeOf } from "../transport/failover.ts";
import { largeBytesOf, writeTimeoutMs } from "../transport/timing.ts";

const MAY_BE_CHOSEN = "the value may still be chosen";

/**
 * The option that lets a transaction write a machine's items. It is a symbol, because it is not part of the API.
 */
export const RESTORES: unique symbol = Symbol("restores");

/** The option with the `RangeChange` of a transaction. */
export const CHANGES_RANGE: unique symbol = Symbol("changes range");

/** The option with further fields of a command's update. */
export const COMMAND_FIELDS: unique symbol = Symbol("command fields");

/** The outcome of a write whose condition names an instance of an earlier cluster. */
export const OTHER_CLUSTER: ProposeOutcome = {
  outcome: "not_chosen",
  reason: "the cluster was recovered or re-created since the value was read: read it again",
  cause: "condition",
  node: null,
};

/** The outcome of a write whose time has run out behind an earlier one. */
export const NOT_ITS_TURN: ProposeOutcome = {
  outcome: "not_chosen",
  reason: "an earlier write of this client has not finished in time: try again, or raise timeoutMs",
  cause: "busy",
  node: null,
};
const OUT_OF_ORDER: ProposeOutcome = { ...NOT_ITS_TURN, code: "out_of_order" };

const NO_TIME = "the write was not sent, because it had no time left: try again, or raise timeoutMs";

const CUT_OFF: ProposeOutcome = {
  outcome: "unknown",
  reason: `the client was closed before the answer came; ${MAY_BE_CHOSEN}`,
  node: null,
};

type Update = Omit<ProposeRequest["update"], "session">;
/** An update that has no session yet. */
type Write = { -readonly [Field in keyof Update]: Update[Field] };

/** What the attempts of one update share. `nodes` is set if the call names a node. */
interface Job {
  readonly write: Write;
  readonly options: CallOptions;
  readonly turn: Turn | null;
  readonly nodes: readonly string[] | undefined;
  readonly epoch: number;
  readonly largeBytes: number;
  readonly timeoutMs: number;
  readonly untilMs: number;
}

/** Returns the options of `propose` for a command that may have an idempotency key. */
export function idempotencyOptions(idempotencyKey: string | undefined): object {
  return idempotencyKey === undefined ? {} : { [COMMAND_FIELDS]: { idempotencyKey } };
}

/** Proposes a value or a command in the order of the writes to its key. */
export async function proposeValue(
  router: Router,
  value: string | null,
  options: ProposeOptions,
): Promise<ProposeOutcome> {
  const turn = router.order.take([options.key ?? ""]);
  try {
    return await retryValue(router, value, options, (write, options) => proposeUpdate(router, write, options, turn));
  } finally {
    turn?.end();
  }
}

/** Proposes a value or a command with `propose`, and repeats that while the state machine is unavailable. */
export async function retryValue(
  router: Router,
  value: string | null,
  options: ProposeOptions & { readonly [COMMAND_FIELDS]?: Partial<Write> },
  propose: (write: Write, options: CallOptions) => Promise<ProposeOutcome>,
): Promise<ProposeOutcome> {
  const { timeoutMs = writeTimeoutMs(value), key, expect, expectInstance } = options;
  const untilMs = performance.now() + timeoutMs;
  const write: Write = { value };
  if (key !== undefined) write.key = key;
  if (expect !== undefined) write.expect = expect;
  if (expectInstance !== undefined) write.expectInstance = expectInstance;
  const { idempotencyKey } = Object.assign(write, options[COMMAND_FIELDS]);
  const reason = idempotencyKey === undefined ? null : idempotencyKeyError(idempotencyKey);
  if (reason !== null) return wrongArgument(reason);
  const outcome = await propose(write, options);
  if (outcome.outcome !== "not_chosen" || outcome.code !== "unavailable") return outcome;
  const attempt = (options: CallOptions) => propose(write, options);
  return await router.retryUnavailable<ProposeOutcome>(outcome, options, timeoutMs, untilMs, attempt);
}

export function proposeSteps(
  router: Router,
  steps: readonly Step[],
  options: CallOptions,
  turn: Turn | null,
): Promise<ProposeOutcome> {
  const write: Write = { value: null, steps };
  if (RESTORES in options) write.restores = true;
  if (CHANGES_RANGE in options) write.range = options[CHANGES_RANGE] as RangeChange;
  return proposeUpdate(router, write, options, turn);
}

/**
 * Proposes one update in a session, so that it is applied only once however often it is sent. If a session is idle, the
 * request leaves before this returns. The caller ends the turn.
 */
export async function proposeUpdate(
  router: Router,
  write: Write,
  options: CallOptions,
  turn: Turn | null,
): Promise<ProposeOutcome> {
  const refusal = refusalOfWrite(router, options);
  if (refusal !== null) return await refusal;
  const { epoch } = router.tracker;
  const { steps } = write;
  const largeBytes = largeBytesOf(write);
  const { node, timeoutMs = writeTimeoutMs(write, largeBytes) } = options;
  const untilMs = performance.now() + timeoutMs;
  const nodes = node === undefined ? undefined : await router.candidates(node);
  const sizeError = largeBytes === 0 ? null : steps ? stepsTooLarge(steps, largeBytes) : tooLarge(largeBytes);
  if (sizeError !== null) return { outcome: "not_chosen", reason: sizeError, cause: "too_large", node: null };
  const job = { write, options, turn, nodes, epoch, largeBytes, timeoutMs, untilMs };
  const lastStartMs = untilMs - RESERVE_SHARE * timeoutMs;
  do {
    if (turn?.ahead === "idle" && !await turn.waitWhile("idle", lastStartMs)) break;
    const outcome = (turn?.ahead === "first" && turn.detour?.()) || await attempt(router, job);
    if (outcome.outcome !== "not_chosen" || outcome.code !== "out_of_order") {
      if (turn !== null) turn.isStalled = outcome.outcome === "not_chosen" && outcome.code === "unavailable";
      return outcome;
    }
  } while (performance.now() < lastStartMs);
  return NOT_ITS_TURN;
}

/** Sends an update under a new tag. It takes a slot only after its predecessor, so a long lane lets others pass. */
async function attempt(router: Router, job: Job): Promise<ProposeOutcome> {
  const { write, write: { steps, batch }, options, turn, epoch, largeBytes, timeoutMs, untilMs } = job;
  const { order, sessions, tracker } = router;
  const { nodes = router.nodes.candidates() } = job;
  let acquiredAtMs = performance.now();
  if (!sessions.tryAcquire()) {
    const reason = `${MAX_OUTSTANDING} proposals from this client are in flight: retry when some have finished`;
    const hasSlot = await sessions.waitForSlot(untilMs - acquiredAtMs);
    if (!hasSlot) return { outcome: "not_chosen", reason, cause: "busy", node: null };
    acquiredAtMs = performance.now();
  }
  const withoutDecision = (answer: BestResponse<ProposeOutcome> | null): ProposeOutcome => {
    if (answer === null && router.exchange.closed && router.exchange.local === undefined) return { ...CUT_OFF };
    const outcome = outcomeOf(
      answer,
      nodes,
      router.waitedMs(callTimeoutOf(options, timeoutMs), untilMs),
      MAY_BE_CHOSEN,
    );
    return outcome.outcome === "unknown" ? { ...outcome, reason: router.withAuthFailure(outcome.reason) } : outcome;
  };
  let session = order.shouldAskAgain(turn, acquiredAtMs) ? null : sessions.next(acquiredAtMs);
  let isReusable = false;
  let mayBeApplied = false;
  let isChosen = false;
  const sentIn = tracker.epoch;
  turn?.report("preparing");
  try {
    if (session === null) {
      const open = { operation: "open", ...(isRenewal(steps) && { renews: true }) } as const;
      const opened = await router.ask(nodes, open, untilMs, judgeOpened);
      if (opened === null) return router.isStopping ? await notSent(router) : withoutDecision(null);
      const { value, kind, allRefused } = opened;
      // Unless all nodes have refused, report `busy`, because a node that has not answered may accept a retry.
      if ("outcome" in value) return allRefused || value.denied ? value : { ...value, cause: "busy" };
      if (kind === "final") order.takesAfter = value.takesAfter === true;
      session = [...value.session, 1];
    }
    const mayBeRedirected = largeBytes > 0 && nodes[0] !== router.lastWriter &&
      nodes[0] !== router.exchange.local?.name;
    const asked = mayBeRedirected ? await masterFirst(router, nodes, untilMs) : nodes;
    while (turn !== null && (turn.ahead === "preparing" || sessions.abandoned.size > 0)) {
      const waiting = sessions.abandoned.size > 0 ? closeAbandoned(router) : turn.waitWhile("preparing", untilMs);
      const failure = await within(untilMs - performance.now(), Promise.resolve(waiting).then((why) => why ?? true));
      if (typeof failure === "object") return failure;
      if (!failure || router.exchange.closed) return router.isStopping ? await notSent(router) : withoutDecision(null);
    }
    const ahead = turn?.ahead ?? "first";
    if (ahead === "idle" || turn?.detour?.() !== undefined) {
      // The next update gets the number that this one has not used.
      [session, isReusable] = [[session[0], session[1], session[2] - 1], true];
      return OUT_OF_ORDER;
    }
    const after = typeof ahead === "object" ? ahead : undefined;
    if (epoch !== tracker.epoch && namesEarlierWrite(write)) return OTHER_CLUSTER;
    if (router.exchange.closed) return await notSent(router);
    const request = {
      operation: "propose",
      update: { ...write, session },
      timeoutMs: nodeTimeoutMs(untilMs - performance.now()),
      ...tokenIn(options),
      ...(after && { after }),
    } as const;
    mayBeApplied = true;
    const asking = router.ask(asked, request, untilMs, judgeProposed, { largeBytes });
    turn?.report(batch === undefined ? { session } : { session, commands: batch.length }, after);
    const answer = await asking;
    const outcome = answer?.kind === "final" ? answer.value : withoutDecision(answer);
    mayBeApplied = outcome.outcome === "unknown";
    isChosen = outcome.outcome === "chosen";
    if (outcome.outcome === "chosen") router.lastWriter = outcome.node;
    // Discard the session after "unknown" (it may have expired) and after overload (it may be permanently refused).
    isReusable = outcome.outcome === "chosen" ||
      (outcome.outcome === "not_chosen" && (outcome.cause !== "busy" || outcome.code !== undefined));
    return outcome;
  } finally {
    if (mayBeApplied && turn !== null && sentIn === tracker.epoch) sessions.abandoned.add(session!);
    if (!isChosen) turn?.report("idle");
    sessions.release(isReusable ? session : null, acquiredAtMs);
  }
}

/** Sends an empty transaction in each abandoned session. Its higher number shuts the earlier update out. */
function closeAbandoned(router: Router): Promise<ProposeOutcome | undefined> {
  const { sessions } = router;
  const close = async (tag: SessionTag): Promise<ProposeOutcome | undefined> => {
    const update = { value: null, steps: [], session: [tag[0], tag[1], tag[2] + 1] } as const;
    const request = { operation: "propose", update, timeoutMs: nodeTimeoutMs(DEFAULT_TIMEOUT_MS) } as const;
    const untilMs = performance.now() + DEFAULT_TIMEOUT_MS;
    const found = await router.ask(router.nodes.candidates(), request, untilMs, judgeClosed);
    if (found?.value !== true) return found?.value;
    sessions.abandoned.delete(tag);
  };
  return sessions.closing ??= Promise.all([...sessions.abandoned].map(close))
    .then((failures) => failures.find(Boolean))
    .finally(() => sessions.closing = undefined);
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

/** Returns the outcome of a write that must not be sent; `null` if it may be. */
export function refusalOfWrite(router: Router, options: CallOptions): ProposeOutcome | Promise<ProposeOutcome> | null {
  const reason = timeoutError(options);
  if (reason !== null) return wrongArgument(reason);
  if (router.refuses(options)) return notSent(router);
  if (options.timeoutMs === undefined || options.timeoutMs > 0) return null;
  return { outcome: "not_chosen", reason: NO_TIME, cause: "busy", node: null };
}

function wrongArgument(reason: string): ProposeOutcome {
  return { outcome: "not_chosen", reason, cause: "refused", code: "argument", node: null };
}

async function notSent(router: Router): Promise<ProposeOutcome> {
  return { outcome: "not_chosen", ...await router.stopRefusal(), node: null };
}
