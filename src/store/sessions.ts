import { invariant } from "../paxos/chain/invariant.ts";
import type { Store } from "./store.ts";
import type { Draft } from "../common/draft.ts";
import type { EarlierUpdate, Outcome, SessionResult, SessionTag } from "./operations.ts";
import { isLong, keptResult, LONG_RESULT } from "./long_results.ts";
import {
  MAX_ACTIVE_SESSION_BYTES,
  MAX_ACTIVE_SESSIONS,
  MAX_CACHED_REFUSAL_BYTES,
  MAX_SESSION_BYTES,
  MAX_SESSIONS,
  RENEWAL_RESERVE,
} from "./limits.ts";
import { isComplete } from "./predecessors.ts";
import { truncatedResult } from "./results.ts";
import type { SessionState, SessionTable } from "./session_records.ts";
import { valueBytes } from "./sizes.ts";
import { isRenewal, POSITIONS, revisionAt, type Step } from "./steps.ts";
import { type Refusal, type RefusalCode, REFUSALS } from "./refusals.ts";

export type * from "./session_records.ts";
/** The limits of the session table. Only simulations change them. */
interface SessionLimits {
  /** Up to this many sessions are kept even when idle. */
  readonly maxSessions: number;
  /** The same in bytes. */
  readonly maxSessionBytes: number;
  /** Maximum number of active sessions. */
  readonly maxActiveSessions: number;
  /** The same in bytes. */
  readonly maxActiveBytes: number;
}

/** An update, or the operation that was made of it. Its steps show whether it only renews leases. */
export type Tagged = Readonly<{ session: SessionTag; steps?: readonly Step[] }>;

/** Remembers the last update of each client, so that an update is applied once even if several instances contain it. */
export class Sessions {
  /** @internal */
  limits: SessionLimits = {
    maxSessions: MAX_SESSIONS,
    maxSessionBytes: MAX_SESSION_BYTES,
    maxActiveSessions: MAX_ACTIVE_SESSIONS,
    maxActiveBytes: MAX_ACTIVE_SESSION_BYTES,
  };
  /** The sessions by their IDs, with their sizes as JSON in bytes and their positions in `#list`. */
  #sessions = new Map<string, { state: SessionState; bytes: number; index: number }>();
  /**
   * The same sessions in the same order, because copying an array is far cheaper than walking a map. `null` after a
   * removal.
   */
  #list: SessionState[] | null = null;
  #sessionBytes = 0;
  /** By session ID. They do not count towards the table's size, so they never decide whether an update is applied. */
  #refusalCodes = new Map<string, readonly [id: string, code: string]>();
  /** The same for their data, oldest first. It has its own limit, so that many refusals cannot lock clients out. */
  #refusalData = new Map<string, readonly [id: string, data: string]>();
  #refusalBytes = 0;
  readonly #maxSessions: number | undefined;
  #watermark = -1;
  #closedUpTo = -1;
  /** Cached last use of the least recently used session; `null` when invalidated. */
  #oldestUse: number | null = null;

  /** `maxSessions` must be the same on all nodes, and is only changed in simulations. */
  constructor(private readonly store: Store, maxSessions?: number) {
    this.#maxSessions = maxSessions;
  }

  /** The base size of the table: up to this many sessions are kept even when idle. */
  get maxSessions(): number {
    return this.#maxSessions ?? this.limits.maxSessions;
  }

  /** Whether active sessions may exceed `maxSessions`. False if the constructor fixed the size. */
  get grows(): boolean {
    return this.#maxSessions === undefined;
  }

  /** Table utilization. At 1 or above, new sessions are refused. */
  get fullness(): number {
    const { maxActiveSessions, maxActiveBytes } = this.limits;
    return this.grows ? Math.max(this.#sessions.size / maxActiveSessions, this.#sessionBytes / maxActiveBytes) : 0;
  }

  get #exceedsBaseSize(): boolean {
    return this.#sessions.size > this.maxSessions || this.#sessionBytes >= this.limits.maxSessionBytes;
  }

  /** Returns the instance in which the session of an update was last used or opened. */
  lastUseOf({ session: [openedAt, id] }: Tagged): number {
    return this.#sessions.get(id)?.state[3] ?? openedAt;
  }

  /** Returns whether `forget` would evict a session. */
  canForget(idleUpTo: number): boolean {
    return this.#exceedsBaseSize && (this.#oldestUse ??= this.#leastRecentlyUsed()[3]) <= idleUpTo;
  }

