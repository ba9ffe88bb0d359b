// Sends each large update to the peers before it is proposed. Accepts and promises then name it by an ID, so they stay
// small, and other writes and lease renewals are decided in the meantime.
//
// An update goes through these phases:
//
// - kept: it is only stored, as when it has arrived from a peer. `FlowControl.mayPropose` queues it once this node
//   wants to propose it.
// - queued: it waits until few enough updates are ahead of it (`MAX_AHEAD`). If the window grows meanwhile so that it
//   is no longer large, it is released, and travels in its accept.
// - sending: it is streamed to the peers that lack it, until a majority has it and the wait for the others is over.
// - ready: it may be proposed. A peer's abridged message that names it makes it ready from any phase (see `expand`).
//
// An update is needed while it is in this node's queue, its vote or its accept. Once it is not, its streams are
// cancelled, it returns to kept unless it is ready, and it may be evicted.
//
// Invariants:
//
// - The node sees and saves only whole updates, so safety does not depend on who keeps one here.
// - A needed update is not evicted.
// - An ID always names the same content. A retry shares the first attempt's ID only if the two are equal.
// - `holders` is a hint. A peer that has lost an update asks for it with `wants`.
//
// Source: Biely, Milosevic, Santos and Schiper, *S-Paxos*, SRDS 2012.
import type { ReplicatedValue } from "../replicated_value.ts";
import { randomId } from "../membership/storage_id.ts";
import { MAX_NAMED } from "../../store/limits.ts";
import type { Operation, Update } from "../../store/operations.ts";
import type { Link } from "./link.ts";
import { type Swap, toStreamText } from "./stream_text.ts";

/** Undecided updates are sent until there are this many and they fill as many windows. More would only delay votes. */
const MAX_AHEAD = 2;
/** Updates from this size on are counted separately for `MAX_AHEAD`, so that they do not hold up the others. */
const BULK_BYTES = 100_000;
/** How long this node keeps an update for its peers, which may still propose it or fetch its changes. */
const KEEP_MS = 30_000;
/** Maximum total size of those updates, by whether this node has applied them. The newest are kept. */
const MAX_KEPT_BYTES = { open: 32_000_000, applied: 6_000_000 };
/**
 * A peer outside the majority would have to fetch the update again, so the proposal waits for it, until sending has
 * taken this many times as long as the majority took. Meanwhile that peer has the whole uplink.
 */
const SHORT_WAIT = 1.6;
/** The same factor for a peer that is likely to finish. */
const MAX_WAIT = 3;
/** A peer counts as likely to finish once it has received this fraction of the update. */
const LONG_WAIT_SHARE = 1 / 2;
/**
 * A lower bound on the measured sending time. On a fast link, scheduling delays exceed the time that the update takes.
 */
const MIN_SENDING_MS = 20;
/** After a wait for a peer has timed out, proposals do not wait for that peer for this long. */
const SKIP_SLOW_PEER_MS = 2000;

export interface LargeUpdate {
  /** Random, because a faulty client may send different updates with one session tag. */
  readonly id: string;
  readonly update: Update;
  readonly bytes: number;
  /** The peers that are known to have it. */
  readonly holders: Set<string>;
  /** It is `ready` once a majority has it, or a peer has proposed or forwarded it. */
  phase: "kept" | "queued" | "sending" | "ready";
  /** When it was recorded, or last entered the phase `sending`. */
  sinceMs: number;
  /** How long this node took to send it to a majority. */
  tookMs?: number | undefined;
}

/** Returns the update that an operation contains or is, if any. */
export function updateIn(item: Operation | Update): Update | undefined {
  const made = item.kind === "commit" ? item.call : item;
  return made.kind === "rejection" || made.kind === "timer" || made.kind === "maintenance" ? undefined : made;
}

/** The large updates that this node has, and the progress of sending them. */
export class LargeUpdates {
  readonly #byId = new Map<string, LargeUpdate>();
  readonly #byTag = new Map<string, LargeUpdate>();
  readonly #byObject = new WeakMap<Update, LargeUpdate>();

  constructor(
    private readonly node: ReplicatedValue,
    private readonly links: ReadonlyMap<string, Link>,
    private readonly swap?: Swap,
  ) {}

  get isEmpty(): boolean {
    return this.#byId.size === 0;
  }

  /** The oldest updates that this node has not applied. Their IDs fit in a datagram. */
  get undecidedIds(): string[] {
    return this.#byId.values().filter((large) => !this.#isApplied(large)).take(MAX_NAMED).map(({ id }) => id).toArray();
  }

