// The queue from which entries are filled. Proposing an update does not remove it, because another node's entry may win
// the instance. So the queue need not know what is in flight: each entry is filled from the front again.
//
// An update comes from a client (`add`) or from a peer (`addForwarded`). It is passed over while flow control or a
// reservation holds it back. It leaves when it has a result (`settle`), at its deadline (`expire`), when another node
// takes over or this one leaves its cluster (`handOver`, `dropForwarded`), or when its session sends a newer one.
//
// States of the queue:
// - Normal: it takes `MAX_PROPOSALS` updates.
// - Overloaded: `OVERLOAD_TIMEOUTS` updates have expired in a long queue. It takes `SHORT_QUEUE` until it has been
//   empty.
// Updates are in order of arrival. If one entry cannot hold them all, the small ones are sorted by deadline among
// themselves, and the large ones keep their places. After an entry with a large update, from whichever node, the small
// ones go first.
//
// Invariants:
// - A session has at most one update here, and a forwarded one never replaces that of a waiting client.
// - `#bytes`, `#forwarded` and `#conditional` are totals over `#updates`. `#bytes` never exceeds `MAX_WAITING_BYTES`.
// - An update is selected only behind its predecessor, if that is here too (C22 in safety.md).
// - No write that may succeed follows a conditional update of the same key in one entry (C5 in safety.md).
import { predecessorOf } from "../../store/predecessors.ts";
import { ClosedKeys, type Forecast } from "./conflicts.ts";
import { isConditional } from "../../store/conditions.ts";
import type { EarlierUpdate, SessionTag, Update } from "../../store/operations.ts";
import type { Entry, EntryDraft } from "../../store/entry.ts";
import { OVERHEAD_BYTES } from "../../store/rows/changes.ts";
import { FULL_INSTANCE_WEIGHT, MAX_ACTIVE_SESSIONS, MAX_ENTRY_BYTES } from "../../store/limits.ts";
import type { MemberChange, Members } from "../../store/members.ts";
import type { Links } from "./links.ts";
import type { ClientAddress } from "../ports.ts";
import { updateBytes } from "../../store/sizes.ts";
import { POSITIONS } from "../../store/steps.ts";

/** The client to answer. */
export interface Requester {
  /** Its address. */
  readonly address: ClientAddress;
  /** The ID of its request. */
  readonly requestId: string;
  /**
   * Set if the response is never encoded.
   *
   * @internal
   */
  readonly isInProcess?: boolean;
}

/** An update that waits to be chosen. */
export interface Proposal {
  /** The update. */
  readonly update: Update;
  /** Its size as JSON, in bytes. */
  readonly bytes: number;
  /** The client that waits for the outcome. */
  readonly requester: Requester;
  /** When to give up, on the clock of the node, in milliseconds. */
  readonly deadlineMs: number;
  /** If it has arrived before its predecessor: until when it waits for that. */
  readonly earlyUntilMs?: number;
}

/** The placeholder for the client of a forwarded update, which the forwarding node answers. */
const PEER: Requester = { address: "", requestId: "" };

/** Maximum number of pending updates. */
export const MAX_PROPOSALS: number = 2 * MAX_ACTIVE_SESSIONS;

/** The queue limit under overload. In a longer queue, updates would reach the front just as they time out. */
export const SHORT_QUEUE = 1024;

/** Number of timeouts in a long queue that indicates overload. */
const OVERLOAD_TIMEOUTS = 200;

/** The queue is sorted only if deadlines are out of order by more than this. */
const URGENT_MS = 100;

/** Minimum number of removals before the map is rebuilt. */
const MIN_REMOVALS = 16;
/** The same minimum as a share of the map's size, which keeps the cost per removal constant. */
const MIN_REMOVED_SHARE = 1 / 4;

/** Maximum total size of pending updates. */
const MAX_WAITING_BYTES = 32_000_000;

/**
 * The updates and changes of members that wait to be chosen.
 *
 * An update stays here until the chain has applied it. Several entries may contain it in the meantime, but its session
 * ensures that it is applied only once.
 */
