import { defineMachine } from "@paxos/paxos/machine";
import * as members from "./members.ts";
import { actions, collections } from "./schema.ts";

export default defineMachine({
  name: "club",
  migrations: {},
  collections,
  actions,
  commands: { ...members.commands },
  queries: { ...members.queries },
});
