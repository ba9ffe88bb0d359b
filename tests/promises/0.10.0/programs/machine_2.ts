import { collection, machine, type StandardSchema, withSchema } from "@paxos/paxos/machine";

const directory = (Member: StandardSchema<{ email: string }>) =>
  machine({
    name: "directory",
    collections: {
      members: collection({ value: Member }).index("byEmail", (member) => [member.email], { unique: true }),
    },
    commands: { join: withSchema(Member, ({ members }, member, { id }) => members.set(id, member)) },
  });
