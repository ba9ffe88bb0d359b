import { collection, defineMachine, each, eachTimer, migrate, setTime, walk } from "@paxos/paxos/machine";

const Shop = defineMachine({
  name: "shop",
  version: 2,
  migrations: {
    2: [
      walk("prices", ({ prices }, [item, euros]: [string, number]) => {
        if (euros === 0) prices!.delete(item);
      }),
      eachTimer("withdraw", (item: string) => ({ item })),
      each("prices", (euros: number) => Math.round(euros * 100)),
    ],
  },
  calls: { 2: { withdraw: {}, all: {} } }, // Both have changed, so callers of version 1 are refused.
  collections: { prices: collection<string, number>() },
  commands: { withdraw: ({ prices }, { item }: { item: string }) => prices.delete(item) },
  queries: { all: ({ prices }) => prices.scan() },
});
const shop = migrate(new Shop(), {
  version: 1,
  items: { prices: [["cake", 3], ["tea", 2.5], ["water", 0]] },
  timers: [[1000, "withdraw", "cake"]],
});
setTime(shop, 1000);
console.log(shop.ask("all")); // [ [ "tea", 250 ] ]
