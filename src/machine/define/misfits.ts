// How a machine's checks tell a node what is wrong with a stored row.

/** One way in which a row differs from what a schema describes. */
export interface Misfit {
  /** The same for all rows with this problem, in every build. It is stored only as a hash. */
  readonly kind: string;
  /** As in "taxPercent is missing". It is as confidential as the row. */
  readonly text: string;
  /** Set if the row fits, but has a field that the schema ignores. */
  readonly isUnknownField?: boolean;
}

/** Returns the error that one of `Program.checks` throws. The list must not be empty. */
export function misfitError(misfits: readonly Misfit[]): Error {
  // A million items may have the same unknown field, and a stack trace would cost more than checking each.
  return Object.assign(Object.create(Error.prototype), { message: misfits[0]!.text, misfits });
}
