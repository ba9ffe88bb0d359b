import type { Entry } from "../../state/entry.ts";
import { rulesOf } from "../../state/rules.ts";
import { isCustomized } from "../../state/values.ts";
import { type Heartbeats, holdsQuota } from "../peers/heartbeats.ts";
import { isPresumedToSupport } from "./upgrade.ts";
import type { Context } from "../context.ts";

/**
 * Gives the store its first quota once all members that have started can hold one. That rules out a host with a custom
 * `Store`, and a state machine that saves its own state. Their clusters keep the small limit.
 *
 * @internal
 */
export class FirstQuota {
  constructor(readonly node: Context, private readonly heartbeats: Heartbeats) {}

  /** The members that are neither known nor presumed to be able to hold a quota. */
  get lacking(): readonly string[] {
    const { node, heartbeats } = this;
    const peerHolds = (name: string) =>
      heartbeats.of(name)?.holdsQuota ||
      isPresumedToSupport(node, heartbeats, name, (hello) => hello.holdsQuota === true);
    return node.state.members.names.filter((name) => !(name === node.name ? holdsQuota(node) : peerHolds(name)));
  }

  /**
   * A quota sorts the keys, and a subclass of `Values` may rely on their order or scan them all. Its operator must ask
   * for one.
   */
  addTo(entry: Entry | null): Entry | null {
    const { quota: chosen, version, machine, runner } = this.node.state;
    if (entry === null || chosen !== undefined) return entry;
    const quota = rulesOf(entry.version ?? version).defaultQuota;
    const mustAsk = isCustomized(machine) && !runner.isKeyed(entry.machineVersion ?? 0);
    return quota === 0 || mustAsk || this.lacking.length > 0 ? entry : { ...entry, quota };
  }
}
