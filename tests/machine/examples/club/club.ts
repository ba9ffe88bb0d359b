import { machine } from "@paxos/paxos/machine";
import * as members from "./members.ts";
import { actions, collections } from "./schema.ts";

export default machine({
  name: "club",
  collections,
  actions,
  commands: { ...members.commands },
  queries: { ...members.queries },
});
