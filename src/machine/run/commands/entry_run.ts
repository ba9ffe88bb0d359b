import { isComplete } from "../../../store/predecessors.ts";
import {
  type BatchCall,
  type DueTimer,
  type EarlierUpdate,
  type Invocation,
  isInvocation,
  type Operation,
  type Output,
  type SingleCall,
} from "../../../store/operations.ts";
import { type Refusal, REFUSALS } from "../../../store/refusals.ts";
import { outputBytes, updateBytes } from "../../../store/sizes.ts";
import { timelessKey } from "../../timers/timer_rows.ts";
import { Call, callOf, commandsOf } from "../call.ts";
import type { MachineNode } from "../runtime_node.ts";
import { type Scheduler, SLICE_MS } from "../scheduler.ts";
import { SLOW_MS, type TimeLimit } from "../time_limit.ts";
import { BatchOutput } from "./batch_output.ts";
import { commitBytes, failed } from "./outputs.ts";
import type { Reservation } from "./reservation.ts";
import type { Speculation } from "./speculation.ts";

/** An operation that is ready, or a call that must run to become one. */
export type Item = Operation | Invocation;

/** An operation that was ready, or a call that has run. */
export type Done = Operation | Readonly<{ kind: "ran"; call: Invocation; output: Output }>;

/** What a run needs from the rest of the runtime. */
export interface CommandSource {
  /** Returns the due timers and maintenance for an entry with this time, size limit and number of other items. */
  due(now: number, maxBytes: number, others: number): readonly SingleCall[];
  /** Returns the timers that a command has added with this output, and that may run right after it. */
  dueAfter(call: SingleCall, output: Output): readonly DueTimer[];
  /** Returns why this node's build must not run a call now. */
  refusalOf(call: Invocation): Refusal | null;
  speculate(job: Job, limitMs: number): Speculation;
}

export interface RunParts {
  readonly node: MachineNode;
  readonly scheduler: Scheduler;
  readonly timeLimit: TimeLimit;
  readonly reservation: Reservation;
}

export interface Job {
  readonly items: readonly Item[];
  readonly source: CommandSource;
  /** The cluster time of the entry. */
  readonly now: number;
  readonly maxBytes: number;
  readonly lacksSpace: boolean;
  /** Whether the entry grants a master's lease, which a slow call must not delay. */
  readonly hasLease: boolean;
  readonly mayReserve: boolean;
}

/** Whether the entry goes on after an item. */
type Next = "continue" | "end";

/**
 * Runs the calls of one entry until the entry is full, the scheduler's time slice is used up, or the next call must
 * wait. The remaining updates stay pending.
 */
export class EntryRun {
  /** Whether the next call needs a reservation. */
  reserves = false;
  tookMs = 0;
  #done: Done[] = [];
  /** The batch whose commands are running. It stays set if the time limit interrupts one of them. */
  #batch: BatchOutput | undefined;
  /** The position of the next item, which counts the commands of batches too. */
  #position = 0;
  #started: (readonly [SingleCall, startMs: number])[] = [];
  /** The call that is running. It stays set if the time limit interrupts that call. */
  #running: SingleCall | undefined;
  #bytes = 0;
  #usedMs = 0;
  #speculation!: Speculation;
  #elapsedMs!: () => number;

  constructor(private readonly parts: RunParts, private readonly job: Job) {}

  run(): readonly Done[] {
    const { items, source, maxBytes } = this.job;
    this.#announce(items);
    this.tookMs = this.parts.timeLimit.run(this.#limitMs, (elapsedMs) => {
      // `TimeLimit.run` calls this function again if the host was paused, so discard the first attempt.
      [this.#done, this.#started] = [[], []];
      this.#running = this.#batch = undefined;
      this.#bytes = this.#usedMs = this.#position = 0;
      this.#speculation = source.speculate(this.job, this.#limitMs);
      this.#elapsedMs = elapsedMs;
      for (const item of items) if (this.#take(item) === "end" || this.#bytes >= maxBytes) break;
    });
    this.#finish();
    return this.#done;
  }

  /**
   * No call starts later than `SLICE_MS` into the run, so a single timeout for the whole entry still gives each call
   * its full time limit.
   */
  get #limitMs(): number {
    return this.parts.node.state.program.timeLimitMs + SLICE_MS;
  }

  #announce(items: readonly Item[]): void {
    const { callGuard } = this.parts.node.options;
    if (callGuard === undefined) return;
    const texts: string[] = [];
    for (const item of items) {
      if (item.kind === "batch") { for (const [text] of item.commands) texts.push(text); }
      else if (isInvocation(item)) texts.push(item.text);
    }
    callGuard.announce("command", texts, this.#limitMs);
  }

