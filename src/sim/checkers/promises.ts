// Checks that a node keeps its promises, also after its disk was rolled back or lost.
import { isBehind } from "../../node/membership/rollback_detector.ts";
import type { NodeState } from "../../node/node_state.ts";
import { compareProposalIds, formatProposalId, type ProposalId } from "../../paxos/instance/proposal_id.ts";
import type { PeerMessage } from "../../protocol/messages.ts";
import type { Violation } from "../world/events.ts";
import type { Checker, Running } from "./checker.ts";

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
    const now = formatProposalId(proposalId);
    const then = formatProposalId(before);
    return {
      kind: "promises",
      message: `acceptor ${name} has answered to ${then} and now ${verb} ${now}, which is lower`,
    };
  }
}

/** Checks that a node does not vote while every other member has durably recorded later progress for its storage ID. */
export class RollbackChecker implements Checker {
  #records = new Map<string, NodeState["peers"]>();

  saved(name: string, { peers }: NodeState): null {
    this.#records.set(name, peers);
    return null;
  }

  lost(name: string): void {
    this.#records.delete(name);
  }

  moment(hosts: Iterable<Running>): Violation | null {
    const all = [...hosts];
    for (const { name, node } of all) {
      if (!node?.membership.voter.hasVote) continue;
      // Skip a cloned node: the original may not know yet that its clone has taken over.
      if (all.filter((host) => host.name === name).length > 1) continue;
      const { instanceNumber, peers, paxos: { acceptor: { promisedId, acceptedId } }, membership: { voter } } = node;
      const remembers = (peer: string) =>
        this.#records.get(peer)?.some(({ memory, progress }) =>
          memory === voter.storageId && isBehind({ instanceNumber, promisedId, acceptedId }, progress)
        );
      if (peers.length === 0 || !peers.every(remembers)) continue;
      const message = `node ${name} may vote in instance ${instanceNumber}, but its peers remember later votes of it`;
      return { kind: "promises", message, rule: "a node does not vote with a state file that was rolled back" };
    }
    return null;
  }
}
