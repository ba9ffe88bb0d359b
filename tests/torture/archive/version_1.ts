import { collection, machine } from "@paxos/paxos/machine";

export type Edit = { readonly id: number; readonly euros: number | null };

export default machine({
  name: "shop",
  collections: { orders: collection<[string, number], { euros: number }>() },
  commands: {
    edit({ orders }, edits: Edit[]) {
      for (const { id, euros } of edits) {
        if (euros === null) orders.delete(["a shop", id]);
        else orders.set(["a shop", id], { euros });
      }
    },
  },
});
