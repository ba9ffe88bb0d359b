// A value that doubles 60 times takes little memory, and could never be encoded. So each call here ends only if the
// library stops counting at its limit.
import { CallError } from "../../src/client/client.ts";
import { runNode } from "../../src/embed/run_node.ts";
import { collection, machine, Refusal } from "../../src/machine/machine.ts";
import { endWithResult } from "../../src/client/actions/attempt.ts";
import { assertEquals, assertRejects, assertStringIncludes, assertThrows } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { requestSizes } from "../client/batching/bank.ts";
import type { NodeEvent } from "../../src/server/host/log.ts";

const nested = (levels: number): unknown => Array.from({ length: levels }).reduce((inner) => [inner], 0);
const HUGE = Array.from({ length: 60 }).reduce((part) => [part, part], 0) as never;
const LONG_KEY = Array(3000).fill("x".repeat(100_000)) as never;

const Store = machine({
  name: "store",
  collections: {
    items: collection<string, unknown>(),
    indexed: collection<string, number>().index("odd", (kind: number) => kind ? LONG_KEY : [{ HUGE }] as never),
  },
  commands: {
    take: (_, _argument: unknown) => 1,
    result: () => HUGE,
    part: () => "x".repeat(90_000),
    item: ({ items }) => items.set("a", HUGE),
    key: ({ items }) => items.set({ HUGE } as never, 1),
    longKey: ({ items }) => items.set(LONG_KEY, 1),
    index: ({ indexed }, kind: number) => indexed.set("a", kind),
    timer: (_, __: null, { timers, now }) => void timers.schedule(now + 1, "take", HUGE),
    data() {
      throw new Refusal(HUGE);
    },
    thrown() {
      throw { HUGE };
    },
  },
  queries: { answer: () => HUGE, take: (_, _argument: unknown) => 1 },
});

systemTest("a node refuses whatever a machine makes too large, without encoding it", async () => {
  await using node = await runNode({ machine: Store, temporary: true });
  const store = Object(node.client.connect(Store));
  for (
    const [name, argument, kind, reason] of [
      ["result", null, "bug", "the result takes more than 100000 bytes"],
      ["item", null, "bug", "the item takes more than 2000000 bytes"],
      ["key", null, "bug", "a key must be text"],
      ["longKey", null, "bug", "touches more than"],
      ["index", 0, "bug", "must return a list of text"],
      ["index", 1, "bug", "touches more than"],
      ["timer", null, "bug", "timer or action takes more than 10000 bytes"],
      ["data", null, "bug", "Refusal takes more than 4000 bytes"],
      ["thrown", null, "refusal", "has refused it"],
    ] as const
  ) {
    const error = await assertRejects(() => store.do(name, argument), CallError);
    assertStringIncludes(error.cause!.reason, reason);
    assertEquals(error.kind, kind, name);
  }
  const list = await node.client.propose(JSON.stringify(Array(50_000).fill(["part"])));
  assertStringIncludes(Object(list).reason, "the result takes more than 100000 bytes");
  assertStringIncludes(endWithResult(["take", HUGE], undefined).error!, "more than 10000 bytes");
});

systemTest("a query whose answer is too large runs once, and is a bug for every kind of caller", async () => {
  const troubles: string[] = [];
  const log = (event: NodeEvent) => void (event.kind === "trouble" && troubles.push(event.text));
  await using node = await runNode({ machine: Store, temporary: true, http: 0, log });
  const store = node.client.connect(Store);
  const sizes = requestSizes(node.client);
  for (const call of [() => store.ask("answer"), () => store.watch("answer").next()]) {
    const { kind, cause } = await assertRejects(call, CallError);
    assertEquals([kind, Object(cause).cause], ["bug", "too_large"]);
  }
  // The watch is the only request: `ask` has had its refusal from the direct read.
  assertEquals(sizes, [1]);
  assertStringIncludes(troubles.join(), "the answer takes more than 2000000 bytes");
  for (const path of ["/queries/answer", "/queries/answer?after="]) {
    const response = await fetch(new URL(path, node.pageUrl));
    assertEquals([response.status, response.headers.get("retry-after"), (await response.json()).kind], [
      413,
      null,
      "bug",
    ]);
  }
});

systemTest("a client refuses an argument that is too large or too deep with a CallError", async () => {
  await using node = await runNode({ machine: Store, temporary: true });
  const store = node.client.connect(Store);
  const watch = (name: "take", argument: unknown) => store.watch(name, argument).next();
  for (const call of [store.do, store.ask, watch] as typeof watch[]) {
    await call("take", nested(64));
    for (const argument of [HUGE, nested(65), nested(900_000)]) {
      assertEquals((await assertRejects(() => call("take", argument), CallError)).kind, "argument");
    }
  }
  assertEquals((await assertRejects(() => store.do("take", HUGE), CallError)).status, 413);
});

systemTest("nesting is refused before the text is parsed", async () => {
  // The texts have no end, so a parser would report a syntax error.
  const open = "[".repeat(200);
  await using node = await runNode({ machine: Store, temporary: true, http: 0 });
  assertStringIncludes(Object(await node.client.propose(`["take",${open}`)).reason, "nested more than 64");
  assertThrows(() => new Store().read(`["take",${open}`), Error, "nested more than 64");
  const response = await fetch(new URL(`/queries/take?argument=${open}`, node.pageUrl));
  assertEquals(response.status, 400);
  assertStringIncludes(await response.text(), "nested more than 64");
  const listOf = (levels: number) => node.client.propose(JSON.stringify([["take", nested(levels)]]));
  assertEquals([(await listOf(64)).outcome, (await listOf(65)).outcome], ["chosen", "not_chosen"]);
});
