// Planted bugs: what a read must know.
import type { Position } from "../../node/messages.ts";
import type { Poll } from "../../node/peers/polls.ts";
import { Reads } from "../../service/reads.ts";
import { MasterNode, PlainNode } from "../../mod.ts";
import { Acquainted } from "./acquainted.ts";
import { type Bug, changed, REPLACING, RESTLESS, SOURCES, WITH_MASTER } from "./bug.ts";
import { WITH_ZOMBIE } from "./zombie.ts";

/** Answers immediately with its own value. */
class StaleReads extends Reads {
  protected override isCurrent(_poll: Poll | null): boolean {
    return true;
  }
}

class StaleNode extends PlainNode {
  override readonly reads: Reads = new StaleReads(this);
}

/** Answers reads alone as soon as a quorum has promised. */
class EarlyReads extends Reads {
  protected override isCurrent(poll: Poll | null): boolean {
    return this.node.paxos.proposer.leading || super.isCurrent(poll);
  }
}

class EarlyNode extends MasterNode {
  override readonly reads: Reads = new EarlyReads(this);
}

/** Accepts answers from any memory of a member. */
class TrustingReads extends Reads {
  protected override isCurrent(poll: Poll | null): boolean {
    return super.isCurrent(
      poll && { ...poll, answers: new Map([...poll.answers].map((answer) => this.#trusted(answer))) },
    );
  }

  #trusted([name, position]: readonly [string, Position]): readonly [string, Position] {
    const memory = this.node.state.members.find(name)?.memory ?? position.voter;
    return [name, this.trusts(position) ? { ...position, voter: memory } : position];
  }

  protected trusts(_position: Position): boolean {
    return true;
  }
}

class TrustingNode extends PlainNode {
  override readonly reads: Reads = new TrustingReads(this);
}

/** Does not notice that a memory was replaced. */
class NostalgicReads extends TrustingReads {
  protected override trusts({ voter }: Position): boolean {
    return voter !== null;
  }
}

class NostalgicNode extends PlainNode {
  override readonly reads: Reads = new NostalgicReads(this);
}

/** Counts answers from nodes that are not members. */
class SociableReads extends Reads {
  protected override isCurrent(poll: Poll | null): boolean {
    const { instanceNumber, state: { members } } = this.node;
    const answers = [...poll?.answers.values() ?? []].filter((at) =>
      at.instanceNumber < instanceNumber || (at.instanceNumber === instanceNumber && !at.hasAccepted)
    );
    return answers.length >= members.quorumSize;
  }
}

class SociableNode extends PlainNode {
  override readonly reads: Reads = new SociableReads(this);
}

/** Bugs after which a read returns an old value. */
export const READ_BUGS: readonly Bug[] = [
  {
    name: "read-asks-nobody",
    rule: "without a lease a read asks a quorum where the chain is",
    ruleRef: "M8",
    source: SOURCES.safety,
    ...changed({ nodeClass: StaleNode }),
    kinds: ["linearizability"],
  },
  {
    // The master A gets x chosen with B, which has not heard of it. A dies. B leads, and answers a read before it has brought x to its end.
    name: "leader-reads-early",
    rule: "a node reads alone only while it holds a lease: promises of a quorum do not tell it all that is chosen",
    ruleRef: "L6",
    source: "https://github.com/adjoint-io/raft/issues/41",
    ...changed({ nodeClass: EarlyNode }, WITH_MASTER),
    kinds: ["linearizability"],
  },
  {
    // A and B choose x. A loses its disk. C reads, and A, which has no vote yet, answers that it has accepted nothing.
    name: "read-counts-any-memory",
    rule: "an answer to a read counts only if it comes from the memory that the list of members names",
    ruleRef: "M3",
    source: SOURCES.safety,
    ...changed({ nodeClass: TrustingNode }, RESTLESS),
    kinds: ["linearizability"],
  },
  {
    // A's machine is replaced, but still runs. The new one and B choose x. C reads, and the old one answers that it has accepted nothing.
    name: "read-counts-old-memory",
    rule: "a memory that was replaced answers no reads for its replacement, though it may not know yet",
    ruleRef: "M3",
    source: SOURCES.safety,
    ...changed({ nodeClass: Acquainted(NostalgicNode) }, { ...WITH_ZOMBIE, nodeClass: Acquainted(PlainNode) }),
    kinds: ["linearizability"],
  },
  {
    // C is removed, and A and B choose x in the next instance. D, which has just come to that instance, reads. C answers that it has accepted
    // nothing.
    name: "read-counts-strangers",
    rule: "a read counts the answers of the members that decide the reader's instance, and no others",
    ruleRef: "M8",
    source: SOURCES.safety,
    ...changed({ nodeClass: SociableNode }, REPLACING),
    kinds: ["linearizability"],
  },
];
