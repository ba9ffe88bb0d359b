// Planted bugs that cause stale reads.
import { EffectLoop } from "../../node/effect_loop.ts";
import { decodeState } from "../../node/node_state.ts";
import type { Input, Store } from "../../node/ports.ts";
import type { PaxosMessage } from "../../paxos/instance/messages.ts";
import type { ProposalId } from "../../paxos/instance/proposal_id.ts";
import type { Entry } from "../../store/entry.ts";
import type { ChainMessage, Position } from "../../protocol/messages.ts";
import { type Poll, Polls } from "../../node/membership/polls.ts";
import { ReadBarrier } from "../../node/execution/read_barrier.ts";
import { FollowingNode, MasterNode, PlainNode } from "../../mod.ts";
import type { ReplicatedValue } from "../../node/replicated_value.ts";
import type { Subject } from "../storms/subject.ts";
import { Host } from "../world/host.ts";
import { SkipAdmissionChecks, UnpolledChanges } from "./skip_admission_checks.ts";
import { type BugDefinition, causing, REPLACING, WITH_CHURN, WITH_MASTER, withChange } from "./bug.ts";
import { withParts } from "../world/with_parts.ts";

/** Lets its followers count the votes, as a leader without a lease does. */
class MasterWithLearners extends MasterNode {
  override addressed(message: PaxosMessage<Entry>): ChainMessage {
    return { ...super.addressed(message), ...(message.type === "accept" && { learners: this.peers }) };
  }
}

/** After a wipe, the old node keeps answering messages beside its replacement. It receives no snapshots. */
class ZombieHost extends Host {
  #zombie: EffectLoop | null = null;

  override wipe(): void {
    const text = this.disk.rotten ? null : this.disk.durable;
    super.wipe();
    if (text === null) return;
    const { outside, options: { nodeClass } } = this;
    const env = { now: () => this.clockMs, random: () => this.random.unit() };
    const node = new nodeClass({ ...this.options, env });
    node.restore(decodeState(text, this.owner));
    // The checkers must see its saves and decisions too: a proposer need not send its own vote, and a sole member sends
    // nothing.
    const store: Store = { save: (state, done) => (this.options.saved?.(state), done(null)) };
    const zombie: EffectLoop = new EffectLoop(node, store, {
      send: (to, message) => outside.send(to, message),
      respond: () => {},
      setTimer: () => {},
      cancelTimer: () => {},
      announce: (effect) => {
        if (effect.kind === "retired") zombie.stop();
        if (effect.kind === "chosen") this.options.announcedBy?.(node, effect);
      },
      stopped: () => {},
    });
    this.#zombie = zombie;
    zombie.push({ kind: "start" });
  }

  override push(...inputs: Input[]): void {
    const forZombie = inputs.filter((input) => input.kind === "message" && input.message.type !== "snapshot");
    // The zombie and its replacement answer in random order. If the zombie were always last, its heartbeat would hide
    // the other's.
    const isZombieFirst = this.#zombie !== null && forZombie.length > 0 && this.random.chance(0.5);
    if (isZombieFirst) this.#zombie?.push(...forZombie);
    super.push(...inputs);
    if (!isZombieFirst) this.#zombie?.push(...forZombie);
  }
}

/** The checkers see a zombie and its replacement as one node, which appears to break promises and roll back. */
export const WITH_ZOMBIE: Subject = { ...WITH_CHURN, hostClass: ZombieHost, tolerates: ["promises", "chain"] };

/** Answers immediately with its own value. */
class NoQuorumReads extends ReadBarrier {
  protected override isCurrent(_poll: Poll | null): boolean {
    return true;
  }
}

/** Serves reads locally as soon as a quorum has promised, without a lease. */
class LeaselessLocalReads extends ReadBarrier {
  protected override isCurrent(poll: Poll | null): boolean {
    return this.node.paxos.proposer.leading || super.isCurrent(poll);
  }
}

