// Runs the commands of this node's entry, and adds their outputs to it. Only one instance is open, so the proposer has
// exactly the state to which the entry will be applied. Replicas apply the outputs, and so agree whatever a command
// does.
//
// A node is silent while a command runs, so the peers may decide its instance without it, again and again. It therefore
// sends them a slow command with its output. They propose that before any other command, and run it only if another one
// has changed the state.
//
// States of the remembered run (`#last`):
// - None: the next entry's commands are run.
// - Quick: it is reused if this node proposes again in the same instance, and forgotten afterwards.
// - Slow: it took `SLOW_MS` or came from a peer, and has priority until its last update has a result, or until
//   `untilMs`.
// - Stale: it is slow, and the machine's state has changed since. Only its last command keeps the priority, and is run
//   again. If that command's argument was cut, the entry's own updates run instead.
//
// Invariants (C11 in safety.md):
// - An output is proposed only for the state on which its command ran (`isUnchangedSince`).
// - A run leaves the replicated state as it was, even if it is interrupted. Only a chosen entry changes that.
// - A run has one output for each update, which is null if the update is no command or already has a result.
import type { CommandRun } from "../../protocol/messages.ts";
import { runSync } from "../../protocol/sync.ts";
import { CHANGED_IN, DEFERS_COMMANDS, DEFERS_UPGRADE } from "../../state/chain_state.ts";
import type { Entry, Output, Update } from "../../state/entry.ts";
import { footprintOf } from "../../state/footprint.ts";
import { isMigration } from "../../state/keyed/built_ins.ts";
import { hasEnded } from "../../state/keyed/timer_rows.ts";
import { isCommand } from "../../state/keyed/program.ts";
import { excerptOf, FULL_INSTANCE_WEIGHT, MAX_CHANGE_BYTES } from "../../state/limits.ts";
import { type Refusal, REFUSALS, refusedOutput } from "../../state/refusals.ts";
import { speculate, speculateUpgrade } from "../../state/speculation.ts";
import { rulesOf } from "../../state/rules.ts";
import type { UpdateResult } from "../../state/sessions.ts";
import { outputBytes, updateBytes } from "../../state/sizes.ts";
import type { Context } from "../context.ts";
import type { Room } from "../room/room.ts";
import type { CallRouting } from "../versions/call_routing.ts";
import type { Rollout } from "../versions/rollout.ts";
import { USUAL_BYTES_PER_MS } from "../whole_updates.ts";
import type { DueTimers } from "./due_timers.ts";
import { EntryOrder } from "./entry_order.ts";
import { Reservation } from "./reservation.ts";
import { callOf, type Scheduler, SLICE_MS } from "./scheduler.ts";
import { SLOW_MS, tellPeers, type TimeLimit } from "./time_limit.ts";
import type { Upkeep } from "./upkeep.ts";

/** How long a slow command keeps its priority, besides the time to run it again. It covers an election. */
const PRIORITY_MS = 10_000;

type Batch = Pick<CommandRun, "updates" | "outputs"> & { readonly tookMs: number; readonly reserves: boolean };

/**
 * Completes this node's entries with the outputs of their commands and migrations.
 *
 * @internal
 */
export class Execution {
  readonly reservation: Reservation;
  readonly #order: EntryOrder;
  /**
   * This node's latest run, or a peer's slow one. `untilMs` is the end of its priority; only a slow one outlives its
   * instance.
   */
  #last: CommandRun & { readonly untilMs: number; readonly clusterId: string | undefined } | null = null;
  #migration: { readonly instanceNumber: number; readonly now: number; readonly output: Output } | null = null;

