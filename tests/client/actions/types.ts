// This file is only type-checked.
import type { PaxosClient } from "../../../src/client/client.ts";
import { action, claimActions, machine } from "../../../src/machine/machine.ts";
import { Post } from "../../machine/actions/post.ts";

export const Scheduling = machine({
  name: "scheduling",
  collections: {},
  actions: { mail: action<string>({ sample: (_, text) => ["run", text.length] }), ping: action() },
  commands: {
    run(_, __: number, { now, timers }) {
      timers.schedule(now, "mail", "hi");
      timers.schedule(now, "ping");
      timers.schedule(now, "run", 1);
      // @ts-expect-error The argument is text.
      timers.schedule(now, "mail", 1);
      // @ts-expect-error The argument is missing.
      timers.schedule(now, "mail");
    },
  },
});

export const Plain = machine({ name: "plain", collections: {}, commands: {} });

export function workers(client: PaxosClient): void {
  const post = client.connect(Post);
  post.work("mail", (text, { id, signal }) => signal.aborted ? undefined : ["record", text.concat(id)]);
  post.work("mail", async (text) => ["record", await Promise.resolve(text)]);
  post.work("ping", () => ["recordType"]);
  client.connect<typeof Post>({ version: 1 }).work("ping", async () => {});
  // @ts-expect-error A command is no action.
  post.work("record", () => {});
  // @ts-expect-error An action is no command.
  post.do("mail", "hi");
  // @ts-expect-error The command takes text.
  post.work("mail", () => ["record", 1]);
  // @ts-expect-error A response is no command.
  post.work("mail", () => Promise.resolve(new Response()));
  // @ts-expect-error The machine has no actions.
  client.connect(Plain).work("mail", () => {});
}

export function unitTest(): void {
  const mail = claimActions(new Post(), "mail")[0]!;
  mail.finish(["record", mail.argument]);
  // @ts-expect-error The argument is text.
  mail.finish(["setBroken", mail.argument]);
  // @ts-expect-error There is no such action.
  claimActions(new Post(), "fax");
}
