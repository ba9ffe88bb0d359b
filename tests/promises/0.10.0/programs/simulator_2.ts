import { collection, machine } from "@paxos/paxos/machine";
import { Search } from "@paxos/paxos/simulator";

const Journal = machine({
  name: "journal",
  collections: { lines: collection<string, number>() },
  commands: { add: ({ lines }, amount: number, { id }) => lines.set(id, amount) },
});

const search = new Search({
  createMachine: () => new Journal(),
  sample: (random) => JSON.stringify(["add", Math.floor(100 * random())]),
});
console.log(search.run(1).violation); // null