  constructor(
    protected readonly node: Context,
    private readonly room: Room,
    private readonly timers: DueTimers,
    private readonly timeLimit: TimeLimit,
    private readonly scheduler: Scheduler,
    private readonly rollout: Rollout,
    private readonly routing: CallRouting,
    private readonly upkeep: Upkeep,
  ) {
    this.#order = new EntryOrder(node, scheduler, (update) => this.#isCommand(update));
    this.reservation = new Reservation(node, (update) => this.#isCommand(update));
  }

  /**
   * Adds the outputs to this node's own entry. An entry that was adopted from a promise must not be passed, because it
   * must not change.
   */
  complete(given: Entry, maxBytes: number): Entry {
    const { state, state: { runner } } = this.node;
    if (!rulesOf(given.version ?? state.version).carriesOutputs) return given;
    const runsHere = (version?: number) => runner.policyOf(version)?.everyNode === false;
    const now = Math.max(given.now ?? 0, state.now);
    // The machine's `initial` state may depend on the host too, so the entry carries it.
    const isFirst = !state.rules.carriesOutputs && runsHere() && runner.isInitial;
    const entry = isFirst ? { ...given, initial: runner.checkpoint } : given;
    if (entry.machineVersion === runner.version + 1 && !state[DEFERS_UPGRADE]) {
      const { updates: _, ...rest } = entry;
      if (runsHere(entry.machineVersion)) return { ...rest, ...this.#migrate(now) };
      if (runner.isKeyed(entry.machineVersion)) return rest;
    }
    if (entry.updates === undefined || (runner.program !== null && state.store === null)) return entry;
    // `LeaseExpiry` has removed the updates to make room for its expiries, so timers must not fill that room.
    const isForExpiries = entry.updates.length === 0 && entry.expired !== undefined;
    const updates = isForExpiries
      ? []
      : this.#order.arrange(entry.updates, this.timers.due(now, maxBytes, entry.updates.length));
    if (!runsHere() || !updates.some((update) => this.#isCommand(update))) return { ...entry, updates };
    const run = this.#runFor({ ...entry, updates }, now, maxBytes);
    const done = { ...entry, updates: run.updates, outputs: run.outputs, ...(run.now > now && { now: run.now }) };
    return run.reserves ? { ...done, reservedBy: this.node.name } : done;
  }

  #isCommand(update: Update): boolean {
    return this.node.state.runner.program === null || isCommand(update);
  }

  /** Returns whether the machine's state is the one that it had in an instance. */
  protected isUnchangedSince(instanceNumber: number): boolean {
    return instanceNumber <= this.node.instanceNumber && this.node.state[CHANGED_IN] < instanceNumber;
  }

  /** The run to propose before any other command. */
  get #priorityRun(): CommandRun | null {
    const { env, instanceNumber, state: { clusterId, sessions, store } } = this.node;
    const last = this.#last;
    if (last === null || last.clusterId !== clusterId) return null;
    if (env.now() >= last.untilMs) return last.instanceNumber === instanceNumber ? last : null;
    const update = last.updates.at(-1)!;
    const isOpen = update.timer
      ? store && !hasEnded(store.rows, update.timer)
      : sessions.resultOf(update, instanceNumber) === null;
    return isOpen ? last : null;
  }

  #runFor(entry: Entry, entryNow: number, maxBytes: number): CommandRun & { reserves?: boolean } {
    const { instanceNumber, state } = this.node;
    let waiting = this.#priorityRun;
    if (waiting !== null && this.isUnchangedSince(waiting.instanceNumber)) return waiting;
    if (waiting !== null && this.routing.refusalOf(waiting.updates.at(-1)!) !== null) waiting = null;
    // A peer's timer may not be due by this node's clock.
    const now = Math.max(entryNow, waiting?.now ?? 0);
    const updates = waiting === null || waiting.outputs.at(-1)?.isCut ? entry.updates! : waiting.updates.slice(-1);
    const { tookMs, reserves, ...done } = this.#run({ ...entry, updates }, now, maxBytes, waiting === null);
    const run = { instanceNumber, now, ...done };
    // Earlier protocol versions do not keep `changedIn`, so no later instance could use this run.
    if (!state.rules.carriesOutputs || run.updates.length === 0) return { ...run, reserves };
    // Sharing a large output takes time too.
    const isSlow = tookMs >= SLOW_MS + Math.floor(outputBytes(run.outputs.at(-1)!) / USUAL_BYTES_PER_MS);
    const shared = isSlow ? this.#forLaterInstances(run) : null;
    this.#rememberRun(shared ?? run, shared !== null);
    if (shared !== null) tellPeers(this.node, runSync(this.node.instanceNumber, shared));
    return { ...run, reserves };
  }

  /**
   * Leaves out the conditional writes, because those that are sure to fail now may succeed later (C5 in safety.md).
   * Returns `null` if nothing remains.
   */
  #forLaterInstances(run: CommandRun): CommandRun | null {
    const stays = run.updates.map((update) => this.#isCommand(update) || !footprintOf(update).isConditional);
    const select = <T>(items: readonly T[]): T[] => items.filter((_, index) => stays[index]);
    return stays.includes(true) ? { ...run, updates: select(run.updates), outputs: select(run.outputs) } : null;
  }

  #rememberRun(run: CommandRun, isSlow: boolean): void {
    const { env, state: { clusterId, runner } } = this.node;
    // The node's clock is frozen during a step, so it does not include the time of the run.
    const untilMs = isSlow ? env.now() + 2 * (runner.policyOf()?.timeLimitMs ?? 0) + PRIORITY_MS : -Infinity;
    this.#last = { ...run, untilMs, clusterId };
  }

