import { collection, defineMachine } from "@paxos/paxos/machine";

const Votes = defineMachine({
  name: "votes",
  migrations: {},
  collections: { votes: collection<string, number>() },
  commands: { vote: ({ votes }, drink: string) => votes.set(drink, (votes.get(drink) ?? 0) + 1) },
  queries: { all: ({ votes }) => votes.scan() },
});
const votes = new Votes();
votes.do("vote", "tea");
console.log(votes.ask("all")); // [ [ "tea", 1 ] ]
