import { collection, machine, Refusal, setTime } from "@paxos/paxos/machine";

const Stock = machine({
  name: "stock",
  collections: { stock: collection<string, number>() },
  commands: {
    add({ stock }, { item, count }: { item: string; count: number }) {
      const left = (stock.get(item) ?? 0) + count;
      if (!(left >= 0)) throw new Refusal({ item }, `not enough of ${item}`);
      stock.set(item, left);
      return left;
    },
  },
  queries: { left: ({ stock }, item: string) => stock.get(item) ?? 0 },
});

// Without a cluster, as in a test:
const stock = new Stock();
setTime(stock, Date.UTC(2030, 0)); // for commands that use `now`
console.log(stock.do("add", { item: "chair", count: 3 })); // 3
console.log(stock.ask("left", "chair")); // 3
