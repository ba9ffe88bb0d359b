// Planted bugs in proposing and in advancing to the next instance.
import type { EntryDraft } from "../../store/entry.ts";
import { MISSING, type Summary } from "../../store/snapshot.ts";
import type { Decision } from "../../protocol/status_reports.ts";
import { Decisions } from "../../node/replication/decisions.ts";
import type { PeerMessage, SnapshotMessage } from "../../protocol/messages.ts";
import { PendingUpdates } from "../../node/replication/pending_updates.ts";
import { FollowingNode, MasterNode, PlainNode, PlainNodeBase } from "../../mod.ts";
import { SingleRoundTrip } from "../../paxos/strategies/single_round_trip.ts";
import { type BugDefinition, causing, PLAIN, type Slip, SOURCES, WITH_MASTER, withChange, withMixin } from "./bug.ts";
import { withParts } from "../world/with_parts.ts";

/** No transfer fetches the keys of an old snapshot, so the node takes only its summary and keeps its own keys. */
const installsOldSnapshot: Slip = (Base) =>
  class SnapshotRollbackNode extends Base {
    override catchUp(from: string, message: SnapshotMessage): void {
      if (message.instanceNumber >= this.instanceNumber) return super.catchUp(from, message);
      this.instanceNumber = message.instanceNumber - 1;
      const snapshot: Summary = { ...message.snapshot, [MISSING]: [] };
      super.catchUp(from, { ...message, snapshot });
    }
  };

/** Believes that the chosen proposal is the one that it has accepted itself. */
class LearnsOwnVoteNode extends MasterNode {
  override receive(from: string, message: PeerMessage): void {
    const { instanceNumber, paxos: { acceptor: { acceptedId } } } = this;
    const announcesDecision = "decidedId" in message && message.decidedId &&
      message.instanceNumber === instanceNumber + 1;
    super.receive(from, announcesDecision && acceptedId !== null ? { ...message, decidedId: acceptedId } : message);
  }
}

/** Reports every member as an acceptor of a decision, whether or not it voted. */
class UnverifiedAcceptorDecisions extends Decisions {
  override recall(instanceNumber: number): Decision | null {
    const decision = super.recall(instanceNumber);
    return decision && { ...decision, acceptedBy: this.membersOf(instanceNumber)! };
  }
}

const UnverifiedAcceptorsNode = withParts(PlainNode, { Decisions: UnverifiedAcceptorDecisions });

/** Adds a late update to an accept that was already sent. */
class MutatesAcceptNode extends PlainNode {
  override offer(): void {
    const { proposer } = this.paxos;
    const entry = this.nextEntry();
    if (proposer.accept === null || !proposer.free || entry === null) super.offer();
    else proposer.accept = { ...proposer.accept, value: entry };
  }
}

/** Prepares once for all later instances, without leases. */
const SingleRoundTripNode = SingleRoundTrip(PlainNodeBase);

/** After a snapshot, assumes that its earlier prepare was successful. */
class AssumesPromisesNode extends SingleRoundTripNode {
  override catchUp(from: string, message: SnapshotMessage): void {
    const { instanceNumber, paxos: { proposer: { proposalId } } } = this;
    super.catchUp(from, message);
    const { proposer } = this.paxos;
    if (proposalId === null || proposer.proposalId !== null || this.instanceNumber === instanceNumber) return;
    proposer.proposalId = proposalId;
    for (const name of this.state.members.names) {
      proposer.promises.set(name, { type: "promise", proposalId, acceptedId: null, acceptedValue: null });
    }
  }
}

/** Proposes one update at a time, and forgets the others. */
class DropWhenBusyUpdates extends PendingUpdates {
  #lost = new Set<string>();

  override add(proposal: Parameters<PendingUpdates["add"]>[0]): boolean {
    const session = `${proposal.update.session}`;
    if (this.all.length > 0) this.#lost.add(session);
    return this.#lost.has(session) || super.add(proposal);
  }
}

const DropWhenBusyNode = withParts(PlainNode, { PendingUpdates: DropWhenBusyUpdates });

