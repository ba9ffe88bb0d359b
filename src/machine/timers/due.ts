// This is apart from `Versions`, so that `load` does not add the machine's classes to the server's bundle.

/** The method that returns the due timers of a machine without a cluster. */
export const DUE: unique symbol = Symbol.for("paxos.due") as never;
