// What the compiler must refuse in a machine that has several files. Nothing here runs.
import { withSchema } from "@paxos/paxos/machine";
import type Club from "./club.ts";
import { Email } from "./email.ts";
import type { ClubCommands, ClubQueries } from "./schema.ts";

export const commands = {
  join: withSchema(Email, ({ members }, email, { now, timers }) => {
    // @ts-expect-error: The schema's output is no number.
    members.set(email, { since: email });
    // @ts-expect-error: The action takes an object.
    timers.schedule(now, "greet", email);
  }),
  // @ts-expect-error: There is no such collection.
  count: ({ guests }) => guests.count(),
} satisfies ClubCommands;

export const queries = {
  // @ts-expect-error: A query cannot write.
  leave: withSchema(Email, ({ members }, email) => members.delete(email)),
} satisfies ClubQueries;

export function call(club: InstanceType<typeof Club>): void {
  // @ts-expect-error: There is no such command.
  club.do("leave", "ann@example.com");
  // @ts-expect-error: The schema's input is text.
  club.do("join", 7);
  club.ask("member", "ann@example.com")?.since satisfies number | undefined;
  // @ts-expect-error: The answer has no such field.
  club.ask("member", "ann@example.com")?.until;
}
