// Applies the votes of random_votes.ts with a checkout of release 0.9, and records a hash of the state after each.
//
//   deno task generate votes CHECKOUT
import { pathToFileURL } from "node:url";
import { CHAINS, FIRST_INSTANCE, hashOf, MACHINE_NAME, RandomVotes, VOTES_PER_CHAIN } from "./random_votes.ts";

const load = (path: string) => import(pathToFileURL(`${Deno.args[0]}/src/${path}`).href);
const { ChainState } = await load("node/apply/chain_state.ts");
const { Members } = await load("node/state/members.ts");
const { machine } = await load("machine/machine.ts");
const Machine = machine({ name: MACHINE_NAME, collections: {}, commands: {} });

const chains = Array.from({ length: CHAINS }, (_, seed) => {
  const votes = new RandomVotes(seed);
  const state = new ChainState(new Members([]), votes.hasMachine ? new Machine() : undefined);
  state.restore(votes.first);
  return Array.from({ length: VOTES_PER_CHAIN }, (_, at) => {
    state.apply(votes.next(state.save(), FIRST_INSTANCE + at), FIRST_INSTANCE + at);
    return hashOf(state.save());
  }).join(" ");
});
Deno.writeTextFileSync(new URL("0.9.0/votes.json", import.meta.url), `${JSON.stringify(chains, null, 2)}\n`);
