import { Learner, MAX_PROPOSAL_NUMBER } from "@paxos/paxos/core";

const learner = new Learner(2);
const vote = { type: "accepted", proposalId: { number: MAX_PROPOSAL_NUMBER, node: "A" } } as const;
console.log(learner.receiveAccepted("A", vote)); // null
console.log(learner.receiveAccepted("A", vote)); // null: the same acceptor counts once
console.log(learner.receiveAccepted("B", vote)?.node); // A
