import type { Entry } from "../state/entry.ts";
import type { Heartbeats } from "./peers/heartbeats.ts";
import type { Context } from "./context.ts";

/**
 * The rate at which a cluster time that is ahead of the clocks advances. They catch up with it, even if one drifts by
 * 2.5 %.
 */
const AHEAD_RATE = 0.95;
/** A warning is logged once the cluster time is this far ahead of the clocks. */
const LARGE_LEAD_MS = 60_000;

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

  /** Timestamps an entry that has updates or a migration of collections. */
  addTo(entry: Entry | null): Entry | null {
    const { runner, rules, now: last } = this.node.state;
    const runsCode = entry?.updates !== undefined || runner.isKeyed(entry?.machineVersion ?? 0);
    if (!runsCode || !runner.wantsTime || !rules.tellsTime) return entry;
    const now = this.#estimate();
    if (now !== null) return now <= last ? entry : { ...entry, now };
    const { name: self, env, peers, instanceNumber, state: { members } } = this.node;
    if (!env.wallNow || members.hasQuorum((name) => name === self || this.heartbeats.of(name) !== null)) return entry;
    // After an outage, votes can arrive long before heartbeats. The updates stay pending, or they would run at the time
    // of the last write.
    if (this.#askedInInstance !== instanceNumber) peers.forEach((name) => this.heartbeats.ask(name));
    this.#askedInInstance = instanceNumber;
    return { ...entry, updates: [] };
  }

  /** The time that a query sees. For a keyed machine, it advances even without writes. */
  get forQuery(): number {
    const { now, runner } = this.node.state;
    return runner.program === null ? now : Math.max(now, this.#estimate() ?? now);
  }

  /** Call this whenever the state has changed, and periodically. */
  review(): void {
    const { env, out, state: { now } } = this.node;
    // Restarting the extrapolation at every timestamp would lose the time that each decision takes.
    if (now > this.#extrapolated || now < this.#anchor.now) this.#anchor = { now, atMs: env.now() };
    const leadMs = this.#extrapolated - (this.#median() ?? NaN);
    if (leadMs > LARGE_LEAD_MS && !this.#isAhead) {
      const text = `the cluster time is ${Math.round(leadMs / 1000)} s ahead of the members' clocks, ` +
        "and runs slightly slower until they catch up: check the clocks";
      out.put({ kind: "trouble", text });
    }
    if (!Number.isNaN(leadMs)) this.#isAhead = leadMs > (this.#isAhead ? 0 : LARGE_LEAD_MS);
  }

  get #extrapolated(): number {
    const { now, atMs } = this.#anchor;
    return now === 0 ? 0 : now + Math.floor(AHEAD_RATE * (this.node.env.now() - atMs));
  }

  #estimate(): number | null {
    const median = this.#median();
    return median === null ? null : Math.max(median, this.#extrapolated);
  }

  #median(): number | null {
    const { name: self, env, state: { members } } = this.node;
    const times = members.names
      .map((name) => name === self ? env.wallNow?.() ?? null : this.heartbeats.timeOf(name))
      .filter((time) => time !== null)
      .sort((a, b) => a - b);
    // Take the lower median, so that a clock far in the future is ignored even if only two are known.
    return times.length < members.quorumSize ? null : Math.round(times[Math.floor((times.length - 1) / 2)]!);
  }
}
