import { collection, machine } from "@paxos/paxos/machine";

/** A stock that never goes below zero. */
export default machine({
  name: "stock",
  collections: { stock: collection<string, number>() },
  commands: {
    add({ stock }, { item, count }: { item: string; count: number }) {
      if (!Number.isInteger(count)) throw new Error("the count must be a whole number");
      const left = (stock.get(item) ?? 0) + count;
      if (!(left >= 0)) throw new Error(`not enough of ${item}`);
      stock.set(item, left);
      return left;
    },
  },
  queries: {
    left: ({ stock }, item: string) => stock.get(item) ?? 0,
  },

  // For tests: a command that somebody may send, and what must always hold.
  sample: (random) => ["add", { item: random() < 0.5 ? "chair" : "table", count: Math.floor(random() * 9) - 4 }],
  check({ stock }) {
    for (const [item, left] of stock.scan()) if (left < 0) throw new Error(`${left} of ${item}`);
  },
});
