import { collection, machine } from "@paxos/paxos/machine";
import Shop from "../apps/machines/shop.ts";

/** The shop, and counters for the writers. */
export default machine({
  name: "shop",
  collections: { ...Shop.definition.collections, counters: collection<number, number>() },
  commands: {
    ...Shop.definition.commands,
    increment({ counters }, counter: number) {
      const count = (counters.get(counter) ?? 0) + 1;
      counters.set(counter, count);
      return count;
    },
  },
  queries: Shop.definition.queries!,
});
