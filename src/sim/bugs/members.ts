// Planted bugs in membership changes and recovery from disk loss.
import type { Hello, PeerMessage } from "../../protocol/messages.ts";
import { RollbackDetector } from "../../node/membership/rollback_detector.ts";
import { Voter } from "../../node/membership/voter.ts";
import { PlainNode, PlainNodeBase } from "../../mod.ts";
import { SingleRoundTrip, StableProposer } from "../../paxos/strategies/single_round_trip.ts";
import { SkipAdmissionChecks, UnpolledChanges } from "./skip_admission_checks.ts";
import { type BugDefinition, REPLACING, WITH_CHURN, WITH_COPIES, withBuggyParts, withChange } from "./bug.ts";
import type { Subject } from "../storms/subject.ts";

const UNPOLLED: Subject = { ...WITH_CHURN, nodeClass: UnpolledChanges(PlainNode) };

class VotesBeforeAdmissionNode extends PlainNode {
  override mayVoteFor(name: string): boolean {
    return name !== this.name || super.mayVoteFor(name);
  }
}

class ProposesBeforeAdmissionNode extends PlainNode {
  override mayVoteFor(name: string): boolean {
    return name === this.name || super.mayVoteFor(name);
  }
}

/** Prepares once for all later instances, without leases. */
const SingleRoundTripNode = SkipAdmissionChecks(SingleRoundTrip(PlainNodeBase));

/** Continues with old promises after the members have changed. */
class KeepsOldQuorumNode extends SingleRoundTripNode {
  override advance(instanceNumber: number): void {
    const { proposer: before } = this.paxos;
    super.advance(instanceNumber);
    const { proposer, acceptor } = this.paxos;
    if (!(before instanceof StableProposer && proposer instanceof StableProposer) || proposer.continued) return;
    proposer.continueFrom(before);
    proposer.observe(acceptor.promisedId);
  }
}

/** Proposes to admit any node that asks, however old the request is. */
class AdmitsStaleJoinNode extends UnpolledChanges(PlainNode) {
  override receive(from: string, message: PeerMessage): void {
    super.receive(from, message.type === "join" ? { ...message, instead: this.state.members.seatOf(from) } : message);
  }
}

/** Stops as soon as it learns that it was removed. */
class RetiresEarlyVoter extends Voter {
  override review(): void {
    const { name, out, state: { members } } = this.node;
    if (!this.wasMember || members.find(name) !== undefined) return super.review();
    out.put({ kind: "retired", text: `node ${name} was removed`, isReplaced: false });
  }
}

/** Trusts its state file even when peers have seen a newer state from this node. */
class DisabledRollbackDetector extends RollbackDetector {
  override heartbeatReceived(from: string, { recalls, ...hello }: Hello): void {
    super.heartbeatReceived(from, { ...hello, ...(recalls && { recalls: { ...recalls, progress: null } }) });
  }
}

export const MEMBER_BUGS: readonly BugDefinition[] = [
  {
    // A and B accept x. B loses its disk, and votes for C's y before it is admitted.
    name: "votes-before-admission",
    rule: "a node promises and accepts only in instances whose member list has its storage ID",
    ruleRef: "M3",
    ...withChange({ nodeClass: VotesBeforeAdmissionNode }, WITH_CHURN),
    kinds: ["agreement"],
  },
  {
    // A sends an accept of x under 1.A and loses its disk. It begins at number 1 again, and sends an accept of y under
    // 1.A.
    name: "proposes-before-admission",
    rule: "a node proposes only in instances whose member list has its storage ID",
    ruleRef: "M3",
    ...withChange({ nodeClass: ProposesBeforeAdmissionNode }, WITH_CHURN),
    kinds: ["proposals", "agreement"],
  },
  {
    // A has promises for 1.A from A and C, and C promises 1.B as well. One entry replaces C by D. A and B both go on
    // without a prepare: A and D accept 1.A, and A and B accept 1.B.
    name: "prepare-outlives-members",
    rule: "after a change of the members a proposer prepares again, because the quorums have changed",
    ruleRef: "M6",
    ...withChange({ nodeClass: KeepsOldQuorumNode }, { ...REPLACING, nodeClass: SingleRoundTripNode }),
    kinds: ["agreement"],
  },
  {
    // A asks to join, loses its disk, asks again and is admitted. Then the first request is chosen, which gives A's
    // vote to a storage ID that no longer exists.
    name: "late-request-evicts",
    rule: "a join request is ignored if the member that it replaces has changed since it was sent",
    ruleRef: "M5",
    ...withChange({ nodeClass: AdmitsStaleJoinNode }, UNPOLLED),
    kinds: ["liveness"],
  },
  {
    // B's state file is copied. A and B accept x. B loses its disk, and starts from the copy, which does not know x.
    name: "trusts-old-copy",
    rule: "a node that starts from a file votes only after the others have confirmed that they remember nothing newer",
    ruleRef: "M10",
    ...withBuggyParts({ RollbackDetector: DisabledRollbackDetector }, WITH_COPIES, ["chain", "exactly-once"]),
    kinds: ["promises", "agreement"],
  },
  {
    // A and B choose their own removal, learn it and exit. C can no longer learn it from either.
    name: "removed-node-ends-at-once",
    rule: "a removed node exits only when a majority of the new members knows that it was removed",
    ruleRef: "M7",
    ...withBuggyParts({ Voter: RetiresEarlyVoter }, UNPOLLED),
    kinds: ["liveness"],
  },
];
