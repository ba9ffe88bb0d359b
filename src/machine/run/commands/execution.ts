// Runs the commands of this node's entry, and adds their outputs to it. Only one instance is open, so the proposer has
// exactly the state to which the entry will be applied. Replicas apply the outputs, and so agree whatever a command
// does.
//
// A node is silent while a command runs, so the peers may decide its instance without it, again and again. It therefore
// sends them a slow command with its output. They propose that output before any other command, and run the slow
// command again only if another command has changed the state.
//
// States of the remembered run (`#last`):
// - None: the next entry's commands are run.
// - Quick: it is reused if this node proposes again in the same instance, and forgotten afterwards.
// - Slow: it took `SLOW_MS` or came from a peer, and has priority until its last update has a result, or until
//   `untilMs`.
// - Stale: it is slow, and the machine's state has changed since. Only its last command keeps the priority, and is run
//   again. If that command's argument was cut, the entry's own updates run instead.
//
// `invariants.ts` states what must hold for every run.
import type { CommandRun } from "../../../protocol/messages.ts";
import type { Entry } from "../../../store/entry.ts";
import { isCommand } from "../call.ts";
import { footprintOf } from "../../../node/replication/footprint.ts";
import { hasEnded } from "../../timers/timer_rows.ts";
import type { UpdateResult } from "../../../store/sessions.ts";
import { outputBytes } from "../../../store/sizes.ts";
import { EntryOrder } from "./entry_order.ts";
import { Reservation } from "./reservation.ts";
import type { Scheduler } from "../scheduler.ts";
import { SLOW_MS, tellPeers, type TimeLimit } from "../time_limit.ts";
import type { CommandSource } from "./command_source.ts";
import { EntryRun, type RunParts } from "./entry_run.ts";
import { assertComplete, assertCurrent, assertNoEffect } from "./invariants.ts";
import { cutLongArguments } from "./long_arguments.ts";
import type { FreeSpace, RuntimeNode } from "../runtime_node.ts";
import { USUAL_BYTES_PER_MS } from "../../../store/limits.ts";

/** How long a slow command keeps its priority, besides the time to run it again. Long enough for an election. */
const PRIORITY_MS = 10_000;

/**
 * Completes this node's entries with the outputs of their commands.
 *
 * @internal
 */
export class Execution implements RunParts {
  readonly reservation: Reservation;
  readonly cutSeries: Map<string, true> = new Map();
  readonly #order: EntryOrder;
  /**
   * This node's latest run, or a peer's slow one. `untilMs` is the end of its priority. Only a slow run is kept beyond
   * its instance.
   */
  #last: CommandRun & { readonly untilMs: number; readonly clusterId: string | undefined } | null = null;

  constructor(
    readonly node: RuntimeNode,
    readonly room: FreeSpace,
    readonly timeLimit: TimeLimit,
    readonly scheduler: Scheduler,
  ) {
    this.#order = new EntryOrder(node, scheduler);
    this.reservation = new Reservation(node);
  }

  /** Adds the outputs to this node's own entry. */
  complete(entry: Entry, maxBytes: number, source: CommandSource): Entry {
    const { state } = this.node;
    const now = Math.max(entry.now ?? 0, state.now);
    if (entry.updates === undefined) return entry;
    // `LeaseExpiry` has removed the updates to make room for its expiries, so timers must not fill that room.
    const isForExpiries = entry.updates.length === 0 && entry.expired !== undefined;
    const updates = isForExpiries
      ? []
      : this.#order.arrange(entry.updates, source.due(now, maxBytes, entry.updates.length));
    if (!updates.some(isCommand)) return { ...entry, updates };
    const run = this.#runFor({ ...entry, updates }, now, maxBytes, source);
    assertCurrent(this.node, run.instanceNumber);
    const done = { ...entry, ...cutLongArguments(this.node, run), ...(run.now > now && { now: run.now }) };
    return run.reserves ? { ...done, reservedBy: this.node.name } : done;
  }

  /** Returns whether the machine's state is the one that it had in an instance. */
  protected isUnchangedSince(instanceNumber: number): boolean {
    return instanceNumber <= this.node.instanceNumber && this.node.state.changedIn < instanceNumber;
  }