  /**
   * Evicts sessions unused since this instance, least recently used first, until the table is back at its base size.
   */
  forget(idleUpTo: number): void {
    for (const session of this.#states().filter((state) => state[3] <= idleUpTo).sort((a, b) => a[3] - b[3])) {
      if (this.#exceedsBaseSize) this.#evict(session);
    }
  }

  /** Returns the result of an update; `null` if it has not been applied yet. */
  resultOf(update: Tagged, instanceNumber: number): SessionResult | null {
    const [openedAt, id, sequence] = update.session;
    const known = this.#sessions.get(id)?.state;
    // IDs are random. If two sessions share one anyway, the later one replaces the other.
    if (known === undefined || openedAt > known[0]) {
      if (openedAt <= this.#watermark) return unknown(instanceNumber);
      // A session above the watermark was never evicted, so none of its updates can have been applied.
      return openedAt <= this.#closedUpTo && !isRenewal(update.steps) ? this.refusalOf(update, instanceNumber) : null;
    }
    if (openedAt < known[0] || sequence < known[2]) return unknown(instanceNumber);
    if (sequence > known[2]) return null;
    const [, , , appliedAt, applied, result] = known;
    const cached = { instanceNumber: appliedAt, isNew: false };
    if (!applied) return { kind: "refused", ...this.#refusalFor(id, result), ...cached };
    if (typeof result === "number") return { kind: "applied", revision: revisionAt(appliedAt, result), ...cached };
    if (result === undefined) return { kind: "applied", ...cached };
    const whole = result === LONG_RESULT ? keptResult(this.store, id) : result;
    return whole === undefined ? unknown(instanceNumber) : { kind: "applied", result: whole, ...cached };
  }

  /** Returns whether an update with this predecessor may take effect. */
  allowsAfter(predecessor: EarlierUpdate | undefined, instanceNumber: number): boolean {
    return predecessor === undefined || isComplete(predecessor, this.resultOf(predecessor, instanceNumber));
  }

  /** A session from an early release has no code, and perhaps no text. */
  #refusalFor(id: string, text: SessionState[5]): Refusal {
    const fallback = REFUSALS.noReason();
    const code = this.#refusalCodes.get(id)?.[1] as RefusalCode | undefined;
    const data = this.#refusalData.get(id)?.[1];
    return {
      code: code ?? fallback.code,
      text: typeof text === "string" ? text : fallback.text,
      ...(data && { data }),
    };
  }

  /**
   * Returns the result of an update that must not be applied: a duplicate, or one for which the table has no space.
   * Otherwise returns `null`, and the caller applies the update and calls `record`.
   *
   * @internal
   */
  screen(update: Tagged, instanceNumber: number): SessionResult | null {
    const known = this.resultOf(update, instanceNumber);
    if (known !== null) return known;
    const [openedAt, id] = update.session;
    // Only a faulty client claims a future instance. A later copy could be applied, so the outcome is unknown.
    if (openedAt > instanceNumber) return { ...unknown(instanceNumber), isNew: true };
    const capacity = isRenewal(update.steps) ? 1 + RENEWAL_RESERVE : 1;
    if (this.fullness >= capacity && !this.#sessions.has(id)) {
      // `closedUpTo` does not stop a later copy of a renewal, so its outcome is unknown.
      if (capacity > 1) return unknown(instanceNumber);
      // "Not chosen" is final, so duplicates must still be refused after space is freed.
      this.#closedUpTo = openedAt;
      return this.refusalOf(update, instanceNumber);
    }
    if (!this.grows || this.#sessionBytes < capacity * this.limits.maxActiveBytes) return null;
    const outcome = { kind: "refused", ...REFUSALS.sessionsFull() } as const;
    this.record(update.session, instanceNumber, outcome);
    return { ...outcome, instanceNumber, isNew: true };
  }

  /**
   * Remembers the outcome of an update for its duplicates. A fixed-size table then evicts the least recently used
   * sessions.
   *
   * @internal
   */
  record(
    [openedAt, id, sequence]: SessionTag,
    instanceNumber: number,
    outcome: Outcome & { kind: "applied" | "refused" },
  ): void {
    this.#dropData(id);
    if (outcome.kind === "applied") {
      this.#refusalCodes.delete(id);
      // The session has space for a result or for the position.
      const { result, revision = 0 } = outcome;
      const kept = result === undefined ? revision % POSITIONS : isLong(result) ? LONG_RESULT : result;
      this.#put([openedAt, id, sequence, instanceNumber, true, kept]);
    } else {
      this.#refusalCodes.set(id, [id, outcome.code]);
      if (outcome.data !== undefined) this.#addData([id, outcome.data]);
      this.#put([openedAt, id, sequence, instanceNumber, false, truncatedResult(outcome.text)]);
    }
    while (!this.grows && this.#exceedsBaseSize) this.#evict(this.#leastRecentlyUsed());
  }

  /**
   * Returns the result of an update whose session can no longer enter the table. Only a first update is refused for
   * good: an earlier renewal can still bring the session in, or has done so in an instance that this node has not
   * reached.
   *
   * @internal
   */
  protected refusalOf({ session }: Tagged, instanceNumber: number): SessionResult {
    if (session[2] > 1) return unknown(instanceNumber);
    return { kind: "refused", ...REFUSALS.sessionsFull(), instanceNumber, isNew: false };
  }

  /** Returns the new watermark after a session is evicted. */
  protected raise(watermark: number, dropped: SessionState): number {
    return Math.max(watermark, dropped[3]);
  }

  #addData(pair: readonly [id: string, data: string]): void {
    this.#refusalData.set(pair[0], pair);
    this.#refusalBytes += valueBytes(pair) + 1;
    while (this.#refusalBytes >= MAX_CACHED_REFUSAL_BYTES) this.#dropData(this.#refusalData.keys().next().value!);
  }

  #dropData(id: string): void {
    const pair = this.#refusalData.get(id);
    if (pair === undefined) return;
    this.#refusalData.delete(id);
    this.#refusalBytes -= valueBytes(pair) + 1;
  }

  #leastRecentlyUsed(): SessionState {
    return this.#states().reduce((idle, state) => state[3] < idle[3] ? state : idle);
  }

  #evict(state: SessionState): void {
    const known = this.#sessions.get(state[1]);
    invariant(known?.state === state, "a session is evicted by its latest update");
    this.#sessionBytes -= known.bytes;
    this.#sessions.delete(state[1]);
    this.#refusalCodes.delete(state[1]);
    this.#dropData(state[1]);
    invariant((this.#sessions.size === 0) === (this.#sessionBytes === 0), "the sessions' size matches their number");
    this.#list = null;
    this.#watermark = this.raise(this.#watermark, state);
    this.#oldestUse = null;
  }

  #put(state: SessionState): void {
    const bytes = valueBytes(state) + 1;
    const known = this.#sessions.get(state[1]);
    this.#sessionBytes += bytes - (known?.bytes ?? 0);
    if (known?.state[3] === this.#oldestUse || state[3] < (this.#oldestUse ?? 0)) this.#oldestUse = null;
    const index = known?.index ?? this.#sessions.size;
    if (this.#list !== null) this.#list[index] = state;
    if (known === undefined) return void this.#sessions.set(state[1], { state, bytes, index });
    known.state = state;
    known.bytes = bytes;
  }

  #states(): readonly SessionState[] {
    invariant(this.#list === null || this.#list.length === this.#sessions.size, "the list has every session once");
    if (this.#list !== null) return this.#list;
    const list: SessionState[] = [];
    for (const known of this.#sessions.values()) known.index = list.push(known.state) - 1;
    return this.#list = list;
  }

  /**
   * Returns the table as plain data.
   *
   * @internal
   */
  saveTable(): SessionTable {
    const table: Draft<SessionTable> = { sessions: this.#states().slice(), watermark: this.#watermark };
    if (this.#closedUpTo >= 0) table.closedUpTo = this.#closedUpTo;
    if (this.#refusalCodes.size > 0) table.refusalCodes = [...this.#refusalCodes.values()];
    if (this.#refusalData.size > 0) table.refusalData = [...this.#refusalData.values()];
    return table;
  }

  /**
   * Restores what `saveTable` returned.
   *
   * @internal
   */
  restoreTable({ sessions, watermark, closedUpTo = -1, refusalCodes = [], refusalData = [] }: SessionTable): void {
    this.#sessions.clear();
    this.#list = this.#oldestUse = null;
    this.#sessionBytes = this.#refusalBytes = 0;
    this.#watermark = watermark;
    this.#closedUpTo = closedUpTo;
    this.#refusalCodes = new Map(refusalCodes.map((pair) => [pair[0], pair]));
    this.#refusalData.clear();
    for (const pair of refusalData) this.#addData(pair);
    for (const session of sessions) this.#put(session);
  }
}

function unknown(instanceNumber: number): SessionResult {
  return { kind: "unknown", instanceNumber, isNew: false };
}
