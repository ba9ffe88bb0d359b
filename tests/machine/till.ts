// A machine whose answers show which run of a command has given them.
import { collection, machine, Refusal } from "../../src/machine/machine.ts";

export const TTL_MS = 60_000;

export function till(more: object = { idempotencyTtlMs: TTL_MS }) {
  return machine({
    name: "till",
    collections: { counts: collection<string, number>(), notes: collection<number, string>() },
    commands: {
      add({ counts }, name: string, { id }) {
        counts.set(name, (counts.get(name) ?? 0) + 1);
        if (name.startsWith("no")) throw new Refusal({ id });
        if (name === "faulty") throw new TypeError(id);
        return name === "long" ? id.padEnd(40_000, '"') : id;
      },
      tick: (_, __: undefined, { id }) => id,
      note: ({ notes }, id: number) => notes.set(id, "x".repeat(1000)),
      forget: ({ notes }, id: number) => notes.delete(id),
    },
    queries: { counts: ({ counts }) => Object.fromEntries(counts.scan()) },
    ...more,
  });
}
