import type { PeerMessage } from "../../node/messages.ts";
import type { Violation } from "../world/events.ts";
import type { Checker } from "./checker.ts";

/** In a cluster that exists from the start, nobody votes in instance 0. Storms lose too few disks for such a vote to do visible harm. */
export class RebootstrapChecker implements Checker {
  sent(name: string, message: PeerMessage): Violation | null {
    if (!("proposalId" in message) || message.instanceNumber > 0) return null;
    return { kind: "promises", message: `node ${name} has lost its disk, and votes in instance 0 again` };
  }
}
