import { defineMachine } from "@paxos/paxos/machine";

const Stock = defineMachine({
  name: "stock",
  initial: {} as Record<string, number>,
  commands: {
    add(stock, { item, count }: { item: string; count: number }) {
      const left = (stock[item] ?? 0) + count;
      if (!(left >= 0)) throw new Error(`not enough of ${item}`);
      return stock[item] = left;
    },
  },
  queries: { left: (stock, item: string) => stock[item] ?? 0 },
});

// Without a cluster, as in a test:
const stock = new Stock();
console.log(stock.do("add", { item: "chair", count: 3 })); // 3
console.log(stock.ask("left", "chair")); // 3