  /** The run to propose before any other command. */
  get #priorityRun(): CommandRun | null {
    const { env, instanceNumber, state: { clusterId, sessions, store } } = this.node;
    const last = this.#last;
    if (last === null || last.clusterId !== clusterId) return null;
    if (env.now() >= last.untilMs) return last.instanceNumber === instanceNumber ? last : null;
    const update = last.updates.at(-1)!;
    const isOpen = update.timer ? !hasEnded(store.rows, update) : sessions.resultOf(update, instanceNumber) === null;
    return isOpen ? last : null;
  }

  #runFor(
    entry: Entry,
    entryNow: number,
    maxBytes: number,
    source: CommandSource,
  ): CommandRun & { reserves?: boolean } {
    const { instanceNumber, state } = this.node;
    let waiting = this.#priorityRun;
    if (waiting !== null && this.isUnchangedSince(waiting.instanceNumber)) return waiting;
    if (waiting !== null && source.refusalOf(waiting.updates.at(-1)!) !== null) waiting = null;
    // A peer's timer may not be due by this node's clock.
    const now = Math.max(entryNow, waiting?.now ?? 0);
    const updates = waiting === null || waiting.outputs.at(-1)?.isCut ? entry.updates! : waiting.updates.slice(-1);
    const job = { entry: { ...entry, updates }, source, now, maxBytes, mayReserve: waiting === null };
    const { tookMs, reserves, ...done } = assertNoEffect(state, () => new EntryRun(this, job).run());
    const run = { instanceNumber, now, ...done };
    assertComplete(this.node, run);
    if (run.updates.length === 0) return { ...run, reserves };
    // Sending a large output to the peers takes time too, so the threshold for sharing a run grows with its size.
    const isSlow = tookMs >= SLOW_MS + Math.floor(outputBytes(run.outputs.at(-1)!) / USUAL_BYTES_PER_MS);
    const shared = isSlow ? this.#forLaterInstances(run) : null;
    this.#rememberRun(shared ?? run, shared !== null);
    if (shared !== null) {
      tellPeers(this.node, { type: "slow_run", instanceNumber: this.node.instanceNumber, run: shared });
    }
    return { ...run, reserves };
  }

  /**
   * Leaves out the conditional writes, because those that are sure to fail now may succeed later (C5 in safety.md).
   * Returns `null` if nothing remains.
   */
  #forLaterInstances(run: CommandRun): CommandRun | null {
    const stays = run.updates.map((update) => isCommand(update) || !footprintOf(update).isConditional);
    const select = <T>(items: readonly T[]): T[] => items.filter((_, index) => stays[index]);
    return stays.includes(true) ? { ...run, updates: select(run.updates), outputs: select(run.outputs) } : null;
  }

  #rememberRun(run: CommandRun, isSlow: boolean): void {
    const { env, state: { clusterId, runner } } = this.node;
    // The node's clock is frozen during a step, so it does not include the time of the run.
    const untilMs = isSlow ? env.now() + 2 * runner.timeLimitMs + PRIORITY_MS : -Infinity;
    this.#last = { ...run, untilMs, clusterId };
  }

  /** Records a peer's slow run. Of two, the one from the later instance is kept, because the other may be stale. */
  receive(run: CommandRun): void {
    this.reservation.end();
    if (run.updates.length === 0 || run.outputs.length !== run.updates.length) return;
    if (run.instanceNumber >= (this.#priorityRun?.instanceNumber ?? 0)) this.#rememberRun(run, true);
  }

  /** Call this after each entry. */
  applied(entry: Entry, results: readonly UpdateResult[]): void {
    const last = this.#priorityRun?.updates.at(-1);
    // `#priorityRun` cannot always tell from the state that the run's last update was chosen: a timer that lacks room
    // keeps its row, and a session may stay unknown. The entry's results are therefore checked too.
    const isLast = ({ update }: UpdateResult) => update.timer === last!.timer && update.session[1] === last!.session[1];
    if (last === undefined || results.some(isLast)) this.#last = null;
    this.reservation.applied(entry);
    this.#order.applied(results);
  }
}
