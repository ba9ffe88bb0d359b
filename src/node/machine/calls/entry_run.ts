import type { CommandRun } from "../../protocol/messages.ts";
import type { CommandSource, Speculation } from "./command_source.ts";
import type { Context } from "../../replica/context.ts";
import { DEFERS_COMMANDS } from "../../apply/chain_state.ts";
import type { Entry, Output, Update } from "../../state/entry.ts";
import { MAX_CHANGE_BYTES } from "../../state/limits.ts";
import { type Refusal, REFUSALS, refusedOutput } from "../../state/refusals.ts";
import type { Reservation } from "./reservation.ts";
import type { Room } from "../../replica/room/room.ts";
import { Call, callOf } from "../../state/calls.ts";
import { type Scheduler, SLICE_MS } from "./scheduler.ts";
import { SLOW_MS, type TimeLimit } from "./time_limit.ts";
import { outputBytes, updateBytes } from "../../state/sizes.ts";
import { withoutLongArgument } from "./long_arguments.ts";

export interface RunParts {
  readonly node: Context;
  readonly room: Room;
  readonly scheduler: Scheduler;
  readonly timeLimit: TimeLimit;
  readonly reservation: Reservation;
  readonly isCommand: (update: Update) => boolean;
}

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
  #started: (readonly [Update, startMs: number])[] = [];
  /** The command that is running. It stays set if the time limit interrupts that command. */
  #running: Update | undefined;
  #reserves = false;
  #bytes = 0;
  #usedMs = 0;

  constructor(private readonly parts: RunParts, private readonly job: Job) {}

  run(): Outcome {
    const { isCommand, node: { options, state: { runner } }, timeLimit } = this.parts;
    const { entry, source } = this.job;
    // No command starts later than `SLICE_MS` into the run, so a single timeout for the whole entry still gives each
    // command its full time limit.
    const limitMs = runner.policyOf()!.timeLimitMs + SLICE_MS;
    options.callGuard?.announce("command", entry.updates!.filter(isCommand).map(({ value }) => value ?? ""), limitMs);
    const tookMs = timeLimit.run(limitMs, (elapsedMs) => {
      // `TimeLimit.run` calls this function again if the host was paused, so discard the first attempt.
      if (this.#running !== undefined || this.#done.length > 0) source.revert?.();
      [this.#done, this.#started, this.#running] = [[], [], undefined];
      this.#bytes = this.#usedMs = 0;
      const speculation = source.speculate(entry, limitMs);
      for (const update of entry.updates!) if (this.#take(update, speculation, elapsedMs) === "end") break;
    });
    source.revert?.();
    return this.#finish(tookMs, limitMs);
  }

  #take(update: Update, speculation: Speculation, elapsedMs: () => number): Next {
    const { isCommand, node: { instanceNumber, state: { sessions } } } = this.parts;
    const isNew = update.timer !== undefined || sessions.resultOf(update, instanceNumber) === null;
    // A repeated idempotency key gets the stored answer without running the user's code, so it is answered even if its
    // command is suspended, or a migration is running.
    const kept = isNew ? speculation.screen?.(update) ?? null : null;
    const output = kept === null && isNew && isCommand(update)
      ? this.#postpone(update, speculation) ?? this.#refuse(update) ?? this.#call(update, speculation, elapsedMs)
      : kept;
    if (typeof output === "string") return output;
    this.#done.push([update, output]);
    const bytes = outputBytes(output);
    this.#bytes += updateBytes(update) + bytes;
    this.#usedMs = elapsedMs();
    const isFull = this.#bytes >= this.job.maxBytes || this.#usedMs >= SLICE_MS;
    // A restore replaces the rows on which later commands of this entry would run, so their outputs would be discarded.
    return isFull || update.restores || speculation.endsAfter?.(update, output, bytes) ? "end" : "continue";
  }

  /** Returns `null` unless the command must wait for a later entry. */
  #postpone(update: Update, speculation: Speculation): Next | null {
    const { node, scheduler } = this.parts;
    if (node.options.callGuard?.isOnTrial) return "end";
    if (speculation.postpones?.(update)) return "continue";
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
    const refusal = state[DEFERS_COMMANDS] ? REFUSALS.restoring() : this.job.source.refusalOf(update);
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
    const place = { instanceNumber, position: this.#done.length, now: this.job.now };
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
    const done = this.#done;
    const running = this.#running;
    const last = running ?? done.at(-1)?.[0];
    if (tookMs >= SLOW_MS) timeLimit.noteSlow(last ? callOf(last) : new Call("command", ""), tookMs);
    if (running !== undefined) {
      done.push([running, refusedOutput(timeLimit.refuse(callOf(running), running.timer))]);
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
