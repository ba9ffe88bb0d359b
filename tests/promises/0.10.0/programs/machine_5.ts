import { collection, machine } from "@paxos/paxos/machine";

const Votes = machine({
  name: "votes",
  collections: { votes: collection<string, number>() },
  commands: { vote: ({ votes }, drink: string) => votes.set(drink, (votes.get(drink) ?? 0) + 1) },
  queries: { all: ({ votes }) => votes.scan() },
});
const votes = new Votes();
votes.do("vote", "tea");
console.log(votes.ask("all")); // [ [ "tea", 1 ] ]