export class PendingUpdates {
  /** The updates by the IDs of their sessions, because a session has one update at a time. */
  #updates = new Map<string, Proposal>();
  #changes = new Map<string, MemberChange>();
  #bytes = 0;
  /** Number of removals since `#updates` was rebuilt. */
  #removed = 0;
  /** The latest deadline since the updates were last put in order. */
  #latestMs = -Infinity;
  #isInOrder = true;
  /** Number of timeouts in a long queue since it was last empty. */
  #timeouts = 0;
  #forwarded = 0;
  /** How many updates have a condition. Without any, none can conflict. */
  #conditional = 0;
  /** Whether an update with a predecessor has come since the queue was last empty. */
  #hasSuccessors = false;
  /** Updates above this size are proposed only if no other can be; `null` while the order of the queue decides. */
  #yieldAboveBytes: number | null = null;
  /**
   * The test with which the host's flow control holds large updates back.
   *
   * @internal
   */
  mayPropose: Links["mayPropose"] | null = null;
  /**
   * While it is set, the updates that pass this test are not proposed, and nor are timers.
   *
   * @internal
   */
  holds: ((update: Update) => boolean) | null = null;
  /**
   * Starts the forecast for an entry of the current instance. Without one, every update may succeed.
   *
   * @internal
   */
  forecast: () => Forecast | null = () => null;

  /**
   * Returns whether a predecessor that is not here is still worth waiting for.
   *
   * @internal
   */
  awaits: (predecessor: EarlierUpdate, untilMs: number) => boolean = () => false;

  /** The number of pending updates that peers have forwarded. */
  get forwarded(): number {
    return this.#forwarded;
  }

  /** The number of pending updates. */
  get size(): number {
    return this.#updates.size;
  }

  /**
   * Their total size as JSON.
   *
   * @internal
   */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * The size of the update that is proposed next; 0 if there is none.
   *
   * @internal
   */
  get nextBytes(): number {
    return this.#bytes === 0 ? 0 : this.#updates.values().next().value!.bytes;
  }

