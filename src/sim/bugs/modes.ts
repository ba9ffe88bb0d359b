// Planted bugs: some nodes may become master, and others only follow it.
import { FollowingNode, MasterNode, PlainNode } from "../../mod.ts";
import type { NodeOptions } from "../../node/ports.ts";
import type { NodeClass } from "../world/host.ts";
import { type Bug, changed, SOURCES, WITH_MASTER } from "./bug.ts";

/** Returns a class whose nodes may become master after most of their starts, and are of the other class after the rest. */
export function mixed(Other: NodeClass): NodeClass {
  return class {
    constructor(options: NodeOptions) {
      const isOther = (options.name.charCodeAt(0) + 2 * (options.pid ?? 0)) % 3 === 0;
      return new (isOther ? Other : MasterNode)(options);
    }
  } as NodeClass;
}

/** Bugs in clusters whose nodes are not all started alike. */
export const MODE_BUGS: readonly Bug[] = [
  {
    // A is master. B was started without --master, and votes for C.
    name: "follower-ignores-lease",
    rule: "a lease binds all nodes, also those that never become master themselves",
    ruleRef: "L10",
    source: SOURCES.safety,
    ...changed({ nodeClass: mixed(PlainNode) }, { ...WITH_MASTER, nodeClass: mixed(FollowingNode) }),
    kinds: ["mastership", "linearizability"],
  },
];
