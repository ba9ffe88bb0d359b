import type { PeerMessage } from "../../protocol/messages.ts";
import type { Violation } from "../world/events.ts";
import type { Host } from "../world/host.ts";
import type { Checker } from "./checker.ts";

/** In a cluster that exists from the start, nobody votes in instance 0. Storms lose too few disks for such a vote to do visible harm. */
export class RebootstrapChecker implements Checker {
  #hasLostMajority = false;

  /** A host without its volume may be part of a majority that has lost its disks, which can bootstrap again. */
  moment(hosts: Iterable<Host>): null {
    for (const { volume } of hosts) this.#hasLostMajority ||= volume !== null;
    return null;
  }

  sent(name: string, message: PeerMessage): Violation | null {
    if (this.#hasLostMajority || !("proposalId" in message) || message.instanceNumber > 0) return null;
    return { kind: "promises", message: `node ${name} has lost its disk, and votes in instance 0 again` };
  }
}
