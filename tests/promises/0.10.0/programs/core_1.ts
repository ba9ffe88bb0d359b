import { formatProposalId, PaxosInstance } from "@paxos/paxos/core";

const quorumSize = 2;
const nodes = [new PaxosInstance("A", quorumSize), new PaxosInstance("B", quorumSize)] as const;
const [a] = nodes;

a.proposeValue("hello");
const prepare = a.prepare();
for (const node of nodes) {
  const answer = node.receivePrepare(prepare);
  // The promise that completes a quorum makes the accept, which goes to all nodes.
  const accept = answer.type === "promise" ? a.receivePromise(node.name, answer) : null;
  if (accept === null) continue;
  for (const acceptor of nodes) {
    const vote = acceptor.receiveAccept(accept);
    const chosen = vote.type === "accepted" ? a.receiveAccepted(acceptor.name, vote) : null;
    if (chosen !== null) console.log(chosen.value, "is chosen under", formatProposalId(chosen.proposalId));
  }
}
// hello is chosen under 1.A
