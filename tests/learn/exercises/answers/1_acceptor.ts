import {
  type AcceptMessage,
  compareProposalIds,
  type PrepareMessage,
  type PromiseMessage,
  type ProposalId,
} from "@paxos/paxos/core";

type Memory = { promisedId: ProposalId | null; acceptedId: ProposalId | null; acceptedValue: unknown };

function refuse({ promisedId }: Memory, proposalId: ProposalId) {
  return { type: "nack", proposalId, promisedId };
}

export function receivePrepare(memory: Memory, { proposalId }: PrepareMessage) {
  const isTooLow = compareProposalIds(proposalId, memory.promisedId) < 0;
  if (isTooLow) return refuse(memory, proposalId);
  memory.promisedId = proposalId;
  return { type: "promise", proposalId, acceptedId: memory.acceptedId, acceptedValue: memory.acceptedValue };
}

export function receiveAccept(memory: Memory, { proposalId, value }: AcceptMessage<unknown>) {
  const isForbidden = compareProposalIds(proposalId, memory.promisedId) < 0;
  if (isForbidden) return refuse(memory, proposalId);
  memory.promisedId = memory.acceptedId = proposalId;
  memory.acceptedValue = value;
  return { type: "accepted", proposalId };
}

export function safeValue(promises: PromiseMessage<unknown>[], ownValue: unknown) {
  const votes = promises.filter(({ acceptedId }) => acceptedId !== null);
  votes.sort((a, b) => compareProposalIds(b.acceptedId, a.acceptedId));
  return votes[0]?.acceptedValue ?? ownValue;
}
