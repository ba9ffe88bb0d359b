import type { CommandRun } from "../../../protocol/messages.ts";
import type { CommandSource, Speculation } from "./command_source.ts";
import type { Entry, Output, Update } from "../../../store/entry.ts";
import { MAX_CHANGE_BYTES, MAX_GROWN_ENTRY_BYTES } from "../../../store/limits.ts";
import { type Refusal, REFUSALS, refusedOutput } from "../../../store/refusals.ts";
import { setBounded } from "../../../common/bounded_map.ts";
import type { Reservation } from "./reservation.ts";
import { BatchOutput } from "./batch_output.ts";
import { positionsOf } from "../../../store/batch.ts";
import { Call, callOf, commandsOf, isCommand } from "../call.ts";
import { type Scheduler, SLICE_MS } from "../scheduler.ts";
import { SLOW_MS, type TimeLimit } from "../time_limit.ts";
import { outputBytes, updateBytes } from "../../../store/sizes.ts";
import { fold, growthBy, type Ran, timelessKey } from "./folding.ts";
import { withoutLongArgument } from "./long_arguments.ts";
import type { FreeSpace, RuntimeNode } from "../runtime_node.ts";

export interface RunParts {
  readonly node: RuntimeNode;
  readonly room: FreeSpace;
  readonly scheduler: Scheduler;
  readonly timeLimit: TimeLimit;
  readonly reservation: Reservation;
  /** The values of the latest batches that this node has cut short. */
  readonly cutSeries: Map<string, true>;
}

const MAX_CUT_SERIES = 1000;

type Job = Readonly<{ entry: Entry; source: CommandSource; now: number; maxBytes: number; mayReserve: boolean }>;
type Outcome = Pick<CommandRun, "updates" | "outputs"> & { readonly tookMs: number; readonly reserves: boolean };
/** Whether the entry goes on after an update. */
type Next = "continue" | "end";

/**
 * Runs the updates of one entry until the entry is full, the scheduler's time slice is used up, or the next update must
 * wait. The remaining updates stay pending.
 */
export class EntryRun {
  #done: (readonly [Update, Output | null])[] = [];
  /** The timers that have run after the last update of `#done`, and are yet to be folded into its output. */
  #toFold: Ran[] = [];
  /** The batch whose commands are running. It stays set if the time limit interrupts one of them. */
  #batch: BatchOutput | undefined;
  /** The position of the next update, which counts folded timers and the commands of batches too. */
  #position = 0;
  #started: (readonly [Update, startMs: number])[] = [];
  /** The command that is running. It stays set if the time limit interrupts that command. */
  #running: Update | undefined;
  #reserves = false;
  #bytes = 0;
  #usedMs = 0;

  constructor(private readonly parts: RunParts, private readonly job: Job) {}

  run(): Outcome {
    const { timeLimit } = this.parts;
    const { entry, source } = this.job;
    const limitMs = this.#limitMs;
    this.#announce(entry.updates!.filter(isCommand).flatMap(commandsOf));
    const tookMs = timeLimit.run(limitMs, (elapsedMs) => {
      // `TimeLimit.run` calls this function again if the host was paused, so discard the first attempt.
      [this.#done, this.#toFold, this.#started, this.#running] = [[], [], [], undefined];
      this.#batch = undefined;
      this.#bytes = this.#usedMs = this.#position = 0;
      const speculation = source.speculate(entry, limitMs);
      for (const update of entry.updates!) if (this.#take(update, speculation, elapsedMs) === "end") break;
    });
    return this.#finish(tookMs, limitMs);
  }

  /**
   * No command starts later than `SLICE_MS` into the run, so a single timeout for the whole entry still gives each
   * command its full time limit.
   */
  get #limitMs(): number {
    return this.parts.node.state.runner.timeLimitMs + SLICE_MS;
  }

  #announce(commands: readonly Update[]): void {
    this.parts.node.options.callGuard?.announce("command", commands.map(({ value }) => value ?? ""), this.#limitMs);
  }

  #take(update: Update, speculation: Speculation, elapsedMs: () => number): Next {
    const { instanceNumber, state: { sessions } } = this.parts.node;
    const isNew = update.timer !== undefined || sessions.resultOf(update, instanceNumber) === null;
    if (update.batch !== undefined && isNew) return this.#takeBatch(update, speculation, elapsedMs);
    this.#position += update.batch?.length ?? 0;
    // A repeated idempotency key gets the stored answer without running the user's code, so it is answered even if its
    // command is suspended, or a migration is running.
    const kept = isNew ? speculation.screen(update) : null;
    const output = kept === null && isNew && isCommand(update)
      ? this.#postpone(update, speculation) ?? this.#refuse(update) ?? this.#call(update, speculation, elapsedMs)
      : kept;
    if (typeof output === "string") return output;
    this.#done.push([update, output]);
    const first = this.#done.length - 1;
    let next = this.#advance(update, output, speculation, elapsedMs);
    if (next === "continue" && output !== null) next = this.#runAddedTimers([update, output], speculation, elapsedMs);
    for (let at = first; at < this.#done.length; at++) {
      this.#bytes += updateBytes(this.#done[at]![0]) + outputBytes(this.#done[at]![1]);
    }
    return this.#bytes >= this.job.maxBytes ? "end" : next;
  }

