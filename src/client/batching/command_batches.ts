import { batchCommand } from "../../machine/run/call.ts";
import type { BatchCommand, BatchResult } from "../../store/operations.ts";
import { COMPLETES } from "../api/options.ts";
import { COMMAND_FIELDS, NOT_ITS_TURN, proposeUpdate, retryValue } from "../calls/writes.ts";
import { fromJson } from "../../common/json.ts";
import { idempotencyKeyError, MAX_BATCH_BYTES } from "../../store/limits.ts";
import { judgeProposed } from "../transport/answers.ts";
import type { ProposeOutcome } from "../api/outcomes.ts";
import type { CallOrder, Turn } from "../routing/call_order.ts";
import type { Router } from "../routing/router.ts";
import { MAX_OUTSTANDING } from "../routing/sessions.ts";
import { type Job, type QueuedCall, TurnQueue } from "./turn_queue.ts";
import { valueBytes } from "../../store/sizes.ts";

/** With less time left, a command is not sent again, because a timeout would make its outcome unknown. */
const MIN_LEFT_MS = 20;
/** Allows for results that are longer than the earlier ones. */
const RESULT_MARGIN = 1.5;
/** The space in a datagram for the name of a predecessor. */
const PREDECESSOR_BYTES = 70;
/**
 * A batch for the node in this process needs no datagram, so its commands may be this many times as long. It stays
 * below `SMALL_BYTES`, and so never waits for flow control.
 */
const LOCAL_FACTOR = 5;
const TOO_LATE: Extract<ProposeOutcome, { outcome: "not_chosen" }> = {
  outcome: "not_chosen",
  reason: "the cluster has not taken the command in time: try again, or raise timeoutMs",
  cause: "busy",
  node: null,
};

type Chosen = Extract<ProposeOutcome, { outcome: "chosen" }>;

/** `turn` is set for the rest of a batch, which keeps the batch's place. */
type Command = QueuedCall & { readonly lane: CommandLane; readonly turn?: Turn | undefined };
type CommandJob = Job<Command, ProposeOutcome>;

/**
 * The commands of one connection. One that is `unavailable` while others can run steps aside into a second lane, so
 * that it does not stall a shared connection. Later commands of the same name follow it there. Once that lane moves
 * again, all commands wait for it to drain, or a steady stream would keep it open for ever.
 */
export class CommandLane {
  /** Why the commands wait, if the last one that a node has answered was `unavailable`. */
  refusal: ProposeOutcome | undefined;
  /** The names that have stepped aside, each with its last turn and its refusal. It is also the second lane. */
  readonly waiting = new Map<string, { readonly turn: Turn; readonly refusal: ProposeOutcome }>();
  /** Whether the second lane is open, and its last command has not been `unavailable`. */
  isDraining = false;

  /** Returns why a command of this name cannot be sent from the first lane now. */
  refusalOf(name: string): ProposeOutcome | undefined {
    return (this.isDraining ? this.waiting.values().next().value : this.waiting.get(name))?.refusal;
  }

  /** Exchanges the turn of a command for one in the second lane. */
  stepAside(order: CallOrder, name: string, old: Turn, refusal: ProposeOutcome): Turn {
    const turn = order.take([this.waiting])!;
    this.waiting.set(name, { turn, refusal });
    turn.closed.push(() => {
      if (this.waiting.get(name)?.turn === turn) this.waiting.delete(name);
      this.isDraining &&= this.waiting.size > 0;
    });
    old.end();
    return turn;
  }
}

/** Sends the commands of one turn as one update, which saves a session, a request and a transaction for each. */
export class CommandBatches extends TurnQueue<Command, ProposeOutcome> {
  constructor(router: Router) {
    super(router, MAX_BATCH_BYTES - PREDECESSOR_BYTES);
  }

  async sendAlone({ name, text, options, lane, turn: given }: Command): Promise<ProposeOutcome> {
    const { router, router: { order } } = this;
    // A command that a stopping node refuses must not hold up those that are still queued.
    const first = given ?? (router.refuses(options) ? null : order.take([lane]));
    if (first !== null) first.detour = () => lane.refusalOf(name);
    let turn = first;
    let refusals = 0;
    try {
      return await retryValue(router, text, options, async (write, options) => {
        const outcome = await proposeUpdate(router, write, options, turn);
        if (outcome === NOT_ITS_TURN) return lane.refusal ?? outcome;
        const mustWait = outcome.outcome === "not_chosen" && outcome.code === "unavailable";
        lane.refusal = mustWait ? outcome : undefined;
        if (turn !== first) lane.isDraining = !mustWait;
        if (!mustWait || lane.isDraining) return outcome;
        // One refusal does not show that others can run: the machine may have reopened just after it.
        const canOthersRun = !outcome.stopsAll && ++refusals > 1;
        if (turn !== null && turn === first && (canOthersRun || lane.waiting.size > 0)) {
          turn = lane.stepAside(order, name, turn, outcome);
        }
        return outcome;
      });
    } finally {
      turn?.end();
    }
  }

