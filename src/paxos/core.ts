/**
 * The core of Paxos: the three roles that every node has, for one decision. You pass messages in by calling methods,
 * and send what they return. Network, disk and instance numbers are up to you.
 *
 * Two nodes decide. Each asks the other, and itself:
 *
 * ```ts
 * import { formatProposalId, PaxosInstance } from "@paxos/paxos/core";
 *
 * const quorumSize = 2;
 * const nodes = [new PaxosInstance("A", quorumSize), new PaxosInstance("B", quorumSize)] as const;
 * const [a] = nodes;
 *
 * a.proposeValue("hello");
 * const prepare = a.prepare();
 * for (const node of nodes) {
 *   const answer = node.receivePrepare(prepare);
 *   // The promise that completes a quorum makes the accept, which goes to all nodes.
 *   const accept = answer.type === "promise" ? a.receivePromise(node.name, answer) : null;
 *   if (accept === null) continue;
 *   for (const acceptor of nodes) {
 *     const vote = acceptor.receiveAccept(accept);
 *     const chosen = vote.type === "accepted" ? a.receiveAccepted(acceptor.name, vote) : null;
 *     if (chosen !== null) console.log(chosen.value, "is chosen under", formatProposalId(chosen.proposalId));
 *   }
 * }
 * // hello is chosen under 1.A
 * ```
 *
 * You can also use each role alone. An acceptor refuses IDs below its promise. A proposer that learns of an accepted
 * value proposes that value:
 *
 * ```ts
 * import { Acceptor, compareProposalIds, Proposer, sameProposalId } from "@paxos/paxos/core";
 *
 * const acceptor = new Acceptor();
 * acceptor.receiveAccept({ type: "accept", proposalId: { number: 4, node: "C" }, value: "old" });
 *
 * const proposer = new Proposer("B", 1);
 * proposer.observe({ number: 4, node: "C" });
 * proposer.propose("new");
 * const prepare = proposer.prepare();
 * console.log(compareProposalIds(prepare.proposalId, { number: 4, node: "C" }) > 0); // true
 *
 * const answer = acceptor.receivePrepare(prepare);
 * const accept = answer.type === "promise" ? proposer.receivePromise("A", answer) : null;
 * console.log(accept?.value); // old
 *
 * const late = acceptor.receiveAccept({ type: "accept", proposalId: { number: 4, node: "C" }, value: "old" });
 * console.log(late.type, late.type === "nack" && sameProposalId(late.promisedId, prepare.proposalId)); // nack true
 * ```
 *
 * A learner counts votes separately for each ID:
 *
 * ```ts
 * import { Learner, MAX_PROPOSAL_NUMBER } from "@paxos/paxos/core";
 *
 * const learner = new Learner(2);
 * const vote = { type: "accepted", proposalId: { number: MAX_PROPOSAL_NUMBER, node: "A" } } as const;
 * console.log(learner.receiveAccepted("A", vote)); // null
 * console.log(learner.receiveAccepted("A", vote)); // null: the same acceptor counts once
 * console.log(learner.receiveAccepted("B", vote)?.node); // A
 * ```
 *
 * @module
 */
export { compareProposalIds, formatProposalId, MAX_PROPOSAL_NUMBER, sameProposalId } from "./instance/proposal_id.ts";
export type { ProposalId } from "./instance/proposal_id.ts";
export type { AcceptedMessage, AcceptMessage, NackMessage, PrepareMessage } from "./instance/messages.ts";
export type { PaxosMessage, PromiseMessage, ProposalMessage } from "./instance/messages.ts";
export { Acceptor, type AcceptorState } from "./instance/acceptor.ts";
export { Proposer, type ProposerState } from "./instance/proposer.ts";
export { Learner, type LearnerState } from "./instance/learner.ts";
export { type Chosen, type InstanceState, PaxosInstance } from "./instance/instance.ts";
