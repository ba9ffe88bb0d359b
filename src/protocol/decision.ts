import type { ProposalId } from "../paxos/instance/proposal_id.ts";

/** The part of a promise that determines which value is proposed. */
export interface PromiseRecord {
  /** The acceptor that promised. */
  readonly acceptor: string;
  /** The highest proposal that the acceptor had accepted in this instance when it promised. */
  readonly acceptedId: ProposalId | null;
}

/** How an instance was decided, as seen by one node. */
export interface Decision {
  /** The instance. */
  readonly instanceNumber: number;
  /** The proposal that was chosen. */
  readonly proposalId: ProposalId;
  /** The entry as `describeEntry` formats it. A long text is truncated. */
  readonly text: string;
  /**
   * The entry for people, with its conditions and the updates that had no effect. Absent if it equals `text`.
   */
  readonly description?: string;
  /**
   * The acceptors whose votes this node had seen when it learned the decision. Perhaps only the proposer has seen a
   * quorum.
   */
  readonly acceptedBy: readonly string[];
  /** The promises behind the proposal; `null` on nodes that did not make it. */
  readonly promises: readonly PromiseRecord[] | null;
  /** Whether phase 1 was skipped by reusing promises from an earlier instance. */
  readonly promisedEarlier: boolean;
}
