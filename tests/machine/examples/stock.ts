import { defineMachine } from "@paxos/paxos/machine";

/** A stock that never goes below zero. */
export default defineMachine({
  name: "stock",
  initial: {} as Record<string, number>,
  commands: {
    add(stock, { item, count }: { item: string; count: number }) {
      if (!Number.isInteger(count)) throw new Error("the count must be a whole number");
      const left = (stock[item] ?? 0) + count;
      if (!(left >= 0)) throw new Error(`not enough of ${item}`);
      return stock[item] = left;
    },
  },
  queries: {
    left: (stock, item: string) => stock[item] ?? 0,
  },

  // For tests: a command that somebody may send, and what must always hold.
  sample: (random) => ["add", { item: random() < 0.5 ? "chair" : "table", count: Math.floor(random() * 9) - 4 }],
  check(stock) {
    for (const [item, left] of Object.entries(stock)) if (left < 0) throw new Error(`${left} of ${item}`);
  },
});
