import { collection, each, machine } from "@paxos/paxos/machine";
import type { Edit } from "./version_1.ts";

export default machine({
  name: "shop",
  versions: {
    2: { data: each("orders", ({ euros }: { euros: number }) => ({ cents: 100 * euros })), calls: { edit: "same" } },
  },
  collections: { orders: collection<[string, number], { cents: number }>() },
  commands: {
    edit({ orders }, edits: Edit[]) {
      for (const { id, euros } of edits) {
        if (euros === null) orders.delete(["a shop", id]);
        else orders.set(["a shop", id], { cents: 100 * euros });
      }
    },
  },
});
