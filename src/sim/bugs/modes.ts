// Planted bugs in clusters where only some nodes run with --master.
import { FollowingNode, MasterNode, PlainNode } from "../../mod.ts";
import type { NodeOptions } from "../../node/ports.ts";
import type { NodeClass } from "../world/host.ts";
import { type BugDefinition, WITH_MASTER, withChange } from "./bug.ts";

/** Returns a node class that is `Other` on every third start and `MasterNode` otherwise. */
export function mixed(Other: NodeClass): NodeClass {
  return class {
    constructor(options: NodeOptions) {
      const isOther = (options.name.charCodeAt(0) + 2 * (options.pid ?? 0)) % 3 === 0;
      return new (isOther ? Other : MasterNode)(options);
    }
  } as NodeClass;
}

export const MODE_BUGS: readonly BugDefinition[] = [
  {
    // A is master. B was started without --master, and votes for C.
    name: "follower-ignores-lease",
    rule: "a lease binds all nodes, also those that never become master themselves",
    ruleRef: "L10",
    ...withChange({ nodeClass: mixed(PlainNode) }, { ...WITH_MASTER, nodeClass: mixed(FollowingNode) }),
    kinds: ["mastership", "linearizability"],
  },
];
