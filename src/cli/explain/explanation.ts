// Formats the explanation of why an instance chose its value.
import type { Decision, PromiseRecord } from "../../client/client.ts";
import { compareProposalIds, formatProposalId } from "../../paxos/instance/proposal_id.ts";
import { proposalIdToJson } from "../../server/http/field_json.ts";

/** Returns the promise that determined the value: the one that reports the highest ID. */
export function forcingPromise(promises: readonly PromiseRecord[]): PromiseRecord | null {
  let forcing: PromiseRecord | null = null;
  for (const promise of promises) {
    if (compareProposalIds(promise.acceptedId, forcing?.acceptedId ?? null) > 0) forcing = promise;
  }
  return forcing;
}

export interface Explanation {
  readonly decision: Decision;
  readonly members: readonly string[];
  /** A sentence that says why the promises are unknown. */
  readonly withoutPromises: string;
  /** A sentence that says what else is unknown. */
  readonly caveat?: string;
}

/** Returns the lines of the explanation. The caller must escape them. */
export function explanationLines({ decision, members, withoutPromises, caveat }: Explanation): string[] {
  const { instanceNumber, proposalId, text, description = text, acceptedBy, promises, promisedEarlier } = decision;
  const id = formatProposalId(proposalId);
  const quorumSize = Math.floor(members.length / 2) + 1;
  const quorum = `a quorum, ${quorumSize} of ${members.length}`;
  const isSeen = acceptedBy.length >= quorumSize;
  const seen = `${acceptedBy.join(", ")} accepted ${id}: ${acceptedBy.length} of ${members.length}`;
  return [
    `Instance ${instanceNumber} chose: ${description}. The proposal was ${id}.`,
    ...caveat === undefined ? [] : [caveat],
    "",
    ...promises === null
      ? [`1. ${withoutPromises}`]
      : promisedEarlier
      ? earlierPromises(promises, id, proposalId.node, quorum)
      : [
        `1. Node ${proposalId.node} asked the members to accept nothing below ${id}. These promised it, ${quorum}:`,
        ...promises.map((promise) => `     ${promiseLine(promise)}`),
        `2. ${explainProposedValue(promises, id, proposalId.node)}`,
      ],
    `${promises === null ? 2 : 3}. ${isSeen ? seen : `A quorum accepted ${id}`}. That decided the instance.${
      isSeen ? "" : ` ${describeKnownVotes(acceptedBy, proposalId.node)}`
    }`,
    "",
    `Nothing else can win instance ${instanceNumber}. A later proposal needs promises from ${quorum}, and any ${quorumSize} members ` +
    `include one of ${isSeen ? acceptedBy.join(", ") : "those that accepted"}, which reports what it has accepted.`,
  ];
}

function describeKnownVotes(acceptedBy: readonly string[], proposer: string): string {
  const known = acceptedBy.length === 0 ? "none of its votes" : `only the votes of ${acceptedBy.join(", ")}`;
  return `The nodes that answer have seen ${known}: the others may have told only node ${proposer}.`;
}

function earlierPromises(promises: readonly PromiseRecord[], id: string, proposer: string, quorum: string): string[] {
  const names = promises.map(({ acceptor }) => acceptor).join(", ");
  return [
    `1. In an earlier instance ${names} had promised to accept nothing below ${id}: ${quorum}. Promises hold for all later instances.`,
    `2. So none of them had accepted anything below ${id} in this one, and ${proposer} was free to propose in one round trip.`,
  ];
}

function promiseLine({ acceptor, acceptedId }: PromiseRecord): string {
  const accepted = acceptedId === null ? "nothing" : formatProposalId(acceptedId);
  return `${acceptor}, which had accepted ${accepted} in this instance`;
}

function explainProposedValue(promises: readonly PromiseRecord[], id: string, proposer: string): string {
  const forcing = forcingPromise(promises);
  if (forcing === null) {
    return `None of them had accepted anything, so nothing can have been chosen below ${id}. Node ${proposer} was free to propose.`;
  }
  const accepted = formatProposalId(forcing.acceptedId);
  return `${forcing.acceptor} had accepted ${accepted}, the highest of all. A quorum may have accepted it, so ${proposer} had to propose ` +
    `the same again, under ${id}.`;
}

export function explanationJson({ decision, members }: Explanation): string {
  const { instanceNumber, proposalId, text, description = text, acceptedBy, promises, promisedEarlier } = decision;
  return JSON.stringify({
    instance_number: instanceNumber,
    proposal_id: proposalIdToJson(proposalId),
    chose: text,
    description,
    nodes: members,
    quorum: Math.floor(members.length / 2) + 1,
    promises: promises?.map(({ acceptor, acceptedId }) => ({
      uid: acceptor,
      accepted_id: proposalIdToJson(acceptedId),
    })) ?? null,
    promised_earlier: promisedEarlier,
    forced_by: promises === null ? null : forcingPromise(promises)?.acceptor ?? null,
    accepted_by: acceptedBy,
  });
}