/** Counts a member's response regardless of its storage ID. */
class AnyStorageIdReads extends ReadBarrier {
  protected override isCurrent(poll: Poll | null): boolean {
    return super.isCurrent(
      poll && { ...poll, answers: new Map([...poll.answers].map((answer) => this.#withRecordedStorageId(answer))) },
    );
  }

  #withRecordedStorageId([name, position]: readonly [string, Position]): readonly [string, Position] {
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

class NonMemberQuorumReads extends ReadBarrier {
  protected override isCurrent(poll: Poll | null): boolean {
    const { instanceNumber, state: { members } } = this.node;
    const answers = [...poll?.answers.values() ?? []].filter((at) =>
      at.instanceNumber < instanceNumber || (at.instanceNumber === instanceNumber && !at.hasAccepted)
    );
    return answers.length >= members.quorumSize;
  }
}

/** Reports every vote as private, even if the accept's learners got it too. */
class SharedVotePolls extends Polls {
  override get position(): Position {
    const { acceptedId } = this.node.paxos.acceptor;
    return acceptedId === null ? super.position : { ...super.position, privateVote: acceptedId };
  }
}

/** Does not check whether the proposer has counted the votes meanwhile. */
class UnaskedProposerReads extends ReadBarrier {
  protected override isStillCounted(): boolean {
    return true;
  }
}

/** Trusts any process of the proposer's node. */
class RestartedProposerReads extends ReadBarrier {
  protected override isStillCounted({ answers }: Poll, { node }: ProposalId): boolean {
    return answers.get(node)?.instanceNumber === this.node.instanceNumber;
  }
}

function nodeWithReads(
  readsClass: typeof ReadBarrier,
  Base: typeof ReplicatedValue = PlainNode,
): typeof ReplicatedValue {
  return withParts(Base, { ReadBarrier: readsClass });
}

export const READ_BUGS: readonly BugDefinition[] = causing(["linearizability"], [
  {
    name: "read-asks-nobody",
    rule: "without a lease a read asks a quorum where the chain is",
    ruleRef: "M8",
    ...withChange({ nodeClass: nodeWithReads(NoQuorumReads) }),
  },
  {
    // Master A gets x chosen with B and crashes before B learns it. B leads, and serves a read before completing x.
    name: "leader-reads-early",
    rule: "a node reads alone only while it holds a lease: promises of a quorum do not tell it all that is chosen",
    ruleRef: "L6",
    source: "https://github.com/adjoint-io/raft/issues/41",
    ...withChange({ nodeClass: nodeWithReads(LeaselessLocalReads, MasterNode) }, WITH_MASTER),
  },
  {
    // B counts master A's vote for x and its own, and serves a read of x. A still waits for a vote, and serves the old
    // value.
    name: "follower-learns-first",
    rule: "only the master counts the votes for its proposals, because it reads alone",
    ruleRef: "L6",
    ...withChange({ nodeClass: MasterWithLearners }, WITH_MASTER),
  },
  {
    // B forwards x to leader A, counts A's vote and its own, and answers its client. A still waits for a vote, and
    // reads beside its proposal.
    name: "read-passes-shared-vote",
    rule: "a read waits for a proposal whose votes have gone to another node than its proposer",
    ruleRef: "M20",
    ...withChange({ nodeClass: withParts(FollowingNode, { Polls: SharedVotePolls }) }),
  },
  {
    // Leader A gets x chosen, and answers its client. B and C have only voted, and B reads with C's answer.
    name: "read-passes-counted-vote",
    rule: "a read passes a private vote only if its proposer answers that it is still counting",
    ruleRef: "M20",
    ...withChange({ nodeClass: nodeWithReads(UnaskedProposerReads, FollowingNode) }),
  },
  {
    // Leader A gets x chosen, answers its client, and restarts without having saved the decision. B reads.
    name: "read-trusts-restarted-leader",
    rule: "only the process that made a proposal can tell that it has not learned it",
    ruleRef: "M20",
    ...withChange({ nodeClass: nodeWithReads(RestartedProposerReads, FollowingNode) }),
  },
  {
    // A and B choose x. A loses its disk. C reads, and A, which has no vote yet, answers that it has accepted nothing.
    name: "read-counts-any-memory",
    rule: "an answer to a read counts only if it comes from the storage ID in the member list",
    ruleRef: "M3",
    ...withChange({ nodeClass: nodeWithReads(AnyStorageIdReads) }, WITH_CHURN),
  },
  {
    // A's host is replaced but keeps running. The new host and B choose x. C reads, and the old host reports that it
    // has accepted nothing.
    name: "read-counts-old-memory",
    rule: "a replaced node's responses do not count towards a read quorum, even if it is still running",
    ruleRef: "M3",
    ...withChange({ nodeClass: SkipAdmissionChecks(nodeWithReads(ReplacedStorageIdReads)) }, {
      ...WITH_ZOMBIE,
      nodeClass: SkipAdmissionChecks(PlainNode),
    }),
  },
  {
    // C is removed, and A and B choose x in the next instance. D, which has just come to that instance, reads. C
    // answers that it has accepted nothing.
    name: "read-counts-strangers",
    rule: "a read counts the answers of the members that decide the reader's instance, and no others",
    ruleRef: "M8",
    ...withChange({ nodeClass: UnpolledChanges(nodeWithReads(NonMemberQuorumReads)) }, {
      ...REPLACING,
      nodeClass: UnpolledChanges(PlainNode),
    }),
  },
]);
