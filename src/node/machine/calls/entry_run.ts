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

/** Runs the updates of one entry until that or the slice is full, or the next one must wait. The rest stay pending. */
export class EntryRun {
  #done: (readonly [Update, Output | null])[] = [];
  #started: (readonly [Update, startMs: number])[] = [];
  /** Stays set if the time limit interrupts it. */
  #running: Update | undefined;
  #reserves = false;
  #bytes = 0;
  #usedMs = 0;

  constructor(private readonly parts: RunParts, private readonly job: Job) {}

  run(): Outcome {
    const { isCommand, node: { options, state: { runner } }, timeLimit } = this.parts;
    const { entry, source } = this.job;
    // No command starts after the slice, so one timeout can cover the entry, and still give each command its limit.
    const limitMs = runner.policyOf()!.timeLimitMs + SLICE_MS;
    options.callGuard?.announce("command", entry.updates!.filter(isCommand).map(({ value }) => value ?? ""), limitMs);
    const tookMs = timeLimit.run(limitMs, (elapsedMs) => {
      // After a pause of the host, this is the second attempt.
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
    // A repeat needs no code, so it is answered even if its command is suspended, or a migration is running.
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
    // Later commands would be wasted after a restore.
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
    // The next timer may end the process too, before this refusal is chosen.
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

  /** A reservation serves only the account of the entry's first call, whose answer must not wait for another's. */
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
   * Only the last command of an entry can be large. An entry that cannot be sent or saved would be adopted for ever.
   */
  #fitToEntry(update: Update, output: Output | null): readonly [Update, Output | null] {
    const bytes = outputBytes(output);
    const refusal = output?.writes?.some(([, value]) => value !== null) ? this.parts.room.refusalToSave(bytes) : null;
    if (refusal !== null) return [update, { ...refusedOutput({ code: "shortage", text: refusal }), lacksRoom: true }];
    if (output === null || bytes + updateBytes(update) <= MAX_CHANGE_BYTES) return [update, output];
    return withoutLongArgument(update, output);
  }
}
