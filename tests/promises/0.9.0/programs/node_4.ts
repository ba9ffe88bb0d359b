import { type Command, DEFAULT_SETTINGS, FollowingNode, MasterNode, Values } from "@paxos/paxos";

class Filled extends Values {
  protected override refusal(command: Command): string | null {
    return command.value === "" ? "the value is empty" : super.refusal(command);
  }
}

const founders = new Map([["A", "here"], ["B", "there"]]);
const env = { now: () => performance.now(), random: Math.random };
const createMachine = () => new Filled();
const options = { founders, env, settings: DEFAULT_SETTINGS, createMachine };
const nodes = [new MasterNode({ ...options, name: "A" }), new FollowingNode({ ...options, name: "B" })];
for (const { state } of nodes) {
  console.log(state.machine.apply({ value: "" }, 0)); // { applied: false, result: "the value is empty" }
}
