import { Acceptor, compareProposalIds, Proposer, sameProposalId } from "@paxos/paxos/core";

const acceptor = new Acceptor();
acceptor.receiveAccept({ type: "accept", proposalId: { number: 4, node: "C" }, value: "old" });

const proposer = new Proposer("B", 1);
proposer.observe({ number: 4, node: "C" });
proposer.propose("new");
const prepare = proposer.prepare();
console.log(compareProposalIds(prepare.proposalId, { number: 4, node: "C" }) > 0); // true

const answer = acceptor.receivePrepare(prepare);
const accept = answer.type === "promise" ? proposer.receivePromise("A", answer) : null;
console.log(accept?.value); // old

const late = acceptor.receiveAccept({ type: "accept", proposalId: { number: 4, node: "C" }, value: "old" });
console.log(late.type, late.type === "nack" && sameProposalId(late.promisedId, prepare.proposalId)); // nack true
