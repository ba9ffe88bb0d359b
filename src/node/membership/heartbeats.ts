import { setBounded } from "../../common/bounded_map.ts";
import type { Hello } from "../../protocol/messages.ts";
import { RoundTrips } from "./round_trips.ts";
import { SaveTimes } from "./save_times.ts";
import type { Context } from "../context.ts";
import type { StorageIdentity } from "./storage_id.ts";

/** Heartbeat interval for a responsive peer, in units of `syncIntervalMs`. */
const REPEAT_INTERVALS = 2;
/** Heartbeats to a silent peer back off to this multiple of `syncIntervalMs`. */
const MAX_PAUSE_INTERVALS = 64;
/**
 * Lifetime of a heartbeat, in units of `syncIntervalMs`. It bounds how long a peer's change of settings goes unnoticed.
 */
const VALID_INTERVALS = 8;
/** The error of a peer's time and of a round trip, because heartbeats have whole milliseconds. */
const ROUNDING_MS = 2;

/**
 * Exchanges periodic `hello` messages with each node's configuration.
 *
 * @internal
 */
export class Heartbeats {
  /** Round-trip times measured from heartbeats. */
  readonly roundTrips: RoundTrips;
  readonly saveTimes: SaveTimes;
  #received = new Map<string, { readonly hello: Hello; readonly atMs: number }>();
  /**
   * By name, the last heartbeat before the sender's storage ID changed. An applicant and the host that it replaces
   * share a name.
   */
  #displaced = new Map<string, { readonly hello: Hello; readonly atMs: number }>();
  #sent = new Map<string, { readonly atMs: number; readonly pauseMs: number }>();

  /** Sends nothing until `greet` is called or a heartbeat arrives. */
  constructor(
    readonly node: Context,
    private readonly own: Readonly<StorageIdentity>,
  ) {
    this.roundTrips = new RoundTrips(node, () => node.links?.roundTripMs ?? 0);
    this.saveTimes = new SaveTimes(node, (name) => this.of(name));
  }

  /**
   * Returns the peer's latest heartbeat; `null` if there is none or it has expired. Pass an applicant's `storageId` to
   * prefer its heartbeat to that of the host which it replaces.
   */
  of(name: string, storageId: string | null = null): Hello | null {
    const isDisplaced = storageId !== null && this.#displaced.get(name)?.hello.memory === storageId &&
      this.node.state.members.seatOf(name) !== storageId;
    const received = (isDisplaced ? this.#displaced : this.#received).get(name);
    const sinceMs = this.node.env.now() - (received?.atMs ?? -Infinity);
    return received !== undefined && sinceMs < VALID_INTERVALS * this.node.settings.syncIntervalMs
      ? received.hello
      : null;
  }

  /** Estimates the peer's wall-clock time; `null` if unknown. */
  timeOf(name: string): number | null {
    const timeMs = this.of(name)?.timeMs;
    return timeMs === undefined ? null : timeMs + this.node.env.now() - this.#received.get(name)!.atMs;
  }

  /** Returns by how much `timeOf` may be behind, which is the round trip of that heartbeat; `null` if unknown. */
  delayOf(name: string): number | null {
    const { hello, atMs = 0 } = this.#received.get(name) ?? {};
    const delayMs = atMs - (hello?.echoMs ?? Infinity) + ROUNDING_MS;
    // The delay is negative if the peer has echoed the clock of this node's previous process.
    return delayMs >= 0 ? delayMs : null;
  }

  /** Returns the peer's latest heartbeat even if it has expired; `null` if there is none. */
  last(name: string): Hello | null {
    return this.#received.get(name)?.hello ?? null;
  }

  /** Returns whether this node can work with a peer whose lease settings differ. Both must respect leases. */
  mixesWith(name: string): boolean {
    return this.node.leaseGuard.windowMs > 0 && this.of(name)?.follows === true;
  }

  /** Builds the heartbeat for a peer. */
  helloTo(name: string): Hello {
    const { options, env, leaseGuard, state } = this.node;
    const { founders, join = false, program } = options;
    const timeMs = state.hasMachine || options.datesChanges ? env.wallNow?.() : undefined;
    const { mode } = this.node.leaseStatus();
    const known = this.of(name);
    const saveMs = this.saveTimes.ownMs;
    return {
      memory: this.own.storageId,
      asks: known === null,
      ...(program !== undefined && { program }),
      ...(!join && { founders: [...founders.keys()].sort() }),
      mode,
      ...(leaseGuard.windowMs > 0 && { follows: true }),
      ...(timeMs !== undefined && { timeMs: Math.round(timeMs) }),
      ...(saveMs !== undefined && { saveMs }),
      ...this.roundTrips.stampsFor(name),
      ...this.node.heartbeatFields(name, known),
    };
  }

  /** Sends the heartbeats that are due, to peers and initial members. Call it at startup and periodically. */
  greet(): void {
    const { name: self, env, peers, options: { founders }, settings: { syncIntervalMs } } = this.node;
    this.roundTrips.keep((name) => this.of(name) !== null);
    this.saveTimes.findSlowMembers(this.roundTrips.quorumMs);
    for (const name of new Set([...peers, ...founders.keys()])) {
      const sent = this.#sent.get(name);
      if (name === self || (sent !== undefined && env.now() < sent.atMs + sent.pauseMs)) continue;
      const isKnown = this.of(name) !== null;
      const units = isKnown || sent === undefined ? REPEAT_INTERVALS : 2 * sent.pauseMs / syncIntervalMs;
      this.#send(name, Math.min(units, MAX_PAUSE_INTERVALS) * syncIntervalMs);
    }
  }

  /** Sends all heartbeats immediately, to announce a new storage ID or a change of this host's free space. */
  renew(): void {
    this.#sent.clear();
    this.greet();
  }

  /** Sends a heartbeat to the peer immediately, and requests one in reply. */
  ask(name: string): void {
    this.#send(name, REPEAT_INTERVALS * this.node.settings.syncIntervalMs, true);
  }

  /**
   * Requests a heartbeat from an applicant. After a long partition, backoff could otherwise delay its admission by a
   * minute.
   */
  expect(name: string, storageId: string): void {
    const { env, settings: { syncIntervalMs } } = this.node;
    const sent = this.#sent.get(name);
    if (this.of(name, storageId)?.memory === storageId) return;
    if (env.now() - (sent?.atMs ?? -Infinity) > REPEAT_INTERVALS * syncIntervalMs) this.ask(name);
  }

  /** Records a peer's heartbeat, and replies if needed. */
  receive(from: string, hello: Hello): void {
    const last = this.#received.get(from);
    if (last !== undefined && last.hello.memory !== hello.memory) setBounded(this.#displaced, from, last);
    setBounded(this.#received, from, { hello, atMs: this.node.env.now() });
    const isFar = this.roundTrips.sample(from, hello);
    this.node.heartbeatReceived(from, hello);
    const pauseMs = REPEAT_INTERVALS * this.node.settings.syncIntervalMs;
    // The peer is back. Without a fresh heartbeat, it would not count this node's free space, or would let the last one
    // expire.
    const hasBackedOff = (this.#sent.get(from)?.pauseMs ?? 0) > pauseMs;
    if (hello.asks || isFar || hasBackedOff) this.#send(from, pauseMs);
  }

  #send(name: string, pauseMs: number, asks = false): void {
    const { instanceNumber, env, out } = this.node;
    this.#sent.set(name, { atMs: env.now(), pauseMs });
    out.send(name, { type: "hello", instanceNumber, hello: { ...this.helloTo(name), ...(asks && { asks }) } });
  }
}
