import type { PeerMessage } from "../../node/messages.ts";
import type { NodeState } from "../../node/node_state.ts";
import { formatProposalId, type ProposalId } from "../../paxos/proposal_id.ts";
import type { Violation } from "../world/events.ts";
import type { Checker, Running } from "./checker.ts";

/** Whoever a node names as an acceptor of a decision has accepted it. */
export class ExplanationChecker implements Checker {
  #votes = new Set<string>();
  /** The instance up to which the memory of each node was compared. */
  #compared = new Map<string, number>();

  /** Remembers a vote that was sent. */
  sent(name: string, message: PeerMessage): null {
    if (message.type === "accepted") this.#votes.add(voteOf(name, message.instanceNumber, message.proposalId));
    return null;
  }

  /** Remembers a vote that was saved. A proposer need not send its own one. */
  saved(name: string, { instanceNumber, acceptor: { acceptedId } }: NodeState): null {
    if (acceptedId !== null) this.#votes.add(voteOf(name, instanceNumber, acceptedId));
    return null;
  }

  /** Compares what the nodes say about their last decisions. */
  moment(machines: Iterable<Running>): Violation | null {
    for (const { name, node } of machines) {
      if (node === null || node.instanceNumber === this.#compared.get(name)) continue;
      this.#compared.set(name, node.instanceNumber);
      const decision = node.decisions.recall(node.instanceNumber - 1);
      if (decision === null) continue;
      const { instanceNumber, proposalId, acceptedBy } = decision;
      // Its own vote may not be durable yet. It says nothing before that.
      const invented = acceptedBy.find((acceptor) =>
        acceptor !== name && !this.#votes.has(voteOf(acceptor, instanceNumber, proposalId))
      );
      if (invented === undefined) continue;
      const what = `${formatProposalId(proposalId)} in instance ${instanceNumber}`;
      return {
        kind: "explanation",
        message: `node ${name} says that ${invented} has accepted ${what}, which is not so`,
      };
    }
    return null;
  }
}

function voteOf(name: string, instanceNumber: number, id: ProposalId): string {
  return `${name} ${instanceNumber} ${formatProposalId(id)}`;
}
