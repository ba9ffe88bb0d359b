// A machine whose calls use a given amount of each limit.
import { collection, machine, Refusal } from "../../../src/machine/machine.ts";

const PART = "x".repeat(100);
/** Takes about this many bytes as JSON, and little memory. */
const repeated = (bytes: number): string[] => Array(Math.floor(bytes / (PART.length + 5))).fill(PART);

export default machine({
  name: "limits",
  collections: { items: collection<string, string>() },
  commands: {
    take: (_, _argument: unknown) => 1,
    result: (_, bytes: number) => repeated(bytes),
    refuse(_, bytes: number) {
      throw new Refusal(repeated(bytes));
    },
    schedule: (_, bytes: number, { timers, now }) => void timers.schedule(now + 1e9, "take", repeated(bytes)),
    read({ items }, bytes: number) {
      items.set("a", "x".repeat(880));
      for (let count = 1; count < bytes / 1000; count++) items.get("a");
    },
    spin(_, ms: number) {
      for (const endMs = performance.now() + ms; performance.now() < endMs;);
    },
  },
  queries: { take: (_, _argument: unknown) => 1, answer: (_, bytes: number) => repeated(bytes) },
});
