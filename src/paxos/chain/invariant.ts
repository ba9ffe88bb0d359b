export class InvariantViolation extends Error {
  constructor(readonly rule: string) {
    super(`invariant violated: ${rule}. This is a bug in the node or in one of its strategies`);
  }
}

/** Stops the node at the cause of a bug, before the bad state is saved or sent. Never use it to validate input. */
export function invariant(holds: boolean, rule: string): asserts holds {
  if (!holds) throw new InvariantViolation(rule);
}
