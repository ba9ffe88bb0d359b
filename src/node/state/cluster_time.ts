import type { Entry } from "../entry.ts";
import type { Heartbeats } from "../peers/heartbeats.ts";
import type { NodeView } from "../node_view.ts";
import { rulesOf } from "../versions/rules.ts";

/** What the time needs from its node. */
export interface TimedNode extends NodeView {
  /** Knows the clocks of the peers. */
  readonly introductions: Heartbeats;
}

/**
 * Tells entries the time, for state machines that want to know it. It is the median of the members' clocks, so a single wrong clock does no
 * harm.
 */
export class ClusterTime {
  /** `node` is the node that proposes the entries. */
  constructor(readonly node: TimedNode) {}

  /** Adds the time to an entry with updates. As long as no majority has told its time, the time of the cluster stands still. */
  addTo(entry: Entry | null): Entry | null {
    const { sessions, version } = this.node.state;
    if (entry?.updates === undefined || !sessions.wantsTime || !rulesOf(version).tellsTime) return entry;
    const now = this.#median();
    return now === null || now <= sessions.now ? entry : { ...entry, now };
  }

  #median(): number | null {
    const { name: self, env, introductions, state: { members } } = this.node;
    const times = members.names
      .map((name) => name === self ? env.wallNow?.() ?? null : introductions.timeOf(name))
      .filter((time) => time !== null)
      .sort((a, b) => a - b);
    // Of two clocks in the middle, the earlier one: with two of three, one that is far ahead does not count.
    return times.length < members.quorumSize ? null : Math.round(times[Math.floor((times.length - 1) / 2)]!);
  }
}
