import { formatProposalId } from "../../../paxos/instance/proposal_id.ts";
import { counted } from "../../../protocol/describe_messages.ts";
import type { Flight } from "./moment.ts";

/** A message that has arrived or got lost. */
interface Sent {
  readonly flight: Flight;
  readonly isLost: boolean;
}

/**
 * Counts messages and round trips, in words. A phase of a proposal is a round trip once its first answer has reached
 * the proposer.
 */
export function costOf(sent: readonly Sent[]): string {
  const inPhase2 = new Set<string>();
  const answered = new Set<string>();
  for (const { flight: { message, to }, isLost } of sent) {
    if (message === null || !("proposalId" in message)) continue;
    const { type, instanceNumber, proposalId } = message;
    const proposal = `${instanceNumber} ${formatProposalId(proposalId)}`;
    if (type === "accept") inPhase2.add(proposal);
    if (isLost || to !== proposalId.node) continue;
    // A nack does not say which request it answers, so count it for phase 2 if the accept has been sent.
    const phase = type === "accepted" || (type === "nack" && inPhase2.has(proposal)) ? 2 : 1;
    answered.add(`${proposal} ${phase}`);
  }
  return `${counted(sent.length, "message")}, ${counted(answered.size, "round trip")}`;
}
