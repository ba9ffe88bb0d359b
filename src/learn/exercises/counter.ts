// Lets an answer to exercise 6 decide when an instance has a quorum of promises or of votes.
import type { PaxosInstance } from "../../paxos/instance/instance.ts";
import type { AcceptedMessage, PromiseMessage } from "../../paxos/instance/messages.ts";
import { formatProposalId, type ProposalId } from "../../paxos/instance/proposal_id.ts";
import { describeNodes } from "./wording.ts";

/** The interface that an answer to exercise 6 implements, as its starter file describes it. */
export interface Counter {
  prepare(proposalId: ProposalId): void;
  receivePromise(from: string, promise: PromiseMessage<unknown>): boolean;
  receiveAccepted(from: string, vote: AcceptedMessage): boolean;
}

type Reply = PromiseMessage<unknown> | AcceptedMessage;

/**
 * A counter has claimed a quorum that its replies do not prove. That is unsafe even if the missing replies happen to be
 * on their way.
 */
export class Miscount extends Error {
  constructor(message: string, readonly type: Reply["type"]) {
    super(message);
  }
}

/**
 * Makes the proposer and the learner act only when the counter reports a quorum. They still record replies, for the
 * other parts.
 */
export function installCounter(
  { name, quorumSize, proposer, learner }: PaxosInstance<unknown>,
  counter: Counter,
): void {
  const senders = new Map<string, Set<string>>();
  const sendersOf = (type: Reply["type"], id: ProposalId | null): Set<string> => {
    const key = `${type} ${formatProposalId(id)}`;
    return senders.get(key) ?? senders.set(key, new Set()).get(key)!;
  };
  const verify = (type: Reply["type"], id: ProposalId | null): void => {
    const names = sendersOf(type, id);
    if (names.size >= quorumSize) return;
    const replies = type === "promise" ? "promises" : "votes";
    const claim = `${name} counted a quorum of ${replies} for ${formatProposalId(id)}`;
    const truth = names.size === 0 ? "none" : `only ${describeNodes(names)}`;
    throw new Miscount(`${claim}. That takes ${quorumSize} nodes, but ${truth} had answered it under that ID`, type);
  };

  /**
   * The counter's verdict on the promises. It is `null` before the first prepare, so that promises carried over by
   * exercise 4 count.
   */
  let hasQuorum: boolean | null = null;
  const shippedProposer: typeof proposer = Object.getPrototypeOf(proposer);
  const shippedLearner: typeof learner = Object.getPrototypeOf(learner);
  Object.defineProperty(proposer, "leading", {
    get: () => hasQuorum ?? Reflect.get(shippedProposer, "leading", proposer),
  });
  proposer.prepare = () => {
    const prepare = shippedProposer.prepare.call(proposer);
    hasQuorum = false;
    counter.prepare(prepare.proposalId);
    return prepare;
  };
  proposer.receivePromise = (from, promise) => {
    sendersOf("promise", promise.proposalId).add(from);
    if (hasQuorum === false && counter.receivePromise(from, promise)) {
      verify("promise", proposer.proposalId);
      hasQuorum = true;
    }
    return shippedProposer.receivePromise.call(proposer, from, promise);
  };
  learner.receiveAccepted = (from, vote) => {
    const { chosenId } = learner;
    sendersOf("accepted", vote.proposalId).add(from);
    shippedLearner.receiveAccepted.call(learner, from, vote);
    if (chosenId !== null || !counter.receiveAccepted(from, vote)) return learner.chosenId = chosenId;
    verify("accepted", vote.proposalId);
    return learner.chosenId = vote.proposalId;
  };
}