  /** Records a peer's slow run. Of two, the one from the later instance is kept, because the other may be stale. */
  receive(run: CommandRun): void {
    this.reservation.end();
    this.timers.leaveToPeer();
    this.timers.review();
    if (run.updates.length === 0 || run.outputs.length !== run.updates.length) return;
    if (run.instanceNumber >= (this.#priorityRun?.instanceNumber ?? 0)) this.#rememberRun(run, true);
  }

  /** Call this after each entry. */
  applied(entry: Entry, results: readonly UpdateResult[]): void {
    const last = this.#priorityRun?.updates.at(-1);
    // The state does not show every result: a timer may wait for room, and a session may stay unknown.
    const isLast = ({ update }: UpdateResult) => update.timer === last!.timer && update.session[1] === last!.session[1];
    if (last === undefined || results.some(isLast)) this.#last = null;
    if (entry.machineVersion !== undefined) this.#migration = null;
    this.reservation.applied(entry);
    this.#order.applied(results);
  }

  /** Runs updates until the entry or the slice is full, or the next one must wait. The others stay pending. */
  #run(entry: Entry, now: number, maxBytes: number, mayReserve: boolean): Batch {
    const { instanceNumber, options: { callGuard }, state, state: { runner, sessions, store, quota } } = this.node;
    const { version } = runner;
    const freeBytes = entry.shortage ? 0 : (quota ?? state.rules.maxStateBytes) - (store?.bytes ?? -Infinity);
    let done: (readonly [Update, Output | null])[] = [];
    let running: Update | undefined;
    let ran: (readonly [Update, startMs: number])[] = [];
    let reserves = false;
    // No command starts after the slice, so one timeout can cover the entry, and still give each command its limit.
    const limitMs = runner.policyOf()!.timeLimitMs + SLICE_MS;
    const page = this.timers.pageLimits;
    const commands = entry.updates!.filter((update) => this.#isCommand(update));
    const switches = this.rollout.work === "switch" && commands.some(isMigration);
    callGuard?.announce("command", commands.map(({ value }) => value ?? ""), limitMs);
    const tookMs = this.timeLimit.run(limitMs, (elapsedMs) => {
      if (running !== undefined || done.length > 0) runner.revert(version);
      [done, ran, running] = [[], [], undefined];
      const speculation = speculate(state, this.upkeep.idempotencyTtlMs);
      let bytes = 0;
      let written = 0;
      let usedMs = 0;
      const endsPage = (writes: number): boolean =>
        elapsedMs() - usedMs >= Math.min(page.ms, limitMs / 4) || writes >= (this.node.sizes.pageWrites ?? page.writes);
      for (const update of entry.updates!) {
        const isNew = update.timer !== undefined || sessions.resultOf(update, instanceNumber) === null;
        // A repeat needs no code, so it is answered even if its command is suspended, or a migration is running.
        let output = isNew ? speculation.screen?.(update) ?? null : null;
        if (output === null && isNew && this.#isCommand(update)) {
          if (callGuard?.isOnTrial) return;
          // Commands stay pending until the switch, which may let them run.
          if (switches && !isMigration(update)) continue;
          // Whatever the entry has so far would wait for this call.
          if ((done.length > 0 || entry.lease !== undefined) && this.scheduler.yields(callOf(update))) return;
          const refusal = this.#refusalOf(update);
          reserves = refusal === null && mayReserve && this.#lacksReservation(update, ran[0]?.[0]);
          if (reserves) return;
          running = update;
          if (refusal === null) {
            ran.push([update, usedMs]);
            callGuard?.starts("command", update.value ?? "");
          }
          output = refusal
            ? refusedOutput(refusal)
            : speculation.run(update, { instanceNumber, position: done.length, now }, endsPage);
          running = undefined;
          if (output === null) continue;
          // The next timer may end the process too, before this refusal is chosen.
          if (refusal !== null && update.timer !== undefined) return void done.push([update, output]);
        }
        done.push([update, output]);
        const size = outputBytes(output);
        bytes += updateBytes(update) + size;
        if (output?.writes?.some(([, value]) => value !== null)) written += size;
        // Later commands would be wasted after a restore, or if the store refuses these writes.
        const isFull = bytes >= maxBytes || speculation.weight >= FULL_INSTANCE_WEIGHT ||
          written > Math.max(freeBytes, 0);
        usedMs = elapsedMs();
        const mayOpen = isMigration(update) && this.rollout.hindrance !== null;
        if (isFull || update.restores || mayOpen || usedMs >= SLICE_MS) return;
      }
    });
    runner.revert(version);
    if (tookMs >= SLOW_MS) this.timeLimit.noteSlow("command", (running ?? done.at(-1)?.[0])?.value ?? "", tookMs);
    if (running !== undefined) {
      done.push([running, refusedOutput(this.timeLimit.refuse("command", running.value ?? "", running.timer))]);
    }
    ran.forEach(([update, startMs], index) => {
      const callMs = (ran[index + 1]?.[1] ?? Math.min(tookMs, limitMs)) - startMs;
      this.reservation.ran(update, callMs);
      this.scheduler.charge(callOf(update), callMs);
    });
    if (done.length > 0) done.push(this.#fitToEntry(...done.pop()!));
    return { updates: done.map(([update]) => update), outputs: done.map(([, output]) => output), tookMs, reserves };
  }

  /** A reservation serves only the account of the entry's first call, whose answer must not wait for another's. */
  #lacksReservation(update: Update, first: Update = update): boolean {
    const { reservation, scheduler } = this;
    return reservation.isNeededFor(update) &&
      (!reservation.isOwn || scheduler.accountOf(callOf(update)) !== scheduler.accountOf(callOf(first)));
  }

  /** Returns why a command must not run; `null` if it is about to. */
  #refusalOf(update: Update): Refusal | null {
    const { value, timer } = update;
    if (this.node.state[DEFERS_COMMANDS]) return REFUSALS.restoring();
    const refusal = this.routing.refusalOf(update);
    if (refusal !== null) return refusal;
    if (timer === undefined) return this.timeLimit.knownRefusal("command", value ?? "");
    return this.node.options.callGuard?.refusalOf("command", value ?? "") ?? null;
  }

  /**
   * Only the last command of an entry can be large. An entry that cannot be sent or saved would be adopted for ever.
   */
  #fitToEntry(update: Update, output: Output | null): readonly [Update, Output | null] {
    const bytes = outputBytes(output);
    const refusal = output?.writes?.some(([, value]) => value !== null) ? this.room.refusalToSave(bytes) : null;
    if (refusal !== null) return [update, { ...refusedOutput({ code: "shortage", text: refusal }), lacksRoom: true }];
    if (output === null || bytes + updateBytes(update) <= MAX_CHANGE_BYTES) return [update, output];
    return [{ ...update, value: excerptOf(update.value ?? "") }, { ...output, isCut: true }];
  }

