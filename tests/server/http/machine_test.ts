import { CallError, PaxosClient } from "../../../src/client/client.ts";
import type { AuditRecord } from "../../../src/server/http/access/audit.ts";
import { collection, machine } from "../../../src/machine/machine.ts";
import { assert, assertEquals, assertRejects, assertStringIncludes } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { TestTokens } from "./access.ts";
import { HttpCluster } from "./service.ts";

/** Takes 100,000 bytes as JSON, and twice that in a response. */
const LONGEST = '"'.repeat(49_999);

const Notes = machine({
  name: "notes",
  collections: { notes: collection<string, string>() },
  commands: {
    add({ notes }, text: string | undefined, { id }) {
      notes.set(id, text ?? "");
      return text;
    },
    addAll() {},
    "add/all"() {},
    long({ notes }, _: undefined, { id }) {
      notes.set(id, "");
      return LONGEST;
    },
    fail(_, text: string) {
      throw new TypeError(text);
    },
  },
  queries: { all: ({ notes }) => notes.scan({ limit: 1000 }).length, echo: (_, given: unknown) => given },
});

systemTest("the HTTP routes work on a cluster that runs a state machine", async (test) => {
  const records: AuditRecord[] = [];
  await using cluster = await HttpCluster.start({
    createMachine: () => new Notes(),
    hasEvents: true,
    audit: (record) => records.push(record),
    tokens: new TestTokens({
      root: { write: [""] },
      machine: { write: ["_machine/"] },
      producer: { write: ["_machine/commands/add/"], read: ["_machine/queries/echo/"] },
      caller: { write: ["_machine/commands/"], read: ["_machine/queries/"] },
      timers: { write: ["_machine/.timers"] },
      keys: { write: ["[", "a", "_machine/notes/"] },
    }),
  });
  const ask = async (token: string, line: string, body?: string, headers = {}) => {
    const [method, path] = line.split(" ");
    const all = { authorization: `Bearer ${token}`, ...headers, ...(body !== undefined && { body }) };
    const [status, , text] = await cluster.ask(method!, path!, all);
    return { status, text: text.trim() };
  };
  let sessions = 0;
  const rpc = (token: string, request: object) =>
    ask(token, "POST /rpc?node=B", JSON.stringify({ requestId: "1", timeoutMs: 5000, ...request }));
  const propose = (token: string, update: object) =>
    rpc(token, { operation: "propose", update: { value: null, session: [1, `s${sessions++}`, 1], ...update } });

  await test.step("calls return JSON, and each failure has its status", async () => {
    assertEquals(JSON.parse((await ask("producer", "POST /commands/add", '"constructor"')).text).answer, "constructor");
    assertEquals(await ask("producer", "GET /queries/echo?argument=[1]&local"), { status: 200, text: "[1]" });
    const cases: [number, string, string?, object?][] = [
      [200, "POST /commands/add%2Fall"],
      [409, "POST /commands/fail", '"no"'],
      [409, "POST /commands/missing"],
      [409, "GET /queries/missing"],
      [400, "POST /commands/"],
      [400, "POST /commands/add", '1],["addAll"'],
      [400, "POST /commands/add?cas=1"],
      [400, "POST /commands/add", "1", { "if-match": '"1"' }],
      [403, "POST /commands/add", "1", { origin: "http://other.test" }],
      [400, "GET /queries/echo?argument=word"],
      [413, `GET /queries/echo?argument=${"1".repeat(4000)}`],
      [405, "GET /commands/add"],
      [405, "POST /queries/all"],
      [409, "PUT /values/_machine/notes/x", "1"],
      [409, "PUT /values/_machine/notes/x?ttl=5", "1"],
      [409, "DELETE /values/_machine/"],
      [409, "DELETE /values?prefix=_machine/"],
      [409, "DELETE /values?prefix=_machine/&atomic=false"],
      [409, "POST /txn", '[{"op":"set","key":"_machine/x","value":"1"}]'],
      [403, "PUT /v1/kv/_machine/x", "1"],
      [403, "DELETE /v1/kv/_machine/?recurse"],
      [403, "PUT /v1/txn", '[{"KV":{"Verb":"set","Key":"_machine/x"}}]'],
    ];
    const wrong = [];
    for (const [status, ...request] of cases) {
      const answer = await ask("machine", ...request);
      if (answer.status !== status) wrong.push([request, answer]);
    }
    assertEquals(wrong, []);
  });

  await test.step("a token's right covers exactly one command or query, however the call is encoded", async () => {
    for (const value of ["add", ' ["\\u0061dd"]', '[["add"],["add","x"]]']) {
      assertEquals(JSON.parse((await propose("producer", { value })).text).response.outcome, "chosen");
      assertEquals((await propose("keys", { value, key: "" })).status, 403);
      assertEquals((await ask("keys", "PUT /value", value)).status, 403);
    }
    for (const value of ["addAll", '["add\\u0041ll"]', '[["add"],["addAll"]]', '["add/all"]', "add/all", "[]", ""]) {
      assertEquals((await propose("producer", { value })).status, 403, value);
    }
    for (const token of ["producer", "keys"]) {
      assertEquals((await ask(token, "POST /commands/addAll")).status, 403);
      assertEquals((await ask(token, "GET /queries/all")).status, 403);
      assertEquals((await rpc(token, { operation: "get", key: '["all"]', local: true })).status, 403);
    }
  });

  await test.step("a key that looks like a query is an ordinary key", async () => {
    for (const key of ["all", encodeURIComponent('["all"]')]) {
      assertEquals((await ask("keys", `GET /values/${key}`)).status, 404);
      assertEquals((await ask("keys", `PUT /values/${key}`, "mine", { "if-none-match": "*" })).status, 200);
      for (const path of [`/values/${key}`, `/values/${key}?after=0`, `/v1/kv/${key}?raw`]) {
        assertEquals((await ask("keys", `GET ${path}`)).text, "mine");
      }
    }
  });

  await test.step("built-in calls need the right to the timers", async () => {
    for (const [token, status] of [["caller", 403], ["timers", 200]] as const) {
      assertEquals((await ask(token, "GET /queries/.timers")).status, status);
      assertEquals((await ask(token, "POST /commands/.timers.cancel", '{"state":"all"}')).status, status);
      assertEquals((await propose(token, { value: '[".timers.retry",{"state":"all"}]' })).status, status);
      assertEquals((await ask(token, "POST /commands/.timers.retry", '{"name":"a","as":"add"}')).status, 403);
    }
    assertStringIncludes((await ask("caller", "GET /metrics")).text, "paxos_timers_failed 0");
  });

  await test.step("a restore needs the right to the whole _machine/ prefix", async () => {
    const update = { steps: [{ op: "set", key: "_machine/notes/x", value: '""' }], restores: true };
    assertEquals((await propose("keys", update)).status, 403);
    assertEquals(JSON.parse((await propose("machine", update)).text).response.outcome, "chosen");
  });

  await test.step("logs and monitoring name no argument or result", async () => {
    const events = await fetch(cluster.url("/events"), { headers: { authorization: "Bearer keys" } });
    const secret = JSON.stringify("classified".repeat(30));
    await ask("machine", "POST /commands/fail", secret);
    await ask("keys", `GET /queries/echo?argument=${secret}`);
    await ask("machine", `GET /queries/echo?argument=${secret}`);
    await ask("root", "PUT /value", `add ${secret}`);
    const { instance_number: instanceNumber } = JSON.parse((await ask("root", "PUT /value", `["add",${secret}]`)).text);
    assertEquals(records.at(-1)!.steps, [{ op: "command", key: "_machine/commands/add/" }]);
    let shown = JSON.stringify([
      records,
      await ask("keys", "GET /status"),
      await rpc("keys", { operation: "explain", instanceNumber, timeoutMs: undefined }),
      await ask("root", "GET /leases?details"),
    ]);
    await ask("keys", "PUT /values/a");
    for await (const text of events.body!.pipeThrough(new TextDecoderStream())) {
      if ((shown += text).includes(`"instanceNumber":${instanceNumber + 1}`)) break;
    }
    assert(!shown.includes("classified"), shown);
  });

  await test.step("the longest result arrives whole on every transport, from one run", async () => {
    assertEquals(JSON.parse((await ask("machine", "POST /commands/long")).text).answer, LONGEST);
    using relayed = await PaxosClient.open({ urls: [cluster.url("")], token: "machine" });
    const count = async () => Number((await ask("machine", "GET /queries/all")).text);
    const before = await count();
    for (const client of [relayed, await cluster.servers.client()]) {
      const notes = client.connect(Notes, { node: "B" });
      const answers = await Promise.all([notes.do("long"), notes.do("long")]);
      assert(answers.every((answer) => answer === LONGEST));
      await assertRejects(() => notes.ask("echo", LONGEST), CallError, "4000 is the limit");
    }
    assertEquals(await count(), before + 4);
  });
});