  /**
   * The first commands of a name go alone, because their results may be too long for a batch. In a burst, those that
   * must wait for a session anyway take that risk.
   */
  protected weightOf(call: Command, knownBytes: number | undefined, position: number): number {
    const resultBytes = knownBytes ?? (position < MAX_OUTSTANDING ? Infinity : 0);
    const command = commandOf(call);
    const isValid = command[1] === undefined || idempotencyKeyError(command[1]) === null;
    if (!isValid || call.text.length > MAX_BATCH_BYTES || call.text.startsWith('[".')) return Infinity;
    const { nodes, exchange } = this.router;
    const factor = nodes.preferred === exchange.local?.name ? LOCAL_FACTOR : 1;
    return Math.max((valueBytes(command) + 1) / factor, RESULT_MARGIN * resultBytes);
  }

  protected unitsOf(outcome: ProposeOutcome): number {
    const text = outcome.outcome === "chosen" ? outcome.result : outcome.reason;
    return (text?.length ?? 0) > MAX_BATCH_BYTES ? MAX_BATCH_BYTES : valueBytes(JSON.stringify(text));
  }

  protected async sendBatch(jobs: readonly CommandJob[], timeoutMs: number): Promise<void> {
    const calls = jobs.map(({ call }) => call);
    const turn = this.router.order.take([...new Set(calls.map(({ lane }) => lane))]);
    if (turn !== null) turn.detour = () => this.#detourOf(calls);
    try {
      const untilMs = performance.now() + timeoutMs;
      const write = { value: batchCommand(crypto.randomUUID().slice(0, 8)), batch: calls.map(commandOf) };
      const whole = await proposeUpdate(this.router, write, { timeoutMs, [COMPLETES]: true } as object, turn);
      this.#settle(jobs, whole, turn, untilMs - performance.now());
    } finally {
      turn?.end();
    }
  }

  /**
   * Returns why a batch that waits for its turn must not be sent. When a node cuts a batch short, it refuses all that
   * follow it. They would be sent again after each cut, so their commands go alone while batches are paused.
   */
  #detourOf(calls: readonly Command[]): ProposeOutcome | undefined {
    return calls.map(({ lane, name }) => lane.refusalOf(name)).find(Boolean) ?? (this.isPaused ? TOO_LATE : undefined);
  }

  /** Gives each command its outcome, or sends it again alone. */
  #settle(jobs: readonly CommandJob[], whole: ProposeOutcome, turn: Turn | null, leftMs: number): void {
    if (whole.outcome === "unknown") return jobs.forEach(({ resolve }) => resolve({ ...whole }));
    if (whole === NOT_ITS_TURN) return jobs.forEach(({ call, resolve }) => resolve(call.lane.refusal ?? whole));
    const results = whole.outcome === "chosen" ? fromJson<BatchResult[]>(whole.result!) : [];
    this.noteBatch(results.length === jobs.length);
    jobs.slice(0, results.length).forEach(({ call, resolve }, at) => {
      const outcome = outcomeOf(results[at]!, whole as Chosen);
      this.noteAnswer(call.name, this.unitsOf(outcome));
      resolve(outcome);
    });
    const tooLate = { ...TOO_LATE, node: whole.node };
    for (const { call, resolve } of jobs.slice(results.length)) {
      if (leftMs >= MIN_LEFT_MS) this.repeatAlone({ call: { ...call, turn: turn?.insertBefore() }, resolve }, leftMs);
      else resolve({ ...whole.outcome === "not_chosen" ? whole : tooLate });
    }
  }
}

function commandOf({ text, options }: Command): BatchCommand {
  const key = Reflect.get(options, COMMAND_FIELDS)?.idempotencyKey;
  return key === undefined ? [text] : [text, key];
}

function outcomeOf(result: BatchResult, whole: Chosen): ProposeOutcome {
  if (typeof result === "string" || result === null) return { ...whole, result };
  const [code, text, data] = result;
  const { instanceNumber, node } = whole;
  const refusal = { outcome: "not_chosen", cause: "refused", text, code, ...(data && { data }) } as const;
  return judgeProposed({ result: "proposed", ...refusal, instanceNumber, node, requestId: "" }).value;
}