  /**
   * Every node wants the upgrade before any command, so a slow migration stays valid until some node has proposed it.
   */
  #migrate(now: number): Pick<Entry, "migration" | "now"> {
    const { instanceNumber, options: { callGuard }, state, state: { runner, runner: { version } } } = this.node;
    let known = this.#migration;
    if (known === null || !this.isUnchangedSince(known.instanceNumber)) {
      const limitMs = runner.policyOf(version + 1)!.timeLimitMs;
      const call = `to version ${version + 1}`;
      const fatal = callGuard?.refusalOf("migration", call);
      if (fatal) return { migration: refusedOutput(fatal) };
      callGuard?.announce("migration", [call], limitMs);
      callGuard?.starts("migration", call);
      let output: Output = refusedOutput(REFUSALS.overlong("upgrade", limitMs));
      const tookMs = this.timeLimit.run(limitMs, () => {
        runner.revert(version);
        output = speculateUpgrade(state, { instanceNumber, now });
      });
      this.scheduler.charge({ kind: "migration", text: call }, Math.min(tookMs, limitMs));
      runner.revert(version);
      if (this.room.refusalToSave(outputBytes(output)) !== null) {
        output = { refusal: "no majority has room for its writes, so free disk space first" };
      }
      known = { instanceNumber, now, output };
      if (state.rules.carriesOutputs) this.#migration = known;
    }
    return { migration: known.output, ...(known.now > now && { now: known.now }) };
  }
}
