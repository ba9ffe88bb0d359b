import type { AcceptorState } from "../instance/acceptor.ts";
import { PaxosInstance } from "../instance/instance.ts";
import type { PrepareMessage } from "../instance/messages.ts";
import { compareProposalIds, type ProposalId } from "../instance/proposal_id.ts";
import { Proposer, type ProposerState } from "../instance/proposer.ts";
import type { BaseChain } from "../chain/chain.ts";
import type { Constructor } from "./constructor.ts";

/** The state of a `StableProposer` as plain data. */
interface StableProposerState<V> extends ProposerState<V> {
  /** Whether the proposer reuses promises from an earlier instance. */
  readonly continued: boolean;
  /** Whether it has seen a higher ID than its own. */
  readonly overtaken: boolean;
}

/**
 * A proposer that can continue in the next instance with promises from an earlier one.
 *
 * Source: Lamport, *Paxos Made Simple*, section 3: the leader runs the first phase once for all instances that follow.
 */
export class StableProposer<V> extends Proposer<V> {
  /** Whether the proposer reuses promises from an earlier instance. */
  continued = false;
  /** Whether it has seen a higher ID than its own. */
  overtaken = false;

  /** Earlier promises are valid until a higher ID appears. Then it must prepare again. */
  override get leading(): boolean {
    return super.leading && !(this.continued && this.overtaken);
  }

  /** Starts again under a new ID. */
  override prepare(): PrepareMessage {
    this.continued = false;
    this.overtaken = false;
    return super.prepare();
  }

  /** Remembers an ID in use. A higher one ends the validity of the earlier promises. */
  override observe(id: ProposalId | null): void {
    super.observe(id);
    if (compareProposalIds(id, this.proposalId) > 0) this.overtaken = true;
  }

  /**
   * Continues with the promises that the proposer of the previous instance collected.
   *
   * Promises remain valid in later instances. So these acceptors have accepted nothing here under a lower ID, and each
   * old promise counts as one that reports nothing.
   */
  continueFrom({ proposalId, promises, leading, overtaken }: StableProposer<V>): void {
    if (proposalId === null || !leading || overtaken) return;
    this.proposalId = proposalId;
    this.continued = true;
    this.overtaken = false;
    for (const acceptor of promises.keys()) {
      this.promises.set(acceptor, { type: "promise", proposalId, acceptedId: null, acceptedValue: null });
    }
  }

  /** Returns the state as plain data. */
  override save(): StableProposerState<V> {
    const { continued, overtaken } = this;
    return { ...super.save(), continued, overtaken };
  }
}

/**
 * Lets a proposer skip the prepare in later instances, so that a decision takes one round trip. It prepares again after
 * a higher ID and after a change of the voters.
 */
export function SingleRoundTrip<B extends Constructor<BaseChain>>(Base: B): B {
  return class SingleRoundTrip extends Base {
    /** The voters at the start of the current instance. */
    #voters = this.voterIdentities;

    override start(): void {
      super.start();
      this.#voters = this.voterIdentities;
    }

    override get promisedEarlier(): boolean {
      return this.paxos.proposer instanceof StableProposer && this.paxos.proposer.continued;
    }

    override advance(instanceNumber: number): void {
      const { proposer: before } = this.paxos;
      super.advance(instanceNumber);
      const { proposer } = this.paxos;
      const voters = this.voterIdentities;
      const isSame = voters === this.#voters || JSON.stringify(voters) === JSON.stringify(this.#voters);
      this.#voters = voters;
      // Different voters form different quorums, which the earlier promises do not cover.
      if (!isSame || !(before instanceof StableProposer && proposer instanceof StableProposer)) return;
      proposer.continueFrom(before);
    }

    override createInstance(acceptor?: AcceptorState<unknown>): PaxosInstance<unknown> {
      const { name, quorumSize } = this;
      const instance = new PaxosInstance<unknown>(name, quorumSize, new StableProposer(name, quorumSize));
      if (acceptor !== undefined) instance.restoreAcceptor(acceptor);
      return instance;
    }
  };
}
