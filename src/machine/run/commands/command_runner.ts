// Runs the calls of this node's entry, and turns them into commits. Only one instance is open, so the proposer has
// exactly the state to which the entry will be applied. Replicas apply the commits, and so agree whatever a command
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
import { invariant } from "../../../paxos/chain/invariant.ts";
import type { CommandRun } from "../../../protocol/messages.ts";
import type { Entry } from "../../../store/entry.ts";
import { rejectionOf } from "../../../store/predecessors.ts";
import { isConditional } from "../../../store/conditions.ts";
import { excerptOf, MAX_CHANGE_BYTES, USUAL_BYTES_PER_MS } from "../../../store/limits.ts";
import {
  type Commit,
  type Invocation,
  isInvocation,
  type Operation,
  type OperationResult,
} from "../../../store/operations.ts";
import type { Refusal } from "../../../store/refusals.ts";
import { outputBytes, updateBytes } from "../../../store/sizes.ts";
import { rowNamedBy } from "../built_ins.ts";
import { callOf } from "../call.ts";
import type { MachineNode } from "../runtime_node.ts";
import type { Scheduler } from "../scheduler.ts";
import { sendToPeers, SLOW_MS, type TimeLimit } from "../time_limit.ts";
import { Commits, refusalOfWrite, type SpaceLimit } from "./commits.ts";
import { EntryOrder } from "./entry_order.ts";
import { type CommandSource, type Done, EntryRun, type Item, type RunParts } from "./entry_run.ts";
import { foldResults } from "./folded_results.ts";
import { failed } from "./outputs.ts";
import { Reservation } from "./reservation.ts";

/** How long a slow command keeps its priority, besides the time to run it again. Long enough for an election. */
const PRIORITY_MS = 10_000;
/** An entry has a command of up to this many characters whole, so that logs and events can show it. */
const MAX_SHOWN_LENGTH = 4000;

/**
 * What the node has selected for an entry, and the limits that it sets.
 *
 * @internal
 */
export interface Selection {
  readonly items: readonly Item[];
  /** The size at which the entry is full. */
  readonly maxBytes: number;
  readonly spaceLimit: SpaceLimit | null;
  /** Returns why no quorum can save writes of this size; `null` if one can. */
  readonly refusalToSave: (bytes: number) => Refusal | null;
}

type Run = CommandRun & Readonly<{ reserves?: boolean }>;

/**
 * Gives this node's entries their operations.
 *
 * @internal
 */
export class CommandRunner implements RunParts {
  readonly reservation: Reservation;
  readonly #order: EntryOrder;
  /**
   * This node's latest run, or a peer's slow one. `untilMs` is the end of its priority. Only a slow run is kept beyond
   * its instance.
   */
  #last: Readonly<{ run: CommandRun; untilMs: number; clusterId: string | undefined }> | null = null;

  constructor(readonly node: MachineNode, readonly timeLimit: TimeLimit, readonly scheduler: Scheduler) {
    this.#order = new EntryOrder(node, scheduler);
    this.reservation = new Reservation(node);
  }

