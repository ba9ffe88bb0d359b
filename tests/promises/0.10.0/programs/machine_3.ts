import { collection, each, eachTimer, machine, migrate, setTime, walk } from "@paxos/paxos/machine";

const Shop = machine({
  name: "shop",
  collections: { prices: collection<string, number>() },
  commands: { withdraw: ({ prices }, { item }: { item: string }) => prices.delete(item) },
  queries: { all: ({ prices }) => prices.scan() },
  versions: {
    2: {
      data: [
        walk("prices", ({ prices }, [item, euros]: [string, number]) => {
          if (euros === 0) prices!.delete(item);
        }),
        eachTimer("withdraw", (item: string) => ({ item })),
        each("prices", (euros: number) => Math.round(euros * 100)),
      ],
      calls: { withdraw: {}, all: {} }, // Both have changed, so callers of version 1 are refused.
    },
  },
});
const shop = migrate(new Shop(), {
  version: 1,
  items: { prices: [["cake", 3], ["tea", 2.5], ["water", 0]] },
  timers: [[1000, "withdraw", "cake"]],
});
setTime(shop, 1000);
console.log(shop.ask("all")); // [ [ "tea", 250 ] ]
