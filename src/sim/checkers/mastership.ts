import type { Violation } from "../world/events.ts";
import type { Checker, Running } from "./checker.ts";

/** One master: no two nodes believe at the same time that they are master, even if one is paused. */
export class MastershipChecker implements Checker {
  /** Asks all nodes, each with its own clock. */
  moment(hosts: Iterable<Running>): Violation | null {
    let master: string | null = null;
    for (const { name, node } of hosts) {
      if (node === null || !node.isMaster) continue;
      if (master !== null) {
        return { kind: "mastership", message: `nodes ${master} and ${name} are master at one moment` };
      }
      master = name;
    }
    return null;
  }
}