  #take(item: Item): Next {
    if (!isInvocation(item)) return this.#takeReady(item);
    const { instanceNumber, state: { sessions } } = this.parts.node;
    if ((item.kind === "command" || item.kind === "batch") && sessions.resultOf(item, instanceNumber) !== null) {
      // It must not run again. Its client gets the result that the session has, not this refusal.
      return this.#takeReady({ kind: "rejection", session: item.session, refusal: REFUSALS.duplicate() });
    }
    if ((item.kind === "command" || item.kind === "batch") && item.after !== undefined) {
      const place = this.#placeBehind(item.after);
      if (place === "later") return "continue";
      if (place === "never") {
        return this.#takeReady({ kind: "rejection", session: item.session, refusal: REFUSALS.outOfOrder() });
      }
    }
    return item.kind === "batch" ? this.#takeBatch(item) : this.#takeCall(item);
  }

  /** Returns when a call with this predecessor may run. Replicas check that again, but could not undo a run. */
  #placeBehind(predecessor: EarlierUpdate): "now" | "later" | "never" {
    const { instanceNumber, state: { sessions } } = this.parts.node;
    const isIt = (item: Item): boolean =>
      "session" in item && item.session?.[1] === predecessor.session[1] && item.session[2] === predecessor.session[2];
    if (sessions.allowsAfter(predecessor, instanceNumber)) return "now";
    const done = this.#done.findLast((done) => isIt(done.kind === "ran" ? done.call : done));
    // The scheduler may have put the predecessor further back, or a switch of the version has left it out.
    if (done === undefined) return this.job.items.some(isIt) ? "later" : "never";
    if (done.kind !== "ran") return done.kind === "rejection" ? "never" : "later";
    const { failure, result = "" } = done.output;
    return isComplete(predecessor, failure ? { kind: "refused", ...failure } : { kind: "applied", result })
      ? "now"
      : "never";
  }

  #takeReady(operation: Operation): Next {
    this.#done.push(operation);
    this.#position++;
    this.#bytes += updateBytes(operation);
    // A restore replaces the rows on which later calls of this entry would run.
    return operation.kind === "transaction" && operation.restores ? "end" : "continue";
  }

  #takeCall(call: SingleCall): Next {
    // A repeated idempotency key gets the stored answer without running the user's code, so it is answered even if its
    // command is suspended, or a migration is running.
    const kept = this.#speculation.keptOutput(call);
    const postponed = kept === null ? this.#postpone(call) : null;
    if (postponed !== null) return postponed;
    const refusal = kept === null ? this.#refusalOf(call) : null;
    const output = kept ?? (refusal === null ? this.#call(call) : failed(refusal));
    if (output === null) return "end";
    const bytes = outputBytes(output);
    this.#done.push({ kind: "ran", call, output });
    this.#bytes += commitBytes(call, output);
    // A timer may be refused because it has crashed the process. The next timer could crash it too, before this refusal
    // is chosen, so the entry ends here.
    if (refusal !== null && call.kind !== "command") return "end";
    return this.#advance(call, output, bytes) === "end" ? "end" : this.#takeAddedTimers(call, output);
  }

  #takeBatch(call: BatchCall): Next {
    const speculation = this.#speculation;
    const commands = commandsOf(call);
    const postponed = commands.length === 0 ? null : this.#postpone(commands[0]!);
    if (postponed !== null) return postponed;
    const batch = this.#batch = new BatchOutput(call);
    let next: Next = "continue";
    for (const command of commands) {
      const output = speculation.hasSpace ? speculation.keptOutput(command) ?? this.#callInBatch(command) : null;
      if (output === null) break;
      const bytes = outputBytes(output);
      next = this.#advance(command, output, bytes);
      // Later calls of this entry would see the writes that the batch has left out.
      if (!batch.add(output, bytes)) next = "end";
      if (next === "end") break;
    }
    const isOutOfTime = batch.size < commands.length && this.#usedMs >= SLICE_MS && this.#usedMs < SLOW_MS;
    // The next entry has time for the whole batch.
    if (isOutOfTime && this.#done.length > 0) {
      this.#batch = undefined;
      return "end";
    }
    this.#bytes += commitBytes(call, this.#endBatch()!);
    this.#position++;
    return next;
  }

  /** Runs a command of a batch, unless it must wait or be refused. A built-in one has a policy of its own. */
  #callInBatch(command: SingleCall): Output | null {
    const mayRun = callOf(command).form === "single" && this.#mayRun(command) &&
      !this.parts.reservation.isNeededFor(command);
    return mayRun ? this.#call(command) : null;
  }

  /** This may be interrupted and repeated. */
  #endBatch(): Output | undefined {
    if (this.#batch === undefined) return;
    const { call } = this.#batch;
    const output = this.#batch.combine();
    const last = this.#done.at(-1);
    if (last?.kind !== "ran" || last.call !== call) this.#done.push({ kind: "ran", call, output });
    this.#batch = undefined;
    return output;
  }

  /** Counts the position, time and space that a call has used. */
  #advance(call: SingleCall, output: Output, bytes: number): Next {
    this.#position++;
    this.#usedMs = this.#elapsedMs();
    return this.#usedMs >= SLICE_MS || this.#speculation.endsAfter(call, output, bytes) ? "end" : "continue";
  }

  /**
   * Runs the timers that the last command has made due. It stops at one that may be slow, because the command's client
   * waits for them all. The rest run from the store later.
   */
  #takeAddedTimers(call: SingleCall, output: Output): Next {
    const timers = this.job.source.dueAfter(call, output);
    if (timers.length > 0) this.#announce(timers);
    for (const timer of timers) {
      if (this.#bytes >= this.job.maxBytes || !this.parts.reservation.isQuick(timer) || !this.#mayRun(timer)) break;
      if (this.#takeCall(timer) === "end") return "end";
    }
    return "continue";
  }

  #mayRun(call: SingleCall): boolean {
    return this.#postpone(call) === null && this.#refusalOf(call) === null;
  }

  /** Returns `null` unless the call is left out of this entry. */
  #postpone(call: SingleCall): Next | null {
    const { node, scheduler } = this.parts;
    if (node.options.callGuard?.isOnTrial) return "end";
    if (this.#speculation.leavesOut(call)) return "continue";
    const wouldDelayOthers = this.#done.length > 0 || this.job.hasLease;
    return wouldDelayOthers && scheduler.yields(callOf(call)) ? "end" : null;
  }

  /** Returns why the call is refused without running, or `null`. */
  #refusalOf(call: SingleCall): Refusal | null {
    const { node: { options, state }, timeLimit } = this.parts;
    const refusal = state.dataVersion.isRestoring ? REFUSALS.restoring() : this.job.source.refusalOf(call);
    if (refusal !== null) return refusal;
    if (call.kind === "command") return timeLimit.knownRefusal(callOf(call));
    return options.callGuard?.refusalOf("command", call.text) ?? null;
  }

  /** Runs the call. Returns `null` if it first needs a reservation. */
  #call(call: SingleCall): Output | null {
    const { instanceNumber, options, state: { clusterId } } = this.parts.node;
    this.reserves = this.job.mayReserve && this.#lacksReservation(call, this.#started[0]?.[0]);
    if (this.reserves) return null;
    this.#running = call;
    this.#started.push([call, this.#usedMs]);
    options.callGuard?.starts("command", call.text);
    const place = { instanceNumber, position: this.#position, now: this.job.now, random: this.#random, clusterId };
    const output = this.#speculation.run(call, place, this.#callMs);
    this.#running = undefined;
    return output;
  }

  readonly #random = (): number => this.parts.node.env.random();
  readonly #callMs = (): number => this.#elapsedMs() - this.#usedMs;

  /**
   * Returns whether the call needs a reservation that it does not have. This node's reservation covers only the
   * scheduler account of the entry's first call, whose answer must not wait for a slow call of another account.
   */
  #lacksReservation(call: SingleCall, first: SingleCall = call): boolean {
    const { reservation, scheduler } = this.parts;
    return reservation.isNeededFor(call) &&
      (!reservation.isOwn || scheduler.accountOf(callOf(call)) !== scheduler.accountOf(callOf(first)));
  }

  /** Refuses the call that was interrupted, if any, and charges each call its time. */
  #finish(): void {
    const { parts: { reservation, scheduler, timeLimit }, tookMs } = this;
    const wasInBatch = this.#endBatch() !== undefined;
    const call = this.#running;
    if (tookMs >= SLOW_MS) {
      const last = this.#started.at(-1)?.[0];
      timeLimit.noteSlow(last ? callOf(last) : new Call("command", ""), tookMs);
    }
    if (call !== undefined) {
      const refusal = timeLimit.refuse(callOf(call), call.kind === "timer" ? timelessKey(call.key) : undefined);
      // A command of a batch gets this refusal when its client sends it again.
      if (!wasInBatch) this.#done.push({ kind: "ran", call, output: failed(refusal) });
    }
    this.#started.forEach(([call, startMs], index) => {
      const callMs = (this.#started[index + 1]?.[1] ?? Math.min(tookMs, this.#limitMs)) - startMs;
      reservation.ran(call, callMs);
      scheduler.charge(callOf(call), callMs);
    });
  }
}