  #takeBatch(update: Update, speculation: Speculation, elapsedMs: () => number): Next {
    const commands = commandsOf(update);
    const postponed = this.#postpone(commands[0] ?? update, speculation);
    if (postponed !== null) return postponed;
    const batch = this.#batch = new BatchOutput(update);
    const end = this.#position + positionsOf(update, null);
    const isLater = this.#done.length > 0;
    let next: Next = "continue";
    // The client sends the rest of a cut batch again, and its later batches must not overtake that.
    for (const command of this.parts.cutSeries.has(update.value!) ? [] : commands) {
      const output = speculation.hasRoom
        ? speculation.screen(command) ?? this.#tryCall(command, speculation, elapsedMs)
        : null;
      if (output === null) break;
      next = this.#advance(command, output, speculation, elapsedMs);
      // Later commands of this entry would see the writes that the batch has left out.
      if (!batch.add(output)) next = "end";
      if (next === "end") break;
    }
    // The next entry has time for the whole batch.
    if (isLater && batch.size < commands.length && this.#usedMs >= SLICE_MS && this.#usedMs < SLOW_MS) {
      this.#batch = undefined;
      return "end";
    }
    const output = this.#endBatch()!;
    this.#position = end;
    this.#bytes += updateBytes(update) + outputBytes(output);
    return this.#bytes >= this.job.maxBytes ? "end" : next;
  }

  /** Runs a command of a batch, unless it must wait or be refused. Replicas read the text of a built-in one. */
  #tryCall(command: Update, speculation: Speculation, elapsedMs: () => number): Output | null {
    const mayRun = callOf(command).form === "single" && this.#postpone(command, speculation) === null &&
      this.#refusalOf(command) === null && !this.parts.reservation.isNeededFor(command);
    const output = mayRun ? this.#call(command, speculation, elapsedMs) : null;
    return typeof output === "string" ? null : output;
  }

  /** This may be interrupted and repeated. */
  #endBatch(): Output | undefined {
    const batch = this.#batch;
    if (batch === undefined) return;
    const { update } = batch;
    const output = batch.fold();
    if (this.#done.at(-1)?.[0] !== update) this.#done.push([update, output]);
    if (batch.size < update.batch!.length) setBounded(this.parts.cutSeries, update.value!, true, MAX_CUT_SERIES);
    this.#batch = undefined;
    return output;
  }

  /** Counts the position, time and room that an update has used. */
  #advance(update: Update, output: Output | null, speculation: Speculation, elapsedMs: () => number): Next {
    this.#position++;
    this.#usedMs = elapsedMs();
    // A restore replaces the rows on which later commands of this entry would run, so their outputs would be discarded.
    const isLast = this.#usedMs >= SLICE_MS || update.restores;
    return isLast || speculation.endsAfter(update, output, outputBytes(output)) ? "end" : "continue";
  }

  /**
   * Runs the timers that the last command has made due, each as a call of its own, and folds them into its output. It
   * stops at one that may be slow, because the command's client waits for them all. The rest run from the store later.
   */
  #runAddedTimers([update, output]: Ran, speculation: Speculation, elapsedMs: () => number): Next {
    const timers = this.job.source.dueAfter(update, output);
    if (timers.length === 0 || !speculation.hasRoom) return "continue";
    this.#announce(timers);
    // The transaction must fit in a message, and the timers' share of it in the entry.
    let freeBytes = Math.min(MAX_GROWN_ENTRY_BYTES - outputBytes(output), this.job.maxBytes - this.#bytes);
    const written = new Set<string>();
    for (const timer of timers) {
      const mayRun = this.parts.reservation.isQuick(timer) && this.#postpone(timer, speculation) === null &&
        this.#refusalOf(timer) === null;
      const result = mayRun ? this.#call(timer, speculation, elapsedMs) : "end";
      if (typeof result === "string") break;
      const next = this.#advance(timer, result, speculation, elapsedMs);
      freeBytes -= growthBy([timer, result]);
      const keys = result.writes?.map(([key]) => key) ?? [];
      const overwrites = keys.some((key) => written.has(key));
      if (result.refusal !== undefined || overwrites || freeBytes < 0 || next === "end" || !speculation.hasRoom) {
        // As an update of its own, the timer can fail or wait for room without the command. It also has its own
        // revision, so watches and archives get the value that it overwrites.
        this.#fold();
        this.#done.push([timer, result]);
        return next;
      }
      for (const key of keys) written.add(key);
      this.#toFold.push([timer, result]);
    }
    this.#fold();
    return "continue";
  }

  /** This may be interrupted and repeated. */
  #fold(): void {
    if (this.#toFold.length === 0) return;
    const [update, output] = this.#done.at(-1)!;
    if (output!.folded === undefined) this.#done[this.#done.length - 1] = fold([update, output!], this.#toFold);
    this.#toFold = [];
  }

  /** Returns `null` unless the command must wait for a later entry. */
  #postpone(update: Update, speculation: Speculation): Next | null {
    const { node, scheduler } = this.parts;
    if (node.options.callGuard?.isOnTrial) return "end";
    if (speculation.postpones(update)) return "continue";
    const wouldDelayOthers = this.#done.length > 0 || this.job.entry.lease !== undefined;
    return wouldDelayOthers && scheduler.yields(callOf(update)) ? "end" : null;
  }

  /** Returns `null` unless the command is refused without running. */
  #refuse(update: Update): Output | "end" | null {
    const refusal = this.#refusalOf(update);
    if (refusal === null) return null;
    if (update.timer === undefined) return refusedOutput(refusal);
    // This timer may be refused because it has crashed the process. The next timer could crash it too, before this
    // refusal is chosen, so the entry ends here.
    this.#done.push([update, refusedOutput(refusal)]);
    return "end";
  }

  #refusalOf(update: Update): Refusal | null {
    const { node: { options, state }, timeLimit } = this.parts;
    const refusal = state.defersCommands ? REFUSALS.restoring() : this.job.source.refusalOf(update);
    if (refusal !== null) return refusal;
    if (update.timer === undefined) return timeLimit.knownRefusal(callOf(update));
    return options.callGuard?.refusalOf("command", update.value ?? "") ?? null;
  }

  /** Runs the command, or ends the entry with the reservation that it needs. */
  #call(update: Update, speculation: Speculation, elapsedMs: () => number): Output | Next {
    const { instanceNumber, options } = this.parts.node;
    this.#reserves = this.job.mayReserve && this.#lacksReservation(update, this.#started[0]?.[0]);
    if (this.#reserves) return "end";
    this.#running = update;
    this.#started.push([update, this.#usedMs]);
    options.callGuard?.starts("command", update.value ?? "");
    const place = { instanceNumber, position: this.#position, now: this.job.now };
    const output = speculation.run(update, place, () => elapsedMs() - this.#usedMs);
    this.#running = undefined;
    return output ?? "continue";
  }

  /**
   * Returns whether the command needs a reservation that it does not have. This node's reservation covers only the
   * scheduler account of the entry's first call, whose answer must not wait for a slow call of another account.
   */
  #lacksReservation(update: Update, first: Update = update): boolean {
    const { reservation, scheduler } = this.parts;
    return reservation.isNeededFor(update) &&
      (!reservation.isOwn || scheduler.accountOf(callOf(update)) !== scheduler.accountOf(callOf(first)));
  }

  /** Refuses the command that was interrupted, if any, and charges each call its time. */
  #finish(tookMs: number, limitMs: number): Outcome {
    const { reservation, scheduler, timeLimit } = this.parts;
    this.#fold();
    const wasInBatch = this.#endBatch() !== undefined;
    const done = this.#done;
    const running = this.#running;
    const last = running ?? done.at(-1)?.[0];
    if (tookMs >= SLOW_MS) timeLimit.noteSlow(last ? callOf(last) : new Call("command", ""), tookMs);
    if (running !== undefined) {
      const timer = running.timer && timelessKey(running.timer);
      const refusal = timeLimit.refuse(callOf(running), timer);
      // A command of a batch gets this refusal when its client sends it again.
      if (!wasInBatch) done.push([running, refusedOutput(refusal)]);
    }
    this.#started.forEach(([update, startMs], index) => {
      const callMs = (this.#started[index + 1]?.[1] ?? Math.min(tookMs, limitMs)) - startMs;
      reservation.ran(update, callMs);
      scheduler.charge(callOf(update), callMs);
    });
    if (done.length > 0) done.push(this.#fitToEntry(...done.pop()!));
    const outputs = done.map(([, output]) => output);
    return { updates: done.map(([update]) => update), outputs, tookMs, reserves: this.#reserves };
  }

  /**
   * Refuses an output that cannot be saved, or truncates the argument of a command that is too large to send.
   * Otherwise, proposers would keep adopting an entry that can never be chosen. Only the last command needs this check,
   * because a large one ends its entry.
   */
  #fitToEntry(update: Update, output: Output | null): readonly [Update, Output | null] {
    const bytes = outputBytes(output);
    const refusal = output?.writes?.some(([, value]) => value !== null) ? this.parts.room.refusalToSave(bytes) : null;
    if (refusal !== null) return [update, { ...refusedOutput({ code: "shortage", text: refusal }), lacksRoom: true }];
    if (output === null || bytes + updateBytes(update) <= MAX_CHANGE_BYTES) return [update, output];
    return withoutLongArgument(update, output);
  }
}
