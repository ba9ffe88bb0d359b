// The state machine of `upgrade --commands`. It records every execution, so a lost or repeated command shows.
import { collection, defineMachine } from "@paxos/paxos/machine";

// Lets the test check that each program supplies its own library.
console.error(`library: ${import.meta.resolve("@paxos/paxos/machine")}`);

export default defineMachine({
  name: "journal",
  collections: {
    lines: collection<number, { id: string; atMs: number }>(),
    counters: collection<"lines", number>(),
  },
  commands: {
    /** Returns the number of the new line, from 1. Replicas diverge if they disagree about the time. */
    append({ lines, counters }, id: string, { now }) {
      const number = (counters.get("lines") ?? 0) + 1;
      counters.set("lines", number);
      lines.set(number, { id, atMs: now });
      return number;
    },
  },
  queries: {
    page: ({ lines }, after: number) => lines.scan({ after, limit: 200 }),
  },
});
