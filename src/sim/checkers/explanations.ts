import type { PeerMessage } from "../../protocol/messages.ts";
import type { NodeState } from "../../node/node_state.ts";
import { formatProposalId, type ProposalId } from "../../paxos/instance/proposal_id.ts";
import type { Violation } from "../world/events.ts";
import type { Checker, Running } from "./checker.ts";

/** Every acceptor that a node reports for a decision must really have voted for it. */
export class ExplanationChecker implements Checker {
  #votes = new Set<string>();
  #lastCheckedInstance = new Map<string, number>();

  sent(name: string, message: PeerMessage): null {
    if (message.type === "accepted") this.#votes.add(voteOf(name, message.instanceNumber, message.proposalId));
    return null;
  }

  /** Records a saved vote, since a proposer need not send its own. */
  saved(name: string, { instanceNumber, acceptor: { acceptedId } }: NodeState): null {
    if (acceptedId !== null) this.#votes.add(voteOf(name, instanceNumber, acceptedId));
    return null;
  }

  /** Checks each node's record of its latest decision. */
  moment(hosts: Iterable<Running>): Violation | null {
    for (const { name, node } of hosts) {
      if (node === null || node.instanceNumber === this.#lastCheckedInstance.get(name)) continue;
      this.#lastCheckedInstance.set(name, node.instanceNumber);
      const decision = node.decisions.recall(node.instanceNumber - 1);
      if (decision === null) continue;
      const { instanceNumber, proposalId, acceptedBy } = decision;
      // The node's own vote may not be durable yet, but then it has not reported the decision either.
      const invented = acceptedBy.find((acceptor) =>
        acceptor !== name && !this.#votes.has(voteOf(acceptor, instanceNumber, proposalId))
      );
      if (invented === undefined) continue;
      const what = `${formatProposalId(proposalId)} in instance ${instanceNumber}`;
      const message = `node ${name} says that ${invented} has accepted ${what}, which is not so`;
      return { kind: "explanation", message };
    }
    return null;
  }
}

function voteOf(name: string, instanceNumber: number, id: ProposalId): string {
  return `${name} ${instanceNumber} ${formatProposalId(id)}`;
}
