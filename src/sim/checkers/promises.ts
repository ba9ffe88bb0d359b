import { compareProposalIds, formatProposalId, type ProposalId } from "../../paxos/proposal_id.ts";
import type { PeerMessage } from "../../node/messages.ts";
import type { Violation } from "../world/events.ts";
import type { Checker } from "./checker.ts";

/** Promises are kept, over crashes and over instances: an acceptor never answers below an ID that it has promised or accepted. */
export class PromiseChecker implements Checker {
  #promised = new Map<string, ProposalId>();

  /** Another memory now speaks for the node, and is bound only by its own promises. */
  lost(name: string): void {
    this.#promised.delete(name);
  }

  /** Compares an answer of an acceptor with its earlier ones. */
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