class NoBackoffNode extends PlainNode {
  override proposalRefused(): void {
    this.drive();
  }
}

class NoRetransmitNode extends PlainNode {
  override timerFired(name: string): void {
    if (name !== "retransmit") super.timerFired(name);
  }
}

/** Puts all pending updates into one entry. */
class SharesFencingTokenNode extends FollowingNode {
  override nextEntry(): EntryDraft | null {
    const entry = super.nextEntry();
    return entry?.updates ? { ...entry, updates: this.replication.proposals.all.map(({ update }) => update) } : entry;
  }

  override start(): void {
    super.start();
    this.replication.proposals.recheck = (entry) => entry;
  }
}

export const CHAIN_BUGS: readonly BugDefinition[] = causing(["agreement"], [
  {
    // A proposes x, and only B accepts it. C becomes master instead of A, gets a lease chosen with A, and tells B. B
    // learns x.
    name: "takes-own-vote",
    rule:
      "a node that learns which proposal was chosen takes the value of that one, not of another that it has accepted",
    ruleRef: "S9",
    source: SOURCES.learning,
    ...withChange({ nodeClass: LearnsOwnVoteNode }, WITH_MASTER),
  },
  {
    // A and B accept x, and A learns it. C, which has not heard of x, is named as an acceptor.
    name: "guesses-acceptors",
    rule: "a node names only those as acceptors of a decision whose votes it has seen",
    ruleRef: "S8",
    ...withChange({ nodeClass: UnverifiedAcceptorsNode }),
    kinds: ["explanation"],
  },
  {
    // A and B are at instance 100. A delayed snapshot rolls B back to 65. A crashes, and B and C decide 66 again.
    name: "snapshot-goes-back",
    rule: "a snapshot never moves its receiver back",
    ruleRef: "A1",
    source: "https://github.com/camunda/camunda/issues/6092",
    ...withMixin(installsOldSnapshot, ["chain", "exactly-once"]),
  },
  {
    // A and B accept x under 1.A, but B's vote is lost. A client asks A for y, and A sends the accept again with x and
    // y: B and C accept that.
    name: "value-changes-under-id",
    rule: "an accept is sent again with the same value: an ID never stands for two",
    ruleRef: "S3",
    source: SOURCES.simple,
    ...withChange({ nodeClass: MutatesAcceptNode, tolerates: ["proposals", "exactly-once"] }),
  },
  {
    // C prepares 1.C, and the prepare is lost. A gets x chosen with B under 1.A, and then y. A snapshot moves C to the
    // instance of y, and C sends an accept under 1.C, which B may accept: it is above 1.A.
    name: "catchup-then-leads",
    rule: "a node that a snapshot has moved goes on under its ID only if a quorum has promised it",
    ruleRef: "S4",
    source: SOURCES.example,
    ...withChange({ nodeClass: AssumesPromisesNode }, { ...PLAIN, nodeClass: SingleRoundTripNode }),
  },
  {
    name: "drop-when-busy",
    rule: "an update that comes in while another is in flight waits for its turn",
    ruleRef: "A5",
    source: SOURCES.example,
    ...withChange({ nodeClass: DropWhenBusyNode }),
    kinds: ["liveness"],
  },
  {
    // A prepares 1.A, C prepares 2.C, A's accept is refused and A prepares 3.A, C's accept is refused, and so on.
    name: "duel",
    rule: "a proposer that is refused waits for a random time before it tries a higher ID",
    ruleRef: "A5",
    source: "Lamport, Paxos Made Simple, section 2.4",
    ...withChange({ nodeClass: NoBackoffNode }),
    kinds: ["liveness"],
  },
  {
    name: "lost-accept-is-final",
    rule: "a message that is not answered is sent again",
    ruleRef: "A5",
    source: SOURCES.example,
    ...withChange({ nodeClass: NoRetransmitNode }),
    kinds: ["liveness"],
  },
  {
    name: "shared-fencing-token",
    rule: "a conditional write is the last write to its key that can succeed in its instance",
    ruleRef: "C5",
    ...withChange({ nodeClass: SharesFencingTokenNode }),
    kinds: ["validity"],
  },
]);
