// Planted bugs in counting votes and selecting the value to propose.
import type { Entry } from "../../store/entry.ts";
import type { ChainMessage } from "../../protocol/messages.ts";
import type { AcceptorState } from "../../paxos/instance/acceptor.ts";
import { PaxosInstance } from "../../paxos/instance/instance.ts";
import { Learner } from "../../paxos/instance/learner.ts";
import type { AcceptMessage, PromiseMessage } from "../../paxos/instance/messages.ts";
import { Proposer } from "../../paxos/instance/proposer.ts";
import { type BugDefinition, causing, type Slip, SOURCES, withMixin, withRoles } from "./bug.ts";

/** Needs one node less than a majority. */
const minorityQuorum: Slip = (Base) =>
  class MinorityQuorumNode extends Base {
    override createInstance(acceptor?: AcceptorState<Entry>): PaxosInstance<Entry> {
      const instance = new PaxosInstance<Entry>(this.name, super.createInstance().quorumSize - 1);
      if (acceptor !== undefined) instance.restoreAcceptor(acceptor);
      return instance;
    }
  };

class CountsDuplicatesProposer extends Proposer<Entry> {
  override receivePromise(from: string, message: PromiseMessage<Entry>): AcceptMessage<Entry> | null {
    return super.receivePromise(`${from}, promise ${this.promises.size}`, message);
  }
}

/** Counts promises for other IDs. */
class CountsStalePromisesProposer extends Proposer<Entry> {
  override receivePromise(from: string, message: PromiseMessage<Entry>): AcceptMessage<Entry> | null {
    return super.receivePromise(from, { ...message, proposalId: this.proposalId ?? message.proposalId });
  }
}

class AdoptsFirstValueProposer extends Proposer<Entry> {
  protected override safeValue(): Entry | null {
    const first = [...this.promises.values()].find(({ acceptedId }) => acceptedId !== null);
    return first === undefined ? this.proposedValue : first.acceptedValue;
  }
}

/** Always proposes its own value. */
class IgnoresAcceptedValueProposer extends Proposer<Entry> {
  protected override safeValue(): Entry | null {
    return this.proposedValue ?? super.safeValue();
  }
}

class MixesProposalIdsLearner extends Learner {
  protected override countsFor(): boolean {
    return true;
  }
}

const mixesInstances: Slip = (Base) =>
  class MixesInstancesNode extends Base {
    override isCurrent(from: string, message: ChainMessage): boolean {
      return super.isCurrent(from, message) || message.type === "accepted";
    }
  };

export const QUORUM_BUGS: readonly BugDefinition[] = causing(["agreement"], [
  {
    name: "quorum-minus-one",
    rule: "a quorum is a majority, so any two quorums share a node",
    ruleRef: "M2",
    source: SOURCES.simple,
    ...withMixin(minorityQuorum),
  },
  {
    // A and B accept x. C prepares 2.C, receives its own promise twice and takes that for a quorum: it proposes y, and
    // B and C accept it.
    name: "duplicate-counts-twice",
    rule: "each acceptor has one vote, however often its answer arrives",
    ruleRef: "S8",
    source: SOURCES.simple,
    ...withRoles({ proposer: CountsDuplicatesProposer }),
  },
  {
    // B's promise for 1.A is late. C prepares 2.C and gets y accepted by B and C. A tries 3.A and counts its own
    // promise and the late one, which reports nothing.
    name: "stale-promise-counts",
    rule: "a promise counts for its own ID only",
    ruleRef: "S8",
    source: "https://github.com/luohaha/MyPaxos/issues/18",
    ...withRoles({ proposer: CountsStalePromisesProposer }),
  },
  {
    // A alone has accepted x under 1.A; B and C have accepted y under 2.C. A prepares 3.A at A and B, and learns of x
    // first.
    name: "first-accepted-wins",
    rule: "a proposer adopts the accepted value with the highest ID that its promises report",
    ruleRef: "P2c",
    source: SOURCES.simple,
    ...withRoles({ proposer: AdoptsFirstValueProposer }),
  },
  {
    name: "own-value-wins",
    rule: "a proposer that hears of an accepted value proposes that value, not its own",
    ruleRef: "P2c",
    source: SOURCES.simple,
    ...withRoles({ proposer: IgnoresAcceptedValueProposer }),
  },
  {
    name: "learner-mixes-ids",
    rule: "a learner counts the votes for each ID by itself, even if the value is the same",
    ruleRef: "S8",
    source: SOURCES.learning,
    ...withRoles({ learner: MixesProposalIdsLearner }),
  },
  {
    name: "learner-mixes-instances",
    rule: "a learner counts the votes for each instance by itself",
    ruleRef: "S8",
    source: SOURCES.chain,
    ...withMixin(mixesInstances),
  },
]);
