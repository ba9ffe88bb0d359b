import { runNode } from "../../../src/embed/run_node.ts";
import { collection, machine, type StandardSchema } from "../../../src/machine/machine.ts";
import { programOf } from "../../../src/machine/program.ts";
import { ServedBuilds } from "../../../src/server/host/served_builds.ts";
import { statePath } from "../../../src/system/storage/state_store.ts";
import { temporaryDirectory } from "../../../src/system/storage/temporary_directory.ts";
import { assert, assertEquals } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";

function requiring(field: string): StandardSchema<object> {
  const validate = (value: unknown) =>
    field in Object(value) ? { value } : { issues: [{ message: "", path: [field] }] };
  return { "~standard": { version: 1, validate } };
}

const shopWith = (field: string, buildId?: string) =>
  machine({
    name: "shop",
    buildId,
    collections: { orders: collection<number, object>({ value: requiring(field) }) },
    commands: { put: ({ orders }, order: object) => orders.set(1, order) },
  });

systemTest("a build is recognized by its files and schemas, and not by its buildId", () => {
  using directory = temporaryDirectory("paxos-test-");
  const open = (source: string, field: string, buildId: string) => {
    Deno.writeTextFileSync(`${directory.path}/main.ts`, source);
    const builds = new ServedBuilds(`${directory.path}/A.json`);
    builds.open(programOf(new (shopWith(field, buildId))()), `${directory.path}/main.ts`);
    return builds;
  };
  Deno.writeFileSync(`${directory.path}/A.builds`, new Uint8Array([0xff, 0, 1]));
  open("first", "email", "1").addOwn();
  open("second", "email", "2").addOwn();
  assert(open("first", "email", "3").hasOwn);
  assert(!open("third", "email", "1").hasOwn);
  assert(!open("first", "tax", "1").hasOwn);
});

systemTest("a node without peers starts although an item does not fit its schema, and logs the item", async () => {
  using directory = temporaryDirectory("paxos-test-");
  {
    await using node = await runNode({ machine: shopWith("email"), stateDir: directory.path });
    assertEquals((await node.health()).status, 200);
    await node.client.connect(shopWith("email")).do("put", { email: "a" });
  }
  const logged = Promise.withResolvers<string>();
  await using node = await runNode({
    machine: shopWith("tax"),
    stateDir: directory.path,
    log: (event) => event.kind === "trouble" && event.code === "misfit" && logged.resolve(event.text),
  });
  assertEquals((await node.health()).status, 200);
  const text = await Promise.race([logged.promise, node.finished]);
  assert(String(text).includes("_machine/orders/#a1: tax is missing"), String(text));
  const builds = Deno.readTextFileSync(statePath(directory.path, "embedded", "A").replace(/json$/, "builds"));
  assertEquals(builds.trim().split("\n").length, 2);
});
