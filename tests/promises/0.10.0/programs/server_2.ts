import { collection, collectionsOf, machine } from "@paxos/paxos/machine";
import { load } from "@paxos/paxos/server";

const Stock = machine({
  name: "stock",
  collections: { stock: collection<string, number>() },
  commands: {},
});

function soldOut(backup: string) {
  return collectionsOf(load(new Stock(), backup)).stock.scan().filter(([, left]) => left === 0);
}
