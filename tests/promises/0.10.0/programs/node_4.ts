import { DEFAULT_SETTINGS, FollowingNode, MasterNode } from "@paxos/paxos";
import { collection, machine } from "@paxos/paxos/machine";

const Notes = machine({
  name: "notes",
  collections: { notes: collection<string, string>() },
  commands: { add: ({ notes }, text: string, { id }) => notes.set(id, text) },
});
const founders = new Map([["A", "here"], ["B", "there"]]);
const env = { now: () => performance.now(), wallNow: Date.now, random: Math.random };
const options = { founders, env, settings: DEFAULT_SETTINGS, createMachine: () => new Notes() };
const nodes = [new MasterNode({ ...options, name: "A" }), new FollowingNode({ ...options, name: "B" })];
console.log(nodes.map(({ name }) => name)); // [ "A", "B" ]
