// This symbol is not declared in `versions.ts`, so that importing it, as `embed/load.ts` does indirectly, does not add
// the machine's classes to the server's bundle.

/** The method that returns the due timers of a machine without a cluster. */
export const DUE: unique symbol = Symbol.for("paxos.due") as never;
