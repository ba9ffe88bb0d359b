// Planted bugs that cause stale reads.
import type { Position } from "../../protocol/messages.ts";
import type { Poll } from "../../node/peers/polls.ts";
import { Reads } from "../../service/reads.ts";
import { MasterNode, PlainNode } from "../../mod.ts";
import type { ReplicatedValue } from "../../service/replicated_value.ts";
import { SkipAdmissionChecks, UnpolledChanges } from "./skip_admission_checks.ts";
import { type Bug, REPLACING, SOURCES, WITH_CHURN, WITH_MASTER, withChange } from "./bug.ts";
import { WITH_ZOMBIE } from "./zombie.ts";

/** Answers immediately with its own value. */
class NoQuorumReads extends Reads {
  protected override isCurrent(_poll: Poll | null): boolean {
    return true;
  }
}

/** Serves reads locally as soon as a quorum has promised, without a lease. */
class LeaselessLocalReads extends Reads {
  protected override isCurrent(poll: Poll | null): boolean {
    return this.node.paxos.proposer.leading || super.isCurrent(poll);
  }
}

/** Counts a member's response regardless of its storage ID. */
class AnyStorageIdReads extends Reads {
  protected override isCurrent(poll: Poll | null): boolean {
    return super.isCurrent(
      poll && { ...poll, answers: new Map([...poll.answers].map((answer) => this.#trusted(answer))) },
    );
  }

  #trusted([name, position]: readonly [string, Position]): readonly [string, Position] {
    const storageId = this.node.state.members.find(name)?.memory ?? position.voter;
    return [name, this.trusts(position) ? { ...position, voter: storageId } : position];
  }

  protected trusts(_position: Position): boolean {
    return true;
  }
}

/** Counts responses from a voter whose storage ID has been replaced. */
class ReplacedStorageIdReads extends AnyStorageIdReads {
  protected override trusts({ voter }: Position): boolean {
    return voter !== null;
  }
}

/** Counts answers from nodes that are not members. */
class NonMemberQuorumReads extends Reads {
  protected override isCurrent(poll: Poll | null): boolean {
    const { instanceNumber, state: { members } } = this.node;
    const answers = [...poll?.answers.values() ?? []].filter((at) =>
      at.instanceNumber < instanceNumber || (at.instanceNumber === instanceNumber && !at.hasAccepted)
    );
    return answers.length >= members.quorumSize;
  }
}

function nodeWithReads(readsClass: typeof Reads, Base: typeof ReplicatedValue = PlainNode): typeof ReplicatedValue {
  return class extends Base {
    override readonly reads: Reads = new readsClass(this);
  };
}

export const READ_BUGS: readonly Bug[] = [
  {
    name: "read-asks-nobody",
    rule: "without a lease a read asks a quorum where the chain is",
    ruleRef: "M8",
    source: SOURCES.safety,
    ...withChange({ nodeClass: nodeWithReads(NoQuorumReads) }),
    kinds: ["linearizability"],
  },
  {
    // Master A gets x chosen with B and crashes before B learns it. B leads, and serves a read before completing x.
    name: "leader-reads-early",
    rule: "a node reads alone only while it holds a lease: promises of a quorum do not tell it all that is chosen",
    ruleRef: "L6",
    source: "https://github.com/adjoint-io/raft/issues/41",
    ...withChange({ nodeClass: nodeWithReads(LeaselessLocalReads, MasterNode) }, WITH_MASTER),
    kinds: ["linearizability"],
  },
  {
    // A and B choose x. A loses its disk. C reads, and A, which has no vote yet, answers that it has accepted nothing.
    name: "read-counts-any-memory",
    rule: "an answer to a read counts only if it comes from the storage ID in the member list",
    ruleRef: "M3",
    source: SOURCES.safety,
    ...withChange({ nodeClass: nodeWithReads(AnyStorageIdReads) }, WITH_CHURN),
    kinds: ["linearizability"],
  },
  {
    // A's host is replaced but keeps running. The new host and B choose x. C reads, and the old host reports that it
    // has accepted nothing.
    name: "read-counts-old-memory",
    rule: "a replaced node's responses do not count towards a read quorum, even if it is still running",
    ruleRef: "M3",
    source: SOURCES.safety,
    ...withChange({ nodeClass: SkipAdmissionChecks(nodeWithReads(ReplacedStorageIdReads)) }, {
      ...WITH_ZOMBIE,
      nodeClass: SkipAdmissionChecks(PlainNode),
    }),
    kinds: ["linearizability"],
  },
  {
    // C is removed, and A and B choose x in the next instance. D, which has just come to that instance, reads. C answers that it has accepted
    // nothing.
    name: "read-counts-strangers",
    rule: "a read counts the answers of the members that decide the reader's instance, and no others",
    ruleRef: "M8",
    source: SOURCES.safety,
    ...withChange({ nodeClass: UnpolledChanges(nodeWithReads(NonMemberQuorumReads)) }, {
      ...REPLACING,
      nodeClass: UnpolledChanges(PlainNode),
    }),
    kinds: ["linearizability"],
  },
];
