/** Stops the node at the cause of a bug, before the bad state is saved or sent. No message or request may be able to trigger it. */
export function invariant(holds: boolean, rule: string): asserts holds {
  if (!holds) throw new Error(`invariant violated: ${rule}. This is a bug in the node or in one of its strategies`);
}