  get #maxSize(): number {
    return this.#timeouts < OVERLOAD_TIMEOUTS ? MAX_PROPOSALS : SHORT_QUEUE;
  }

  /** Whether the queue is half full. The other half is reserved for existing sessions. */
  get isCrowded(): boolean {
    return 2 * this.size >= this.#maxSize || 2 * this.#bytes >= MAX_WAITING_BYTES;
  }

  /** All waiting updates. */
  get all(): readonly Proposal[] {
    return [...this.#updates.values()];
  }

  /** The next deadline on the clock of the node; `null` if nothing is pending. */
  get nextDeadlineMs(): number | null {
    let first: number | null = null;
    for (const { deadlineMs } of this.#updates.values()) first = Math.min(first ?? deadlineMs, deadlineMs);
    return first;
  }

  /** Returns whether the update with this tag is waiting. */
  has({ session: [, id, sequence] }: EarlierUpdate): boolean {
    return this.#updates.get(id)?.update.session[2] === sequence;
  }

  /** Queues an update, or replaces it on a retry. Returns `false` if the queue is full. */
  add(proposal: Proposal): boolean {
    const { requester: { requestId }, update: { session: [, id, sequence] } } = proposal;
    const waiting = this.#updates.get(id);
    const bytes = this.#bytes + proposal.bytes - (waiting?.bytes ?? 0);
    if ((waiting === undefined && this.size >= this.#maxSize) || bytes > MAX_WAITING_BYTES) return false;
    // A late datagram does not replace a newer update, and a duplicated one does not extend the deadline.
    const isNew = waiting === undefined ||
      (waiting.update.session[2] <= sequence && waiting.requester.requestId !== requestId);
    if (!isNew) return true;
    this.#updates.set(id, proposal);
    this.#bytes = bytes;
    this.#hasSuccessors ||= "after" in proposal.update;
    this.#forwarded += Number(proposal.requester === PEER) - Number(waiting?.requester === PEER);
    this.#conditional += Number(isConditional(proposal.update)) -
      Number(waiting !== undefined && isConditional(waiting.update));
    if (proposal.deadlineMs < this.#latestMs - URGENT_MS) this.#isInOrder = false;
    this.#latestMs = Math.max(this.#latestMs, proposal.deadlineMs);
    return true;
  }

  /** Queues a peer's update at the back. The peer keeps it too, so it may be dropped at any time. */
  addForwarded(update: Update, deadlineMs: number): void {
    const waiting = this.#updates.get(update.session[1]);
    if (waiting !== undefined && (waiting.requester !== PEER || waiting.update.session[2] >= update.session[2])) return;
    if (waiting !== undefined) this.#remove(waiting);
    this.add({ update, bytes: updateBytes(update), requester: PEER, deadlineMs: Math.max(deadlineMs, this.#latestMs) });
  }

  /** Drops the updates that peers have forwarded. */
  dropForwarded(): void {
    if (this.#forwarded > 0) {
      for (const proposal of this.all) {
        if (proposal.requester === PEER) this.#remove(proposal);
      }
    }
  }

  /** Adds a membership change. It replaces an earlier one for the same name. */
  addChange(change: MemberChange): void {
    this.#changes.set(change.name, change);
  }

  /** Returns an entry with as many updates as fit in `maxBytes`; `null` if nothing is pending. */
  nextEntry(members: Members, maxBytes: number = MAX_ENTRY_BYTES): EntryDraft | null {
    for (const [name, change] of this.#changes) if (!members.allows(change)) this.#changes.delete(name);
    const updates = this.#updates.size === 0 ? null : this.#batch(maxBytes);
    const entry = updates?.length ? { updates } : null;
    return this.#changes.size === 0 ? entry : { members: [...this.#changes.values()], ...entry };
  }

  /** Selects the next batch, earliest deadline first if not all updates fit. */
  #batch(maxBytes: number): Update[] {
    // V8 retains a Map's deleted entries until the next major collection. Rebuilding the map releases them.
    if (this.#removed >= Math.max(MIN_REMOVED_SHARE * this.size, MIN_REMOVALS)) this.#rebuild(this.#updates);
    const updates = this.#select(maxBytes);
    if (this.#isInOrder || updates.length === this.size) return updates;
    // A large update has a late deadline and travels alone, so a stream of small ones would keep overtaking it.
    const all = [...this.#updates];
    const isSmall = ([, { bytes }]: readonly [string, Proposal]) => bytes <= maxBytes;
    const small = all.filter(isSmall).sort((a, b) => a[1].deadlineMs - b[1].deadlineMs);
    let next = 0;
    this.#rebuild(all.map((pair) => isSmall(pair) ? small[next++]! : pair));
    this.#latestMs = small.at(-1)?.[1].deadlineMs ?? -Infinity;
    this.#isInOrder = true;
    return this.#select(maxBytes);
  }

  #select(maxBytes: number): Update[] {
    const small = this.#yieldAboveBytes === null ? [] : this.#fillEntry(maxBytes, this.#yieldAboveBytes);
    return small.length > 0 ? small : this.#fillEntry(maxBytes, Infinity);
  }

  /**
   * Call this with each chosen entry. Small and large updates then take turns in the whole cluster. Otherwise a lease
   * renewal would wait for each large update in this queue, and each of those for the peers' large updates.
   *
   * @internal
   */
  chosen({ operations }: Entry, largeBytes: number): void {
    if (operations === undefined) return;
    const only = this.#bytes > largeBytes && operations.length === 1 ? operations[0]! : undefined;
    const wasLarge = only !== undefined && updateBytes(only.kind === "commit" ? only.call : only) > largeBytes;
    this.#yieldAboveBytes = wasLarge ? largeBytes : null;
  }

  /**
   * Sorts the updates by rank. Those of equal rank keep their order.
   *
   * @internal
   */
  sort(rankOf: (update: Update) => number): void {
    const ranked = [...this.#updates].map((pair) => ({ pair, rank: rankOf(pair[1].update) }));
    this.#rebuild(ranked.sort((a, b) => a.rank - b.rank).map(({ pair }) => pair));
    this.#isInOrder = true;
  }

  #rebuild(updates: Iterable<readonly [string, Proposal]>): void {
    this.#updates = new Map(updates);
    this.#removed = 0;
  }

  #remove({ update, bytes, requester }: Proposal): void {
    if (requester === PEER) this.#forwarded--;
    if (isConditional(update)) this.#conditional--;
    this.#updates.delete(update.session[1]);
    this.#bytes -= bytes;
    this.#removed++;
    if (this.size === 0) [this.#timeouts, this.#hasSuccessors] = [0, false];
  }

  /** Yields the queue with each update behind its predecessor, and without those that wait for one to arrive. */
  *#behindPredecessors(): Generator<Proposal, void> {
    const yielded = new Set<string>();
    const successors = new Map<string, Proposal[]>();
    for (const proposal of this.#updates.values()) {
      const { update, earlyUntilMs } = proposal;
      const after = predecessorOf(update);
      if (after !== undefined && this.has(after)) {
        const id = after.session[1];
        if (!yielded.has(id)) {
          successors.set(id, [...successors.get(id) ?? [], proposal]);
          continue;
        }
      } else if (earlyUntilMs !== undefined && this.awaits(after!, earlyUntilMs)) continue;
      const ready = [proposal];
      for (const next of ready) {
        yield next;
        yielded.add(next.update.session[1]);
        ready.push(...successors.get(next.update.session[1]) ?? []);
      }
    }
  }

  /**
   * Updates that must wait for their key stay at the front of the queue. They count towards the size, which bounds the
   * scan. Those that flow control holds back do not count, but a queue holds few of them. Nor do the contenders
   * for a lock that is being released, so that any number of them lets the release pass.
   */
  #fillEntry(maxBytes: number, maxUpdateBytes: number): Update[] {
    const updates: Update[] = [];
    const mayConflict = this.#conditional > 0 && this.size > 1;
    const forecast = mayConflict ? this.forecast() : null;
    const closed = mayConflict ? new ClosedKeys(forecast) : null;
    let entryBytes = 0;
    let weight = 0;
    const selected = this.#hasSuccessors ? new Set<string>() : null;
    for (const { update, bytes } of selected === null ? this.#updates.values() : this.#behindPredecessors()) {
      // The size comes first: asking flow control starts a transfer, and those must not outrun the entries.
      if (bytes > maxUpdateBytes || this.mayPropose?.(update, bytes) === false) continue;
      if (this.holds?.(update) || forecast?.awaitsRelease(update, this.#updates)) continue;
      const after = selected === null ? undefined : predecessorOf(update);
      if (after !== undefined && this.has(after) && !selected!.has(after.session[1])) continue;
      // One more for the comma.
      entryBytes += bytes + 1;
      weight += bytes + OVERHEAD_BYTES * (1 + (update.kind === "transaction" ? update.steps.length || 1 : 1));
      // A full instance leaves further updates unapplied, so they would be sent twice.
      const isFull = weight > FULL_INSTANCE_WEIGHT || updates.length === POSITIONS - 1;
      if (updates.length > 0 && (entryBytes > maxBytes || isFull)) break;
      if (closed?.admit(update) ?? true) {
        updates.push(update);
        selected?.add(update.session[1]);
      }
      if (closed?.areAllClosed) break;
    }
    return updates;
  }

  /**
   * Leaves out the updates that could share a fencing token. A strategy may have reordered the entry, added to it, or
   * kept it from an earlier instance, so that a write that was sure to fail may now succeed.
   *
   * @internal
   */
  recheck(updates: readonly Update[]): readonly Update[] {
    const forecast = updates.length > 1 && updates.some(isConditional) ? this.forecast() : null;
    if (forecast === null) return updates;
    const closed = new ClosedKeys(forecast);
    return updates.filter((update) => closed.admit(update));
  }

  /** Removes and returns the update with this tag; `undefined` if no client waits for it here. */
  settle([, id, sequence]: SessionTag): Proposal | undefined {
    const proposal = this.#updates.get(id);
    if (proposal?.update.session[2] !== sequence) return undefined;
    this.#remove(proposal);
    return proposal.requester === PEER ? undefined : proposal;
  }

  /** Removes and returns all updates whose deadline has passed. */
  expire(nowMs: number): Proposal[] {
    const late = this.all.filter(({ deadlineMs }) => deadlineMs <= nowMs);
    if (this.size > SHORT_QUEUE) this.#timeouts += late.length;
    for (const proposal of late) this.#remove(proposal);
    return late.filter(({ requester }) => requester !== PEER);
  }

  /** Removes and returns all updates, so that another node can take over. */
  handOver(): Proposal[] {
    this.dropForwarded();
    const all = [...this.all];
    for (const proposal of all) this.#remove(proposal);
    return all;
  }
}
