import type { Entry } from "../state/entry.ts";
import type { Heartbeats } from "./peers/heartbeats.ts";
import type { Context } from "./context.ts";

/**
 * Adds the cluster timestamp to proposed entries, for state machines that use it. Taking the median of the members'
 * clocks tolerates one faulty clock.
 *
 * @internal
 */
export class ClusterTime {
  #askedInInstance = -1;

  /** `node` is the node that proposes the entries. */
  constructor(readonly node: Context, private readonly heartbeats: Heartbeats) {}

  /** Timestamps an entry that has updates or a migration of collections. */
  addTo(entry: Entry | null): Entry | null {
    const { runner, rules, now: last } = this.node.state;
    const runsCode = entry?.updates !== undefined || runner.isKeyed(entry?.machineVersion ?? 0);
    if (!runsCode || !runner.wantsTime || !rules.tellsTime) return entry;
    const now = this.#median();
    if (now !== null) return now <= last ? entry : { ...entry, now };
    const { name: self, env, peers, instanceNumber, state: { members } } = this.node;
    if (!env.wallNow || members.hasQuorum((name) => name === self || this.heartbeats.of(name) !== null)) return entry;
    // After an outage, votes can arrive long before heartbeats. The updates stay pending, or they would run at the time of the last write.
    if (this.#askedInInstance !== instanceNumber) peers.forEach((name) => this.heartbeats.ask(name));
    this.#askedInInstance = instanceNumber;
    return { ...entry, updates: [] };
  }

  /** The time for a query. That of a keyed machine passes without writes too. */
  get forQuery(): number {
    const { now, runner } = this.node.state;
    return runner.program === null ? now : Math.max(now, this.#median() ?? now);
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