  /** Returns the entry with the operations for the first of the selected items, and for the calls that are due. */
  complete(entry: Entry, selection: Selection, source: CommandSource): Entry {
    const { name, instanceNumber, state } = this.node;
    const now = Math.max(entry.now ?? 0, state.now);
    const selected = selection.items.map((item) => this.#screen(item));
    // `LeaseExpiry` has removed the updates to leave space for its expiries, so timers must not fill that space.
    const isForExpiries = selected.length === 0 && entry.expired !== undefined;
    const due = isForExpiries ? [] : source.due(now, selection.maxBytes, selected.length);
    const items = this.#order.arrange(selected, due);
    if (!items.some(isInvocation)) return { ...entry, operations: items as readonly Operation[] };
    const run = this.#runFor(entry, { ...selection, items }, now, source);
    // C11 of safety.md. Replicas cannot check a commit, and would all apply a wrong one.
    const isCurrent = run.instanceNumber === instanceNumber ||
      (run.instanceNumber < instanceNumber && state.changedIn < run.instanceNumber);
    invariant(isCurrent, "an output is proposed only for the state on which its command ran");
    // The run keeps the whole texts, because a slow command may have to run again.
    const operations = foldResults(run.operations, state.store, state.quota).map((one) =>
      one.kind === "commit" && isLong(one.call) ? cut(one) : one
    );
    return { ...entry, operations, ...(run.now > now && { now: run.now }), ...(run.reserves && { reservedBy: name }) };
  }

  /** Replaces a write that would bypass the machine. */
  #screen(item: Item): Item {
    if (isInvocation(item) || item.kind === "commit") return item;
    const refusal = refusalOfWrite(item, this.node.state.data);
    return refusal === null ? item : rejectionOf(item, refusal);
  }

  /** Returns whether the machine's state is the one that it had in an instance. */
  protected isUnchangedSince(instanceNumber: number): boolean {
    return instanceNumber <= this.node.instanceNumber && this.node.state.changedIn < instanceNumber;
  }

  /** The run to propose before any other command. */
  get #priorityRun(): CommandRun | null {
    const { env, instanceNumber, state: { clusterId, sessions, store } } = this.node;
    if (this.#last === null || this.#last.clusterId !== clusterId) return null;
    const { run, untilMs } = this.#last;
    if (env.now() >= untilMs) return run.instanceNumber === instanceNumber ? run : null;
    const last = lastItemOf(run);
    if (last.kind === "maintenance") return run;
    const isOpen = last.kind === "timer"
      ? store.rows.get(last.key) !== undefined
      : sessions.resultOf(last, instanceNumber) === null;
    return isOpen ? run : null;
  }

  #runFor(entry: Entry, selection: Selection, entryNow: number, source: CommandSource): Run {
    const { instanceNumber, state: { store } } = this.node;
    let waiting = this.#priorityRun;
    if (waiting !== null && this.isUnchangedSince(waiting.instanceNumber)) return waiting;
    const last = waiting && lastItemOf(waiting);
    if (last !== null && isInvocation(last) && source.refusalOf(last) !== null) waiting = null;
    // A peer's timer may not be due by this node's clock.
    const now = Math.max(entryNow, waiting?.now ?? 0);
    const items = waiting === null || "isCut" in waiting.operations.at(-1)! ? selection.items : [last!];
    const entryRun = new EntryRun(this, {
      items,
      source,
      now,
      maxBytes: selection.maxBytes,
      lacksSpace: selection.spaceLimit !== null,
      hasLease: entry.lease !== undefined,
      mayReserve: waiting === null,
    });
    const before = store.rows.sum;
    const done = entryRun.run();
    invariant(store.rows.sum === before, "a run leaves the replicated state as it was");
    const run = { instanceNumber, now, operations: this.#commit(done, selection, now), reserves: entryRun.reserves };
    if (run.operations.length > 0) this.#keep(run, entryRun.tookMs);
    return run;
  }

