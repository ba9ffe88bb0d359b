import { compareProposalIds, formatProposalId, type ProposalId } from "../../paxos/proposal_id.ts";
import type { PeerMessage } from "../../protocol/messages.ts";
import type { Violation } from "../world/events.ts";
import type { Checker } from "./checker.ts";

/** An acceptor never promises or accepts below an ID that it has promised, even across crashes and instances. */
export class PromiseChecker implements Checker {
  #promised = new Map<string, ProposalId>();

  /** After a disk loss the node has a new storage ID, which earlier promises do not bind. */
  lost(name: string): void {
    this.#promised.delete(name);
  }

  sent(name: string, message: PeerMessage): Violation | null {
    if (message.type !== "promise" && message.type !== "accepted") return null;
    const { proposalId } = message;
    const before = this.#promised.get(name) ?? null;
    if (compareProposalIds(proposalId, before) >= 0) {
      this.#promised.set(name, proposalId);
      return null;
    }
    const verb = message.type === "promise" ? "promises" : "accepts";
    const [now, then] = [formatProposalId(proposalId), formatProposalId(before)];
    return {
      kind: "promises",
      message: `acceptor ${name} has answered to ${then} and now ${verb} ${now}, which is lower`,
    };
  }
}
