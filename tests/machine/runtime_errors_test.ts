// Which errors of a call are bugs, and who learns their details.
import { strictEqual } from "node:assert";
import { createHash } from "node:crypto";
import { EventEmitter } from "node:events";
import { readFileSync } from "node:fs";
import { runInNewContext } from "node:vm";
import { gunzipSync } from "node:zlib";
import { runNode } from "../../src/embed/run_node.ts";
import { collection, machine, Refusal } from "../../src/machine/machine.ts";
import { describeThrown, refusalOf } from "../../src/machine/run/machine_errors.ts";
import { assert, assertEquals, assertStringIncludes, assertThrows } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { MachineCluster, NAMES } from "./machine_cluster.ts";

const readMissingFile = () => Deno.readTextFileSync(new URL("missing", import.meta.url));

const MISTAKES = [
  readMissingFile,
  () => readFileSync(new URL("missing", import.meta.url)),
  () => [createHash("sha1")].map((hash) => [hash.digest(), hash.digest()]),
  () => new EventEmitter().emit("error", 1),
  () => [Deno.openSync(new URL(import.meta.url))].map((file) => [file.close(), file.statSync()]),
  () => gunzipSync(new Uint8Array(9)),
  () => new WebAssembly.Module(new Uint8Array(1)),
];

systemTest("errors of the runtime are bugs, and are described with the place in the machine's code", () => {
  for (const mistake of MISTAKES) {
    const error = assertThrows(mistake, Error);
    assertEquals(refusalOf(error), {
      code: "machine_failed",
      text: "the state machine has failed with a runtime error",
    });
    assertStringIncludes(describeThrown(error), "runtime_errors_test.ts");
  }
  assertEquals(refusalOf(runInNewContext("new TypeError()")).text, "the state machine has failed with a TypeError");
});

Deno.test("an application's errors are refusals, even if they resemble those of the runtime", () => {
  const errors = [
    new (class extends TypeError {})("no"),
    new Deno.errors.NotFound("no such user"),
    Object.assign(new Error("no"), { code: "ERR_INVALID_ARG_TYPE", errno: -2, syscall: "open" }),
    Object.assign(new Error("no"), { stack: 7, constructor: null }),
    Object.assign(new Error("no"), { code: "EXPIRED", errno: 7 }),
    Object.assign(new Error("no"), { code: "ENOENT" }),
    Object.assign(new Error("no"), { name: "NotFound", code: "ENOUSER" }),
    Object.assign(new Error("no"), { stack: "Error: no\n    at open (node:fs:1:1)" }),
    new Error("no user x\n    at open (node:fs:1:1)\n"),
    new Error("no", { cause: assertThrows(readMissingFile, Error) }),
    assertThrows(() => strictEqual(1, 2), Error),
  ];
  for (const error of errors) assertEquals(refusalOf(error).code, "machine", String(error));
});

const STACK_SETTINGS: Record<string, object> = {
  "no frames": { stackTraceLimit: 0 },
  "structured frames": { prepareStackTrace: (_: Error, frames: unknown[]) => frames },
  "only the runtime's frames": { prepareStackTrace: () => "Error\n    at open (node:fs:1:1)" },
  "a hook that throws": { prepareStackTrace: () => JSON.parse("{") },
};

for (const [title, settings] of Object.entries(STACK_SETTINGS)) {
  systemTest(`the kind of an error does not depend on its stack, with ${title}`, () => {
    const before = Object.fromEntries(Object.keys(settings).map((key) => [key, Reflect.get(Error, key)]));
    using _ = { [Symbol.dispose]: () => void Object.assign(Error, before) };
    Object.assign(Error, settings);
    for (const mistake of MISTAKES) {
      const error = assertThrows(mistake, Error);
      assertEquals(refusalOf(error).code, "machine_failed", String(mistake));
      assertStringIncludes(describeThrown(error), error.message);
    }
    assertEquals(refusalOf(new Error("sold out")), { code: "machine", text: "sold out" });
  });
}

const queries = {
  broken: (_: unknown, session: unknown) => Object(session).card.headline,
  refuse() {
    throw new Refusal(null, "please log in");
  },
};
const SHOP = { name: "shop", collections: { orders: collection() }, commands: { order: readMissingFile }, queries };
const Shop = machine(SHOP);

Deno.test("a retry with the same idempotency key succeeds once the command's runtime error is fixed", () => {
  const cluster = new MachineCluster(Shop);
  const order = () => cluster.write({ value: '["order"]', idempotencyKey: "order-1" });
  assertEquals(order().code, "machine_failed");
  cluster.Machine = machine({ ...SHOP, commands: { order: () => 1 } });
  cluster.restart(NAMES);
  assertEquals(order().outcome, "chosen");
});

Deno.test("a command's runtime error is a bug, and its own error is a refusal whatever its stack", () => {
  const refuse = () => {
    throw Object.assign(new Error("sold out"), { stack: "Error: sold out\n    at open (node:fs:1:1)" });
  };
  const cluster = new MachineCluster(machine({ ...SHOP, commands: { ...SHOP.commands, refuse } }));
  assertEquals([cluster.command("order").code, cluster.command("refuse").code], ["machine_failed", "machine"]);
});

Deno.test("a query's bug is logged once, and no failure repeats its argument", () => {
  const cluster = new MachineCluster(Shop);
  const endings = {
    broken: "failed with a TypeError: see the log of node A",
    refuse: "please log in",
    unknown: "broken, refuse",
  };
  for (const [name, ending] of [...Object.entries(endings), ...Object.entries(endings)]) {
    const answers = cluster.get("A", { key: JSON.stringify([name, "secret"]) });
    cluster.runUntil(() => answers.length > 0);
    const { reason } = Object(answers[0]);
    assert(reason.endsWith(ending), reason);
    assert(!reason.includes("secret"), reason);
  }
  const logged = cluster.logged("made a mistake");
  assertEquals(logged.length, 1);
  assertStringIncludes(
    logged[0]!,
    "query broken: TypeError: Cannot read properties of undefined (reading 'headline')",
  );
});

Deno.test("a query's misuse of a collection is logged, and surplus arguments are not repeated", () => {
  const cluster = new MachineCluster(machine({ ...SHOP, queries: { half: ({ orders }) => orders.get(0.5) } }));
  const answers = ['["half"]', '["half","secret",1]'].map((key) => cluster.get("A", { key }));
  cluster.run(500);
  assertEquals(cluster.logged("mistake in the query half: a key must be").length, 1);
  assertStringIncludes(Object(answers[1]![0]).reason, ': ["half"] with several arguments is no query');
});

systemTest("an embedded node without a log prints the cause of a query's bug", async () => {
  const { error } = console;
  const printed: string[] = [];
  using _ = { [Symbol.dispose]: () => console.error = error };
  console.error = (line) => void printed.push(line);
  await using node = await runNode({ machine: Shop, temporary: true });
  await node.client.getOrQuery({ key: '["broken"]' });
  await node.stop();
  assertStringIncludes(printed.join(), "headline");
});