  #isApplied({ update }: LargeUpdate): boolean {
    return this.node.state.sessions.resultOf(update, this.node.instanceNumber) !== null;
  }

  withId(id: string): LargeUpdate | undefined {
    return this.#byId.get(id);
  }

  /** Also finds an update that was evicted, which can happen while its accept waits for a save. */
  of(update: Update): LargeUpdate | undefined {
    return this.#byObject.get(update);
  }

  /** Returns the ID of a large update. The receiver may ask for it, so an evicted one is recorded again. */
  idOf(update: Update): string | undefined {
    const known = this.of(update);
    return known && this.intern(update, known.bytes).id;
  }

  /** Stops treating an update as large, so that its accept carries it whole. */
  release(update: Update): void {
    this.#byObject.delete(update);
  }

  /** Returns the record of an update. A client's retry gets that of the first attempt, and so continues its streams. */
  intern(update: Update, bytes: number): LargeUpdate {
    const known = this.of(update);
    if (known !== undefined && this.#byId.get(known.id) === known) return known;
    const same = this.#byTag.get(`${update.session}`);
    if (same === undefined || JSON.stringify(same.update) !== JSON.stringify(update)) {
      // With the tag, IDs differ even if a restored virtual machine repeats its random numbers.
      return this.add(known?.id ?? `${randomId(this.node.env)} ${update.session.slice(1)}`, update, bytes);
    }
    this.#byObject.set(update, same);
    return same;
  }

  add(id: string, update: Update, bytes: number): LargeUpdate {
    const large: LargeUpdate = { id, update, bytes, holders: new Set(), phase: "kept", sinceMs: this.node.env.now() };
    this.#byId.set(id, large);
    this.#byTag.set(`${update.session}`, large);
    this.#byObject.set(update, large);
    return large;
  }

  /** Answers a peer that lacks an update. */
  resend(peer: string, id: string): void {
    const large = this.withId(id);
    large?.holders.delete(peer);
    if (large !== undefined) this.sendTo([peer], large);
  }

  /** Starts a stream to each of these peers that needs one. */
  sendTo(peers: readonly string[], { id, update, holders }: LargeUpdate): void {
    let text: string | undefined;
    for (const peer of peers) {
      const link = this.links.get(peer);
      if (link === undefined || holders.has(peer) || link.find(id) !== undefined) continue;
      link.add({ id, key: id, kind: "update", text: text ??= toStreamText(update, this.swap) });
    }
  }

  /** Starts and cancels streams, and forgets what nobody needs. Returns whether an update has become ready. */
  review(windowUnits: number): boolean {
    if (this.isEmpty) return false;
    const needed = this.#dropUnneeded();
    const { env, peers } = this.node;
    const lesser = { count: 0, bytes: 0 };
    const bulk = { count: 0, bytes: 0 };
    let hasChanged = false;
    for (const large of this.#byId.values()) {
      const ahead = large.bytes < BULK_BYTES ? lesser : bulk;
      if (large.phase === "queued" && (ahead.count < MAX_AHEAD || ahead.bytes < MAX_AHEAD * windowUnits)) {
        [large.phase, large.sinceMs, large.tookMs] = ["sending", env.now(), undefined];
      }
      if (large.phase === "sending") {
        this.sendTo(peers, large);
        if (this.#isReadyToPropose(large)) [large.phase, hasChanged] = ["ready", true];
      } else if (large.phase !== "ready" || large.tookMs === undefined || !needed.has(large.id)) continue;
      ahead.count++;
      ahead.bytes += large.bytes;
    }
    return hasChanged;
  }

  #isReadyToPropose(large: LargeUpdate): boolean {
    const { id, holders, sinceMs } = large;
    const { env, name: self, peers, state: { members }, membership: { heartbeats } } = this.node;
    // A peer without flow control gets the update in the accept.
    const has = (name: string) => this.links.has(name) ? holders.has(name) : heartbeats.of(name) !== null;
    if (!members.hasQuorum((name) => name === self || has(name))) return false;
    const ageMs = env.now() - sinceMs;
    const tookMs = large.tookMs ??= Math.max(ageMs, MIN_SENDING_MS);
    return !peers.some((name) => {
      const link = this.links.get(name);
      const stream = link?.find(id);
      if (link === undefined || stream === undefined || link.isSilent) return false;
      if (env.now() - link.missedAtMs < SKIP_SLOW_PEER_MS) return false;
      const factor = stream.upTo >= LONG_WAIT_SHARE * stream.text.length ? MAX_WAIT : link.isLate ? 0 : SHORT_WAIT;
      if (ageMs < factor * tookMs) return true;
      link.missedAtMs = env.now();
      return false;
    });
  }

  /** Returns the IDs of the updates that this node may still propose or report. */
  #dropUnneeded(): ReadonlySet<string | undefined> {
    const { env, paxos: { acceptor, proposer }, replication: { proposals } } = this.node;
    const needed = new Set([
      ...proposals.all.map(({ update }) => update),
      ...[...acceptor.acceptedValue?.operations ?? [], ...proposer.accept?.value.operations ?? []].flatMap((
        operation,
      ) => updateIn(operation) ?? []),
    ].map((update) => this.of(update)?.id));
    for (const link of this.links.values()) link.cancel(({ id, kind }) => kind === "update" && !needed.has(id));
    const keptBytes = { open: 0, applied: 0 };
    for (const large of [...this.#byId.values()].reverse()) {
      const { id, update, bytes, sinceMs } = large;
      if (needed.has(id)) continue;
      if (large.phase !== "ready") large.phase = "kept";
      const kind = this.#isApplied(large) ? "applied" : "open";
      if (env.now() - sinceMs < KEEP_MS && (keptBytes[kind] += bytes) <= MAX_KEPT_BYTES[kind]) continue;
      this.#byId.delete(id);
      if (this.#byTag.get(`${update.session}`) === large) this.#byTag.delete(`${update.session}`);
    }
    return needed;
  }
}
