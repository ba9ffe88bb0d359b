// The state machine of `upgrade --commands`: a journal in which each line schedules a timer, which records its runs.
import { collection, machine } from "@paxos/paxos/machine";
import { collections, commands, queries } from "./journal.ts";

/** Some timers run at once, and others outlast a restart or two. */
const DELAYS_MS = [0, 300, 2000, 5000];

// Lets the test check that each program supplies its own library.
console.error(`library: ${import.meta.resolve("@paxos/paxos/machine")}`);

export default machine({
  name: "journal",
  collections: { ...collections, runs: collection<number, number[]>() },
  commands: {
    append(all, id: string, moment) {
      const line = commands.append(all, id, moment);
      const dueMs = moment.now + DELAYS_MS[line % DELAYS_MS.length]!;
      all.runs.set(line, []);
      moment.timers.schedule(dueMs, "ring", { line, dueMs });
      return line;
    },
    ring({ runs }, { line, dueMs }: { line: number; dueMs: number }, { now }) {
      runs.set(line, [...runs.get(line)!, now - dueMs]);
    },
  },
  queries: {
    ...queries,
    /** Returns how late each run of each line's timer was, in milliseconds. */
    runs: ({ runs }, after: number) => runs.scan({ after, limit: 200 }),
  },
});
