// What the journals have in common. They record every execution, so a lost or repeated command shows.
import { collection, type CommandsOf, type QueriesOf } from "@paxos/paxos/machine";

export const collections = {
  lines: collection<number, { id: string; atMs: number }>(),
  counters: collection<"lines", number>(),
};

export const commands = {
  /** Returns the number of the new line, from 1. */
  append({ lines, counters }, id: string, { now }) {
    const number = (counters.get("lines") ?? 0) + 1;
    counters.set("lines", number);
    lines.set(number, { id, atMs: now });
    return number;
  },
} satisfies CommandsOf<typeof collections>;

export const queries = {
  page: ({ lines }, after: number) => lines.scan({ after, limit: 200 }),
} satisfies QueriesOf<typeof collections>;
