/** Identifies one attempt at a decision. IDs are ordered by number, then by node; `null` is below all of them. */
export interface ProposalId {
  /** The round, from 0 to 2^52. A proposer starts at 1. */
  readonly number: number;
  /** The node that made the proposal, so two nodes never use the same ID. */
  readonly node: string;
}

/** The highest allowed proposal number. A double represents all numbers up to it exactly. */
export const MAX_PROPOSAL_NUMBER: number = 2 ** 52;

/** Returns a negative number if `a` is below `b`, 0 if they are equal, and a positive number if `a` is above `b`. */
export function compareProposalIds(a: ProposalId | null, b: ProposalId | null): number {
  if (a === null || b === null) return Number(a !== null) - Number(b !== null);
  if (a.number !== b.number) return a.number - b.number;
  return a.node < b.node ? -1 : Number(a.node > b.node);
}

/** Whether both are the same proposal (or both are `null`). */
export function sameProposalId(a: ProposalId | null, b: ProposalId | null): boolean {
  return compareProposalIds(a, b) === 0;
}

/** Formats an ID as `5.B`, or `none`. No two IDs have the same text. */
export function formatProposalId(id: ProposalId | null): string {
  return id === null ? "none" : `${id.number}.${id.node}`;
}
