import { collection, defineMachine, type StandardSchema, withSchema } from "@paxos/paxos/machine";

const directory = (email: StandardSchema<string>) =>
  defineMachine({
    name: "directory",
    migrations: {},
    collections: { members: collection<string, true>() },
    commands: { join: withSchema(email, ({ members }, address) => members.set(address, true)) },
  });
