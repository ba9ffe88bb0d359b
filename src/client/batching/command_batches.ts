import { batchCommand } from "../../machine/run/call.ts";
import type { BatchCommand, BatchResult } from "../../store/operations.ts";
import { type CallOptions, COMPLETES } from "../api/options.ts";
import { COMMAND_FIELDS, proposeUpdate, proposeValue } from "../calls/writes.ts";
import { fromJson } from "../../common/json.ts";
import { idempotencyKeyError, MAX_BATCH_BYTES } from "../../store/limits.ts";
import { judgeProposed } from "../transport/answers.ts";
import type { ProposeOutcome } from "../api/outcomes.ts";
import type { Router } from "../routing/router.ts";
import { type Job, TurnQueue } from "./turn_queue.ts";
import { valueBytes } from "../../store/sizes.ts";
import { within } from "../../system/platform/within.ts";

/** With less time left, a command is not sent again, because a timeout would make its outcome unknown. */
const MIN_LEFT_MS = 20;
/** Allows for results that are longer than the earlier ones. */
const RESULT_MARGIN = 1.5;
const TOO_LATE = "the cluster has not taken the command in time: try again, or raise timeoutMs";

type Chosen = Extract<ProposeOutcome, { outcome: "chosen" }>;

/** Sends the commands of one turn as one update, which saves a session, a request and a transaction for each. */
export class CommandBatches extends TurnQueue<ProposeOutcome> {
  protected override readonly keepsOrder = true;
  #command = newBatchCommand();
  /** Resolves once all commands of the latest batch have their outcomes. */
  #latest: Promise<void> = Promise.resolve();

  constructor(router: Router) {
    super(router, MAX_BATCH_BYTES);
  }

  protected sendAlone(text: string, options: CallOptions): Promise<ProposeOutcome> {
    return proposeValue(this.router, text, options);
  }

  /** The first command of a name goes alone, because its result may be too long for a batch. */
  protected weightOf(job: Job<ProposeOutcome>, resultBytes = Infinity): number {
    const command = commandOf(job);
    const isValid = command[1] === undefined || idempotencyKeyError(command[1]) === null;
    if (!isValid || job.text.length > MAX_BATCH_BYTES) return Infinity;
    return Math.max(valueBytes(command) + 1, RESULT_MARGIN * resultBytes);
  }

  protected unitsOf(outcome: ProposeOutcome): number {
    const text = outcome.outcome === "chosen" ? outcome.result : outcome.reason;
    return (text?.length ?? 0) > MAX_BATCH_BYTES ? MAX_BATCH_BYTES : valueBytes(JSON.stringify(text));
  }

  protected sendBatch(jobs: readonly Job<ProposeOutcome>[], timeoutMs: number): Promise<void> {
    const sending = this.#send(jobs, timeoutMs, this.#latest);
    this.#latest = sending.catch(() => {});
    return sending;
  }

  async #send(jobs: readonly Job<ProposeOutcome>[], timeoutMs: number, previous: Promise<void>): Promise<void> {
    const untilMs = performance.now() + timeoutMs;
    const options = { timeoutMs, [COMPLETES]: true };
    const command = this.#command;
    const whole = await proposeUpdate(this.router, { value: command, batch: jobs.map(commandOf) }, options);
    if (whole.outcome === "unknown") return jobs.forEach(({ resolve }) => resolve({ ...whole }));
    const results = whole.outcome === "chosen" ? fromJson<BatchResult[]>(whole.result!) : [];
    this.noteBatch(results.length === jobs.length);
    jobs.slice(0, results.length).forEach((job, at) => {
      const outcome = outcomeOf(results[at]!, whole as Chosen);
      this.noteAnswer(job.name, this.unitsOf(outcome));
      job.resolve(outcome);
    });
    if (results.length >= jobs.length) return;
    if (command === this.#command) this.#command = newBatchCommand();
    // The rest of the previous batch may be opening sessions, and this one would overtake it in a free session.
    const waitMs = (untilMs - performance.now()) / 2;
    await this.router.compoundWrite(options, () => within(waitMs, previous));
    const leftMs = untilMs - performance.now();
    const rest = jobs.slice(results.length);
    if (leftMs >= MIN_LEFT_MS) return void await Promise.all(rest.map((job) => this.repeatAlone(job, leftMs)));
    const tooLate = { outcome: "not_chosen", reason: TOO_LATE, cause: "busy", node: whole.node } as const;
    for (const { resolve } of rest) resolve({ ...whole.outcome === "not_chosen" ? whole : tooLate });
  }
}

function newBatchCommand(): string {
  return batchCommand(crypto.randomUUID().slice(0, 8));
}

function commandOf({ text, options }: Job<ProposeOutcome>): BatchCommand {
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
