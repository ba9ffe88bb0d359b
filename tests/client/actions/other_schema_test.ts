// A worker whose build has another schema for its action than the nodes' build.
import type { StandardSchema } from "../../../src/machine/machine.ts";
import { assertEquals, assertMatch } from "../../assert.ts";
import { postWith, standalone } from "../../machine/actions/post.ts";
import { sleep } from "../../support/until.ts";
import { type FakeConnection, workerTest } from "./fake_connection.ts";

/** The options of an action whose argument has these optional fields. */
function taking(...fields: string[]): { argument: StandardSchema<unknown, never>; attempts: number } {
  const pick = (value: unknown) => Object.entries(Object(value)).filter(([name]) => fields.includes(name));
  const validate = (value: unknown) => ({ value: Object.fromEntries(pick(value)) as never });
  return { argument: { "~standard": { version: 1, validate } }, attempts: 1 };
}

/** Starts a worker with these fields, and returns the arguments that it runs. */
function workWith(connection: FakeConnection, ...fields: string[]): unknown[] {
  const run: unknown[] = [];
  connection.work((argument) => void run.push(argument), {}, "mail", postWith(taking(...fields)));
  return run;
}

workerTest(
  "a worker leaves an action with a field that it lacks to another, and uses no attempt",
  async (connection) => {
    connection.post = standalone(taking("to", "note"));
    for (const text of [{ to: "ann", note: "vegan" }, { to: "bob" }]) connection.post.do("order", { text });
    const renamed = workWith(connection, "to", "remark");
    await sleep(10_000);
    assertEquals(renamed, [{ to: "bob" }]);
    assertEquals(connection.errors.length, 1);
    assertMatch(String(connection.errors[0]!.error), /note is not in the schema: finish the deploy, or add a version/);

    const original = workWith(connection, "to", "note");
    await sleep(3000);
    assertEquals([renamed.length, original], [1, [{ to: "ann", note: "vegan" }]]);
  },
);

workerTest("after a rollback, a worker runs an action with a field that the nodes lack too", async (connection) => {
  const options = taking("to", "note");
  connection.post = standalone(options);
  connection.post.do("order", { text: { to: "ann", note: "vegan" } });
  Object.assign(options.argument, taking("to").argument);
  const run = workWith(connection, "to");
  await sleep(1000);
  assertEquals([run, connection.errors], [[{ to: "ann", note: "vegan" }], []]);
});
