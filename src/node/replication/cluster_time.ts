import { AHEAD_RATE, timeAheadNotice } from "../../protocol/diagnostic.ts";
import type { Heartbeats } from "../membership/heartbeats.ts";
import type { Context } from "../context.ts";

/** A smaller lead is not reported, because a delayed heartbeat makes its sender's clock seem behind. */
const MIN_AHEAD_MS = 5000;

/**
 * Adds the cluster timestamp to proposed entries, for state machines that use it. Taking the median of the members'
 * clocks tolerates one faulty clock. While that is behind the last timestamp, the time goes on by this node's monotonic
 * clock.
 *
 * @internal
 */
export class ClusterTime {
  #askedInInstance = -1;
  /**
   * The base for extrapolation: the latest timestamp that was ahead of the extrapolated time, and when the node saw it.
   */
  #anchor = { now: 0, atMs: 0 };
  #isAhead = false;

  constructor(readonly node: Context, private readonly heartbeats: Heartbeats) {}

  /** Returns the timestamp for an entry; `null` if it is unknown until the members' heartbeats have arrived. */
  forEntry(): number | null {
    const now = this.#estimate();
    if (now !== null) return now;
    const { name: self, env, peers, instanceNumber, state } = this.node;
    const isHeard = (name: string): boolean => name === self || this.heartbeats.of(name) !== null;
    if (!env.wallNow || state.members.hasQuorum(isHeard)) return state.now;
    // After an outage, votes can arrive long before heartbeats.
    if (this.#askedInInstance !== instanceNumber) peers.forEach((name) => this.heartbeats.ask(name));
    this.#askedInInstance = instanceNumber;
    return null;
  }

  /** The time that a query sees. It advances even without writes. */
  get forQuery(): number {
    const { now, hasMachine } = this.node.state;
    return hasMachine ? Math.max(now, this.#estimate() ?? now) : now;
  }

  /** Call this whenever the state has changed. */
  review(): void {
    const { env, state: { now } } = this.node;
    // Restarting the extrapolation at every timestamp would lose the time that each decision takes.
    if (now > this.#extrapolated || now < this.#anchor.now) this.#anchor = { now, atMs: env.now() };
  }

  /** Logs it if the cluster time has got ahead of the clocks. Call this periodically. */
  checkLead(): void {
    const leadMs = this.#leadMs();
    if (leadMs === null) return;
    if (leadMs > MIN_AHEAD_MS && !this.#isAhead) {
      const { text, next } = timeAheadNotice(leadMs);
      this.node.out.put({ kind: "trouble", text: `${text}: ${next}` });
    }
    this.#isAhead = leadMs > (this.#isAhead ? 0 : MIN_AHEAD_MS);
  }

  /** How far the cluster time is ahead of the clocks, if that is worth a notice. */
  get aheadMs(): number | undefined {
    const leadMs = this.#leadMs() ?? 0;
    return leadMs > MIN_AHEAD_MS ? Math.round(leadMs) : undefined;
  }

  /**
   * The time for archives: this node's wall clock, corrected as far as a quorum's clocks prove it wrong. The median
   * would not do, because a heartbeat that has waited would date a write before its start. It never waits for
   * heartbeats.
   */
  get clockMs(): number | undefined {
    const { env, peers, state: { members: { quorumSize } } } = this.node;
    const own = env.wallNow?.();
    if (own === undefined) return undefined;
    const later: number[] = [];
    const earlier: number[] = [];
    for (const name of peers) {
      const time = this.heartbeats.timeOf(name);
      if (time === null) continue;
      const latest = time + (this.heartbeats.delayOf(name) ?? Infinity);
      if (time > own) later.push(time);
      else if (latest < own) earlier.push(latest);
    }
    return Math.floor(
      later.sort((a, b) => b - a)[quorumSize - 1] ?? earlier.sort((a, b) => a - b)[quorumSize - 1] ?? own,
    );
  }

  /**
   * Returns the lead over all clocks of some quorum, and over this node's own. The median would not do: it may be the
   * one slow clock while a member is down, or come from heartbeats that have waited while this node was paused.
   */
  #leadMs(): number | null {
    const { env, state: { members, now } } = this.node;
    const time = now === 0 ? undefined : this.#clocks()[members.quorumSize - 1];
    return time === undefined ? null : this.#extrapolated - Math.max(time, env.wallNow?.() ?? time);
  }

  get #extrapolated(): number {
    const { now, atMs } = this.#anchor;
    return now === 0 ? 0 : now + Math.floor(AHEAD_RATE * (this.node.env.now() - atMs));
  }

  #estimate(): number | null {
    const median = this.#median();
    return median === null ? null : Math.max(median, this.#extrapolated);
  }

  /** Returns the members' clocks that are known, earliest first. */
  #clocks(): number[] {
    const { name: self, env, state: { members } } = this.node;
    return members.names
      .map((name) => name === self ? env.wallNow?.() ?? null : this.heartbeats.timeOf(name))
      .filter((time) => time !== null)
      .sort((a, b) => a - b);
  }

  #median(): number | null {
    const { members } = this.node.state;
    const times = this.#clocks();
    // Take the lower median, so that a clock far in the future is ignored even if only two are known.
    return times.length < members.quorumSize ? null : Math.round(times[Math.floor((times.length - 1) / 2)]!);
  }
}
