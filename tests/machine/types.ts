// This file is only type-checked. A line that expects an error also shows that the mistake causes none elsewhere.
import type { PaxosClient } from "../../src/client/client.ts";
import {
  action,
  claimActions,
  collection,
  collectionsOf,
  type CommandsOf,
  machine,
  type QueriesOf,
  withSchema,
} from "../../src/machine/machine.ts";
import { number, object, text } from "./schemas.ts";

const Org = object({ email: text, tax: number });
const collections = {
  orgs: collection({ key: text, value: Org }).index("byEmail", (org) => [org.email], { unique: true }),
};
const actions = { mail: action<{ to: string }>() };

const commands = {
  join: withSchema(Org, ({ orgs }, org, { id, now, timers }) => {
    orgs.set(id, org);
    // @ts-expect-error: The keys are text.
    orgs.set(now, org);
    // @ts-expect-error: There is no such index.
    orgs.byMail;
    // @ts-expect-error: There is no such field.
    orgs.get(id)?.mail;
    // @ts-expect-error: The action takes an object.
    timers.schedule(now, "mail", org.email);
    return timers.schedule(now, "mail", { to: org.email });
  }),
  // @ts-expect-error: There is no such collection.
  count: ({ users }) => void users,
} satisfies CommandsOf<typeof collections, typeof actions>;

const queries = {
  org: ({ orgs }, id: string) => orgs.get(id),
  time: (_, __, { now }) => now,
  // @ts-expect-error: A query has no timers.
  cancel: (_, __, { timers }) => void timers,
} satisfies QueriesOf<typeof collections>;

const Billing = machine({
  name: "billing",
  collections,
  actions,
  commands: {
    ...commands,
    sweep: (_, __, { now }) => now,
    page: (_, size: number = 10, { id }) => id + size,
    close: (_, id: string, { timers }) => timers.cancel(id),
  },
  queries,
  recurring: { sweep: { everyMs: 1000 }, page: { everyMs: 1000 } },
});

export async function call(billing: InstanceType<typeof Billing>, client: PaxosClient): Promise<void> {
  billing.do("join", { email: "ann", tax: 0 }).length satisfies number;
  billing.do("sweep").toFixed(billing.ask("time"));
  billing.do("page").concat(billing.do("page", 5));
  // @ts-expect-error: It has no argument.
  billing.do("sweep", 1);
  // @ts-expect-error: It needs an argument.
  billing.do("close");
  // @ts-expect-error: There is no such command.
  billing.do("open", "a");
  collectionsOf(billing).orgs.byEmail.scan()[0]![1].tax.toFixed();
  for (const mail of claimActions(billing, "mail")) {
    mail.finish(["close", mail.argument.to]);
    // @ts-expect-error: The command takes text.
    mail.finish(["close", mail.argument]);
  }
  (await client.connect(Billing).ask("org", "a"))?.tax.toFixed();
  // @ts-expect-error: The command takes text.
  await client.connect(Billing).do("close", 1);
}

export const WithoutActions = machine({
  name: "billing",
  collections,
  commands: { later: withSchema(text, (_, id, { now, timers }) => timers.schedule(now, "later", id)) },
});
// @ts-expect-error: It has no queries.
export const ask = () => new WithoutActions().ask("org");

const WithTypos = [
  machine({
    name: "billing",
    collections,
    commands: { sweep: ({ orgs }) => orgs.count() },
    queries: { org: ({ orgs }, id: string) => orgs.get(id) },
    // @ts-expect-error: There is no such command.
    recurring: { sweeep: { everyMs: 1000 } },
  }),
  machine({
    name: "billing",
    collections,
    commands: { sweep: ({ orgs }) => orgs.count() },
    queries: { org: ({ orgs }, id: string) => orgs.get(id) },
    // @ts-expect-error: It lacks `calls`.
    versions: { 2: { data: [] } },
  }),
  machine({
    name: "billing",
    collections,
    commands: { sweep: ({ orgs }) => orgs.count() },
    queries: { org: ({ orgs }, id: string) => orgs.get(id) },
    // @ts-expect-error: There is no such option.
    timeLimit: 100,
  }),
];
export const callers = WithTypos.map((
  Class,
) => [new Class().do("sweep") satisfies number, new Class().ask("org", "a")]);

export const WithWrongCommands = machine({
  name: "billing",
  collections,
  commands: { close: (_, id: string) => id },
  // @ts-expect-error: A recurring command gets no argument.
  recurring: { close: { everyMs: 1000 } },
});

export const withFourParameters = {
  // @ts-expect-error: The timers are in the third.
  close: (_: unknown, _id: string, _moment: unknown, _timers: unknown) => {},
} satisfies CommandsOf<typeof collections>;

/** A bound could not tell the rest of a longer index key from the key of an item. */
export function scanIndexes(): void {
  const declared = collection<[string, number], { state: string; due?: number; tags: string[] }>()
    .index("fixed", ({ state, due }, key) => due ? [state, due, ...key] : [false, state, ...key])
    .index("sparse", ({ due }) => due ? [due] : undefined)
    .index("optional", ({ state, due }) => due ? [state, due] : [state])
    .index("open", ({ state, tags }) => [state, ...tags]);
  const tasks = declared.type!;
  tasks.fixed.scan({ from: ["open", 100] });
  tasks.sparse.count({ from: [100] });
  // @ts-expect-error: The keys have two lengths.
  tasks.optional.scan({ from: ["open", 100] });
  // @ts-expect-error: The keys have any length.
  tasks.open.count({ prefix: ["open", "urgent"] });
}