systemTest("each route charges a call to the caller's token, whichever one the request names", async () => {
  const tokens = new TestTokens({ app: { write: [""] } });
  await using cluster = await HttpCluster.start({ createMachine: () => new Notes(), tokens });
  // The machine's own first call has no token.
  await cluster.ask("GET", "/queries/echo", { authorization: "Bearer app" });
  const charged = new Set<string>();
  for (const { node } of cluster.servers.running.values()) {
    node.execution.runtime!.scheduler.usage.add = (_, { text, token }) =>
      void charged.add(`${JSON.parse(text)[1]} ${token}`);
  }
  const ask = (method: string, path: string, body?: unknown) =>
    cluster.ask(method, path, {
      authorization: "Bearer app",
      ...(body !== undefined && { body: JSON.stringify(body) }),
    });
  await ask("POST", "/commands/add", "a");
  await ask("PUT", "/value", ["add", "b"]);
  await ask("GET", '/queries/echo?argument="c"');
  const forged = { requestId: "1", timeoutMs: 5000, token: "other" };
  await ask("POST", "/rpc?node=B", { ...forged, operation: "get", local: false, key: '["echo","d"]' });
  const update = { value: '["add","e"]', session: [1, "s", 1] };
  await ask("POST", "/rpc?node=B", { ...forged, operation: "propose", update });
  assertEquals([...charged], ["a app", "b app", "c app", "d app", "e app"]);
});
