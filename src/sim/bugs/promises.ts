// Planted bugs: what acceptors promise, and for how long.
import type { Entry } from "../../store/entry.ts";
import type { ChainMessage, PeerMessage } from "../../protocol/messages.ts";
import { PlainNode } from "../../mod.ts";
import { Acceptor, type AcceptorState } from "../../paxos/instance/acceptor.ts";
import type { AcceptedMessage, AcceptMessage, NackMessage } from "../../paxos/instance/messages.ts";
import { compareProposalIds, type ProposalId, sameProposalId } from "../../paxos/instance/proposal_id.ts";
import { type BugDefinition, causing, type Slip, SOURCES, withChange, withMixin, withRoles } from "./bug.ts";

class IgnoresPromiseAcceptor extends Acceptor<Entry> {
  override receiveAccept(message: AcceptMessage<Entry>): AcceptedMessage | NackMessage {
    this.promisedId = null;
    return super.receiveAccept(message);
  }
}

interface LastPrepareState extends AcceptorState<Entry> {
  readonly preparedId?: ProposalId | null;
}

/** Compares an accept only with the last prepare, not with later accepts. */
class NoImpliedPromiseAcceptor extends Acceptor<Entry> {
  #preparedId: ProposalId | null | undefined;

  override receiveAccept(message: AcceptMessage<Entry>): AcceptedMessage | NackMessage {
    const { promisedId, acceptedId } = this;
    if (this.#preparedId === undefined || !sameProposalId(promisedId, acceptedId)) this.#preparedId = promisedId;
    this.promisedId = this.#preparedId;
    const answer = super.receiveAccept(message);
    if (answer.type === "nack") this.promisedId = promisedId;
    return answer;
  }

  override save(): LastPrepareState {
    return { ...super.save(), ...(this.#preparedId !== undefined && { preparedId: this.#preparedId }) };
  }

  override restore(state: LastPrepareState): void {
    super.restore(state);
    this.#preparedId = state.preparedId;
  }
}

/** Forgets its promises in each new instance. */
const dropsPromise: Slip = (Base) =>
  class DropsPromiseNode extends Base {
    override advance(instanceNumber: number): void {
      super.advance(instanceNumber);
      this.paxos.acceptor.promisedId = null;
    }
  };

/** Keeps its accepted proposal in the next instance. */
const keepsAcceptedValue: Slip = (Base) =>
  class KeepsAcceptedValueNode extends Base {
    override advance(instanceNumber: number): void {
      const { acceptedId, acceptedValue } = this.paxos.acceptor;
      super.advance(instanceNumber);
      Object.assign(this.paxos.acceptor, { acceptedId, acceptedValue });
    }
  };

const acceptsFutureInstance: Slip = (Base) =>
  class AcceptsFutureInstanceNode extends Base {
    override receive(from: string, message: PeerMessage): void {
      if (message.type !== "accept" || message.instanceNumber <= this.instanceNumber) {
        return super.receive(from, message);
      }
      const answer = { ...this.paxos.receiveAccept(message), instanceNumber: message.instanceNumber };
      for (const name of this.state.members.names) this.out.send(name, answer);
    }
  };

const promisesDecidedInstance: Slip = (Base) =>
  class PromisesDecidedInstanceNode extends Base {
    override receive(from: string, message: PeerMessage): void {
      const isLatePrepare = message.type === "prepare" && message.instanceNumber < this.instanceNumber;
      if (!isLatePrepare) return super.receive(from, message);
      this.out.send(from, { ...this.paxos.receivePrepare(message), instanceNumber: message.instanceNumber });
    }
  };

type Accept = Extract<ChainMessage, { type: "accept" }>;

/** Checks an accept when it arrives, but applies it only after the next prepare, in spite of that promise. */
class NonAtomicAcceptNode extends PlainNode {
  #checked: Accept | null = null;

  override vote(from: string, message: Parameters<PlainNode["vote"]>[1]): void {
    const checked = this.#checked;
    const { acceptor } = this.paxos;
    const waits = message.type === "accept" && compareProposalIds(message.proposalId, acceptor.promisedId) >= 0;
    this.#checked = waits ? message : null;
    if (!waits) super.vote(from, message);
    if (checked?.instanceNumber !== this.instanceNumber) return;
    const { proposalId, value } = checked;
    const promisedId = compareProposalIds(proposalId, acceptor.promisedId) > 0 ? proposalId : acceptor.promisedId;
    acceptor.restore({ promisedId, acceptedId: proposalId, acceptedValue: value });
    this.out.hasVoted = true;
    this.broadcast({ type: "accepted", proposalId });
  }
}

export const PROMISE_BUGS: readonly BugDefinition[] = causing(["agreement"], [
  {
    name: "promise-ignored",
    rule: "an acceptor accepts nothing below an ID that it has promised",
    ruleRef: "S2",
    source: SOURCES.simple,
    ...withRoles({ acceptor: IgnoresPromiseAcceptor }, ["promises"]),
  },
  {
    // A has promises for 1.A from B and C, then D for 2.D from A and B. D's accept of y reaches B and C, though C was
    // never asked to promise 2.D. A's late accept of x overwrites y at C. The next proposer that asks A and C finds
    // only x.
    name: "accept-keeps-promise",
    rule: "an accept raises the promise: an acceptor that has accepted under an ID accepts nothing below it",
    ruleRef: "S2",
    source: "https://stackoverflow.com/questions/29880949",
    ...withRoles({ acceptor: NoImpliedPromiseAcceptor }),
    kinds: ["promises", "agreement"],
  },
  {
    // Harmless while every instance runs phase 1, but a master skips that phase.
    name: "promise-dies-with-instance",
    rule: "a promise outlives the instance in which it was given",
    ruleRef: "S4",
    source: SOURCES.example,
    ...withMixin(dropsPromise),
    kinds: ["promises"],
  },
  {
    // A has accepted x for instance 1 under 5.A and reports it for instance 2 too, where it outranks the value y that B
    // and C have accepted under 4.C.
    name: "accepted-survives-instance",
    rule: "what was accepted belongs to its instance, and is cleared when that is decided",
    ruleRef: "S4",
    ...withMixin(keepsAcceptedValue),
    kinds: ["exactly-once", "agreement", "liveness"],
  },
  {
    // B is at instance 1 and accepts C's y for instance 2, so B and C choose y there. Then B learns instance 1, moves
    // on and clears what it has accepted. A prepares at A and B, and finds no accepted value.
    name: "accepts-newer",
    rule: "an acceptor that is behind neither promises nor accepts",
    ruleRef: "S5",
    ...withMixin(acceptsFutureInstance),
  },
  {
    // B and C accept x for instance 1; C learns it and moves on. A prepares 2.A for instance 1, and C, which has
    // cleared x, reports nothing.
    name: "answers-older",
    rule: "an acceptor that has moved on answers an old instance with where the chain is, never with a promise",
    ruleRef: "S5",
    ...withMixin(promisesDecidedInstance),
  },
  {
    // B checks A's accept of x under 1.A and waits. Meanwhile it promises 2.C and reports nothing. Then it carries the
    // accept out.
    name: "await-gap",
    rule: "a step is atomic: nothing happens between the check of an accept and its effect",
    ruleRef: "S2",
    source: "https://github.com/imdea-software/swiftpaxos/issues/2",
    ...withChange({ nodeClass: NonAtomicAcceptNode, tolerates: ["promises"] }),
  },
]);
