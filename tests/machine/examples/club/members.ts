import { withSchema } from "@paxos/paxos/machine";
import { Email } from "./email.ts"; // Any schema, such as z.email()
import type { ClubCommands, ClubQueries } from "./schema.ts";

export const commands = {
  join: withSchema(Email, ({ members }, email, { now, timers }) => {
    if (members.get(email)) throw new Error(`${email} is a member`);
    members.set(email, { since: now });
    timers.schedule(now, "greet", { email });
    timers.schedule(now + 86_400_000, "expire", email);
  }),
  expire: ({ members }, email: string) => members.delete(email),
} satisfies ClubCommands;

export const queries = {
  member: withSchema(Email, ({ members }, email) => members.get(email)),
} satisfies ClubQueries;