  #commit(done: readonly Done[], { spaceLimit, refusalToSave }: Selection, now: number): Operation[] {
    const { data, quota } = this.node.state;
    const commits = new Commits(data, quota, now, spaceLimit);
    const operations: Operation[] = [];
    for (const [index, item] of done.entries()) {
      if (item.kind !== "ran") {
        operations.push(item);
        continue;
      }
      // Proposers would keep adopting an entry that cannot be saved or sent. Only the last call can be that large,
      // because a large one ends its entry.
      const { call, output } = item;
      const bytes = item === done.at(-1) ? outputBytes(output) : 0;
      const refusal = bytes > 0 && output.writes.some(([, value]) => value !== null) ? refusalToSave(bytes) : null;
      const commit = commits.add(call, refusal === null ? output : failed(refusal));
      const isTooLarge = bytes > 0 && refusal === null && bytes + updateBytes(call) > MAX_CHANGE_BYTES;
      operations.push(isTooLarge || precedesItsTimers(call, done[index + 1]) ? cut(commit) : commit);
      if (commit.failure !== output.failure) break;
    }
    return operations;
  }

  /** Remembers this node's run, and shares it if it was slow. */
  #keep({ instanceNumber, now, operations }: CommandRun, tookMs: number): void {
    const last = operations.at(-1)!;
    // Sending a large output to the peers takes time too, so the threshold for sharing a run grows with its size.
    const isSlow = tookMs >= SLOW_MS &&
      tookMs >= SLOW_MS + Math.floor((last.kind === "commit" ? outputBytes(last) : 0) / USUAL_BYTES_PER_MS);
    // Conditional writes that are sure to fail now may succeed in a later instance (C5 in safety.md).
    const lasting = isSlow ? operations.filter((operation) => !isConditional(operation)) : [];
    if (lasting.length === 0) return this.#remember({ instanceNumber, now, operations }, false);
    const run = { instanceNumber, now, operations: lasting };
    this.#remember(run, true);
    sendToPeers(this.node, { type: "slow_run", instanceNumber, run });
  }

  #remember(run: CommandRun, isSlow: boolean): void {
    const { env, state: { clusterId, program } } = this.node;
    // The node's clock is frozen during a step, so it does not include the time of the run.
    const untilMs = isSlow ? env.now() + 2 * program.timeLimitMs + PRIORITY_MS : -Infinity;
    this.#last = { run, untilMs, clusterId };
  }

  /** Records a peer's slow run. Of two, the one from the later instance is kept, because the other may be stale. */
  receive(run: CommandRun): void {
    this.reservation.end();
    if (run.operations.length === 0) return;
    if (run.instanceNumber >= (this.#priorityRun?.instanceNumber ?? 0)) this.#remember(run, true);
  }

  /** Call this after each entry. */
  applied(entry: Entry, results: readonly OperationResult[]): void {
    const run = this.#last === null || this.#last.untilMs === -Infinity ? null : this.#priorityRun;
    // `#priorityRun` cannot always tell from the state that the run's last item was chosen: a timer that lacks space
    // keeps its row, and a session may stay unknown. The entry's results are therefore checked too.
    const id = run && idOf(run.operations.at(-1)!);
    if (run === null || results.some(({ operation }) => idOf(operation) === id)) this.#last = null;
    this.reservation.applied(entry);
    this.#order.applied(results);
  }
}

/** Returns what the last operation of a run was made of. */
function lastItemOf({ operations }: CommandRun): Exclude<Item, Commit> {
  const last = operations.at(-1)!;
  return last.kind === "commit" ? last.call : last;
}

/** Returns the session's ID or the timer's key. All maintenance counts as the same. */
function idOf(operation: Operation): string {
  const call = operation.kind === "commit" ? operation.call : undefined;
  return call?.kind === "timer" ? call.key : operation.session?.[1] ?? "";
}

/** The entry then has the results of a worker's report in its timers, and needs no further copy. */
function precedesItsTimers(call: Invocation, next: Done | undefined): boolean {
  return next?.kind === "ran" && next.call.kind === "timer" && rowNamedBy(callOf(call))?.addsDueTimers === true;
}

/** Replicas read only the name of a client's command, but the argument of maintenance. */
function isLong(call: Invocation): boolean {
  return call.kind === "command" && call.text.length > MAX_SHOWN_LENGTH;
}

/** Replicas apply only the writes of a commit, so an entry can do without the argument. */
function cut(commit: Commit): Commit {
  const { call } = commit;
  if (call.kind === "batch" || commit.isCut) return commit;
  return { ...commit, call: { ...call, text: excerptOf(call.text) }, isCut: true };
}
