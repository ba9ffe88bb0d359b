import { type CallError, PaxosClient } from "../../../src/client/client.ts";
import { assert, assertEquals } from "../../assert.ts";
import { till } from "../../machine/till.ts";
import { systemTest } from "../../permissions.ts";
import { TestTokens } from "./access.ts";
import { HttpCluster } from "./service.ts";

const CALLER = { write: ["_machine/commands/"], read: ["_machine/queries/", "_machine/counts/"] };

systemTest("a repeated request gets its token's first answer, by the header or through the relay", async () => {
  const Till = till();
  const tokens = new TestTokens({ ann: CALLER, bob: CALLER });
  await using cluster = await HttpCluster.start({ createMachine: () => new Till(), tokens });
  const post = async (token: string, key: string, body = '"a"', name = "A", path = "/commands/add") => {
    const headers = { authorization: `Bearer ${token}`, "idempotency-key": key };
    const [status, , text] = await cluster.ask("POST", path, { ...headers, body, name });
    const { answer, kind, data, response } = status === 400 ? {} as never : JSON.parse(text);
    return { status, answer, kind, data, response };
  };
  const [first, second] = await Promise.all([post("ann", "k\\1"), post("ann", '"k\\\\1"', '"a"', "B")]);
  assertEquals([first.status, second], [200, first]);
  const other = await post("bob", "k\\1");
  assert(other.status === 200 && other.answer !== first.answer);
  const reused = await post("ann", "k\\1", '"b"');
  assertEquals([reused.status, reused.kind], [422, "argument"]);
  const refused = await post("ann", "k2", '"no"');
  assert(refused.data.id);
  assertEquals(await post("ann", "k2", '"no"', "C"), refused);
  for (const key of ['""', '"a', "a, b", '"a", "b"', "x".repeat(256)]) {
    assertEquals((await post("ann", key)).status, 400);
  }

  const update = { value: '["add","a"]', idempotencyKey: "k\\1", session: [1, "s", 1] };
  const request = JSON.stringify({ operation: "propose", requestId: "1", timeoutMs: 5000, update, token: "ann" });
  assertEquals(JSON.parse((await post("bob", "-", request, "A", "/rpc")).response.text), other.answer);
  const [status] = await cluster.ask("GET", "/values?prefix=_machine/.idempotency/", { authorization: "Bearer bob" });
  assertEquals(status, 403);

  using client = await PaxosClient.open({ urls: [cluster.url("")], token: "ann" });
  const machine = client.connect(Till);
  const answerOf = (call: Promise<unknown>) => call.catch((error: CallError) => error.kind);
  assertEquals(await answerOf(machine.do("add", "a", { idempotencyKey: "k\\1" })), first.answer);
  const { answer } = await post("ann", "k3", "", "B", "/commands/tick");
  assertEquals(await answerOf(machine.do("tick", undefined, { idempotencyKey: "k3" })), answer);
  assertEquals(await answerOf(machine.do("add", "a", { idempotencyKey: "" })), "argument");
  // @ts-expect-error: the option is misspelt.
  assertEquals(await answerOf(machine.do("add", "a", { idempotenceKey: "k4" })), "argument");
  await machine.do("add", "b", { idempotencyKey: undefined });
  assertEquals(await answerOf(machine.ask("counts")), { a: 2, b: 1 });
});

systemTest("a native write that would ignore an idempotency key is refused, and changes nothing", async () => {
  await using cluster = await HttpCluster.start({ size: 2 });
  const keyed = { "idempotency-key": "once" };
  await cluster.ask("PUT", "/values/k", { body: "old" });
  await cluster.ask("POST", "/txn", { body: '[{"op":"grant","lease":"l"}]' });
  const writes = [
    ["PUT", "/values/k", "new"],
    ["PUT", "/value", "new"],
    ["DELETE", "/values/k"],
    ["DELETE", "/values?prefix=k"],
    ["POST", "/txn", '[{"op":"set","key":"k","value":"new"}]'],
    ["POST", "/leases?ttl=30s"],
    ["PUT", "/leases/l"],
    ["DELETE", "/leases/l"],
  ] as const;
  for (const [method, path, body] of writes) {
    const [status, , text] = await cluster.ask(method, path, { ...keyed, ...(body && { body }) });
    assertEquals([status, text.includes("use a condition")], [400, true], `${method} ${path}`);
  }
  const [status, , value] = await cluster.ask("GET", "/values/k", keyed);
  assertEquals([status, value], [200, "old"]);
  assertEquals((await cluster.ask("PUT", "/v1/kv/k", { ...keyed, body: "new" }))[0], 200);
});
