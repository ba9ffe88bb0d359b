import { ConfigurationError, PaxosClient, type ProposeOutcome, type StatusResult } from "../../src/client/client.ts";
import type { ClientResult } from "../../src/protocol/requests.ts";
import { assert, assertEquals, assertRejects, assertStringIncludes } from "../assert.ts";
import { RESPONSES } from "../protocol/samples.ts";
import { CHOSEN, REFUSED, silent, toMaster, UNKNOWN, value, VirtualNetwork, withSessions } from "./virtual.ts";

const chosenBy = (node: string): ProposeOutcome => ({ outcome: "chosen", instanceNumber: 7, result: null, node });

Deno.test("a request is retried under one ID with exponential backoff until its deadline", async () => {
  using network = new VirtualNetwork({ A: silent });
  const client = await network.client();
  const outcome = await network.run(client.propose("hello", { timeoutMs: 1600 }));
  assertEquals(outcome, {
    outcome: "unknown",
    reason: "no answer from A in 1.6 s; the value may still be chosen",
    node: null,
  });
  assertEquals(network.asked.map(({ atMs }) => atMs), [0, 50, 150, 350, 750, 1250]);
  assertEquals(new Set(network.asked.map(({ request }) => request.requestId)).size, 1);
  assertEquals(network.nowMs, 1600);
});

Deno.test("sequential updates share a session, and concurrent updates use separate ones", async () => {
  using network = new VirtualNetwork({ A: withSessions(() => CHOSEN) });
  const client = await network.client();
  for (let number = 0; number < 2; number++) assertEquals(await network.run(client.propose("x")), chosenBy("A"));
  assertEquals(network.tags("A"), ["s1 1", "s1 2"]);
  const both = await network.run(Promise.all([client.propose("y"), client.propose("z")]));
  assertEquals(both.map(({ outcome }) => outcome), ["chosen", "chosen"]);
  assertEquals(network.tags("A").slice(2).sort(), ["s1 3", "s2 1"], "each session has one update under way");
});

Deno.test("a session is closed after an unknown outcome, and discarded after 10 s of idleness", async () => {
  let answer: ClientResult = UNKNOWN;
  using network = new VirtualNetwork({ A: withSessions(() => answer) });
  const client = await network.client();
  assertEquals((await network.run(client.propose("x"))).outcome, "unknown");
  answer = CHOSEN;
  await network.run(client.propose("x"));
  network.nowMs += 10_000;
  await network.run(client.propose("x"));
  network.nowMs += 10_001;
  await network.run(client.propose("x"));
  assertEquals(network.tags("A"), ["s1 1", "s1 2", "s2 1", "s2 2", "s3 1"]);
});

Deno.test("propose maps each response to chosen, not chosen or unknown", async () => {
  const result = { result: "proposed", instanceNumber: 4, text: "42" } as const;
  const cases: [ClientResult, ProposeOutcome][] = [
    [{ ...result, outcome: "chosen" }, { outcome: "chosen", instanceNumber: 4, result: "42", node: "A" }],
    [{ ...result, outcome: "not_chosen" }, {
      outcome: "not_chosen",
      reason: "42",
      cause: "refused",
      instanceNumber: 4,
      node: "A",
    }],
    [{ ...result, outcome: "unknown" }, { outcome: "unknown", reason: "42", node: "A" }],
    [REFUSED, { outcome: "not_chosen", reason: "busy", cause: "busy", node: "A" }],
  ];
  for (const [answer, expected] of cases) {
    using network = new VirtualNetwork({ A: withSessions(() => answer) });
    assertEquals(await network.run((await network.client()).propose("x")), expected);
  }
});

Deno.test("the client fails over with the same update and then prefers the node that responded", async () => {
  using network = new VirtualNetwork({ A: silent, B: withSessions(silent), C: () => CHOSEN });
  const client = await network.client();
  assertEquals(await network.run(client.propose("x")), chosenBy("C"));
  assertEquals([network.tags("B"), network.tags("C")], [["s1 1"], ["s1 1"]]);
  network.asked.length = 0;
  assertEquals(await network.run(client.propose("y")), chosenBy("C"));
  assertEquals(network.asked.map(({ node }) => node), ["C"]);
});

Deno.test("a call to one node follows its redirect to a master outside the configuration", async () => {
  using network = new VirtualNetwork({ A: withSessions(() => toMaster("D")), B: silent, D: () => CHOSEN });
  const client = await network.client("A", "B");
  assertEquals(await network.run(client.propose("x", { node: "A" })), chosenBy("D"));
  assertEquals(network.asked.map(({ node }) => node), ["A", "A", "D"]);
  assertEquals(client.nodes, ["A", "B", "D"]);
});

Deno.test("the client retries the redirecting node if the master does not respond", async () => {
  let master = "B";
  using network = new VirtualNetwork({
    A: withSessions(() => toMaster(master)),
    B: () => {
      master = "C";
      return null;
    },
    C: () => CHOSEN,
  });
  const client = await network.client();
  assertEquals(await network.run(client.propose("x", { node: "A" })), chosenBy("C"));
});

Deno.test("a redirect loop is retried at a bounded rate until the deadline", async () => {
  using network = new VirtualNetwork({ A: withSessions(() => toMaster("B")), B: () => toMaster("A") });
  const client = await network.client();
  assertEquals((await network.run(client.propose("x", { timeoutMs: 1000 }))).outcome, "unknown");
  assert(network.asked.length <= 25, `${network.asked.length} requests in a second`);
});

Deno.test("after an unknown outcome the client tries the other nodes for up to a second", async () => {
  using network = new VirtualNetwork({ A: withSessions(() => UNKNOWN), B: () => CHOSEN });
  assertEquals(await network.run((await network.client()).propose("x")), chosenBy("B"));
  network.nodes.B = () => UNKNOWN;
  const unknown: ProposeOutcome = { outcome: "unknown", reason: "expired", node: "A" };
  const beganMs = network.nowMs;
  assertEquals(await network.run((await network.client()).propose("x")), unknown);
  assertEquals(network.nowMs, beganMs, "all have answered");
  network.nodes.B = silent;
  assertEquals(await network.run((await network.client()).propose("x")), unknown);
  assertEquals(network.nowMs, beganMs + 1000);
});

Deno.test("a refused update is not chosen only if every contacted node refused it", async () => {
  using network = new VirtualNetwork({ A: withSessions(silent), B: () => REFUSED });
  const client = await network.client();
  assertEquals((await network.run(client.propose("x"))).outcome, "unknown");
  network.nodes.A = withSessions(() => REFUSED);
  assertEquals((await network.run(client.propose("x"))).outcome, "not_chosen");
});

Deno.test("updates beyond 64 in flight are queued, and are not chosen if no slot frees up in time", async () => {
  using network = new VirtualNetwork({ A: withSessions(silent) });
  const client = await network.client();
  const outstanding = Array.from({ length: 64 }, () => client.propose("x", { timeoutMs: 400 }));
  const late = await network.run(client.propose("late", { timeoutMs: 100 }));
  assertEquals(late.outcome === "not_chosen" && late.node, null);
  const hurried = client.propose("late", { timeoutMs: 350 });
  const patient = client.propose("patient");
  for (const { outcome } of await network.run(Promise.all(outstanding))) assertEquals(outcome, "unknown");
  network.nodes.A = withSessions(() => CHOSEN);
  assertEquals((await network.run(patient)).outcome, "chosen");
  assertEquals((await hurried).outcome, "not_chosen", "its turn came too late for an answer");
  assert(!JSON.stringify(network.asked).includes('"late"'));
});

Deno.test("a session refused by a full session table is not reused", async () => {
  const text = "too many clients are at work (the limit is 10000 sessions)";
  using network = new VirtualNetwork({
    A: withSessions(() => ({ result: "proposed", outcome: "not_chosen", instanceNumber: 4, text, cause: "busy" })),
  });
  const client = await network.client();
  for (const value of ["x", "y"]) {
    const result = await network.run(client.propose(value));
    assertEquals(result.outcome === "not_chosen" && result.cause, "busy");
  }
  assertEquals(network.tags("A"), ["s1 1", "s2 1"]);
});

Deno.test("the client refuses an oversized value or key without sending it", async () => {
  using network = new VirtualNetwork({ A: withSessions(() => CHOSEN) });
  const client = await network.client();
  const large = await network.run(client.propose("x".repeat(2_000_000)));
  assertStringIncludes(
    large.outcome === "not_chosen" ? large.reason : "",
    "2000000 is the limit: propose a shorter one",
  );
  const long = await network.run(client.propose("x", { key: "k".repeat(1025) }));
  assertStringIncludes(long.outcome === "not_chosen" ? long.reason : "", ".update.key must be a text of 0 to 1024");
  assertEquals(network.tags("A"), []);
});

Deno.test("a write refuses every option that it would ignore, and a read refuses a prefix or a revision", async () => {
  using network = new VirtualNetwork({ A: () => value("hello") });
  const client = await network.client();
  const calls = [
    ...[
      "ifRevision",
      "ifExists",
      "ttl",
      "ttlMs",
      "cas",
      "lease",
      "expected",
      "prefix",
      "idempotencyKey",
      "signal",
      "Key",
    ]
      .map((name) => () => client.propose("x", { [name]: 1 })),
    ...["ttlMs", "expect"].map((name) => () => client.update(() => "x", { [name]: 1 })),
    () => Promise.try(() => client.connect({ version: 1, key: "k" } as never)),
    () => client.propose("x", { ifExists: false } as never),
    () => client.get({ prefix: "l/" } as never),
    () => client.get({ prefix: true } as never),
    () => client.kv.get("l/", { prefix: true } as never),
    () => client.get({ revision: 1 } as never),
    () => Promise.try(() => client.watch({ revision: 1 } as never)),
    () => client.kv.get("k", { revision: 1 } as never),
    () => client.kv.list("l/", { revision: 1 } as never),
    () => client.kv.pages("l/", { revision: 1 } as never).next(),
    () => Promise.try(() => client.kv.watch("k", { revision: 1 } as never)),
    () => client.kv.txn([], { prefix: "l/" } as never),
    () => client.kv.txn([], { ifRevision: 1 } as never),
    () => client.kv.renew("l", { ttlMs: 1 } as never),
  ];
  for (const call of calls) {
    const error = await network.run(call().catch((error) => error));
    assertEquals(error instanceof TypeError && /does not support the option/.test(error.message), true, `${error}`);
  }
  for (const method of ["txn", "grant", "renew", "revoke"] as const) {
    const error = await client.kv[method]([] as never, { ttl: 1 } as never).catch((error) => error);
    assertEquals(error.message.split(":")[0], `kv.${method} does not support the option ttl`);
  }
  assertEquals((await network.run(client.get({ label: "harmless" } as never))).outcome, "value");
  client.close();
});

Deno.test("reads ignore the options that they share with other calls, or with the program", async () => {
  const updates = { result: "updates", from: 1, next: 2, updates: [[1, "x"]] } as const;
  using network = new VirtualNetwork({
    A: withSessions(({ operation }) => operation === "get" ? value("hello") : operation === "watch" ? updates : CHOSEN),
  });
  const client = await network.client();
  const shared = [
    { value: "host", ttlMs: 5000, signal: new AbortController().signal },
    { lease: { fence: 7 }, ifName: "eth0", expectedNodes: 3, expiryWarnings: true, revision: "4f2a" },
    { prefix: "app/", ttl: 0, cas: false, condition: null, lease: null },
    { prefix: false },
  ];
  for (const more of shared) {
    const options = { key: "k", timeoutMs: 1000, ...more };
    assertEquals((await network.run(client.get(options))).outcome, "value");
    assertEquals((await network.run(client.watch(options as never).next())).value?.kind, "update");
  }
  client.close();
});

Deno.test("a read fails over until a node responds, and reports refusals and timeouts", async () => {
  using network = new VirtualNetwork({ A: silent, B: () => REFUSED, C: () => value("hello") });
  const client = await network.client();
  assertEquals(await network.run(client.get({ key: "k" })), {
    ...{ outcome: "value", value: "hello", instanceNumber: 2, nodeInstanceNumber: 3, node: "C", read: "linearizable" },
  });
  assertEquals(await network.run(client.get({ node: "B" })), { outcome: "refused", reason: "busy" });
  assertEquals(await network.run(client.get({ node: "A", timeoutMs: 60 })), {
    outcome: "unknown",
    reason: "no answer from A in 0.06 s",
  });
  client.close();
  assertEquals((await network.run(client.get())).outcome, "refused");
});

const member = (name: string) => ({
  name,
  address: `127.0.0.1:${name.charCodeAt(0) - 64}`,
  memory: `m${name}`,
  since: 0,
});
const status = {
  ...{ result: "status", nodeInstanceNumber: 3, value: null, promisedId: null, acceptedId: null, master: null },
  ...{ leaseRemainingMs: null, leaseWaitMs: 0, mode: "plain", pid: 1, uptimeMs: 1, votes: true },
  ...{ members: [member("A"), member("D")], peers: [], troubles: [] },
} satisfies StatusResult;

Deno.test("a node missing from the configuration is looked up in the member list", async () => {
  using network = new VirtualNetwork({ A: () => status, D: () => value("there") });
  const client = await network.client("A");
  const found = await network.run(client.get({ node: "D" }));
  assertEquals(found.outcome === "value" && found.value, "there");
  const message = 'There is no node "E": the nodes are A, D.';
  await assertRejects(() => network.run(client.get({ node: "E" })), ConfigurationError, message);
});

Deno.test("remove sends the member's storage ID, so a delayed request cannot remove its replacement", async () => {
  using network = new VirtualNetwork({ A: ({ operation }) => operation === "status" ? status : CHOSEN });
  const client = await network.client("A");
  assertEquals(await network.run(client.remove("D")), chosenBy("A"));
  const { request } = network.asked.at(-1)!;
  assertEquals(request.operation === "remove" && [request.member, request.memory], ["D", "mD"]);
  const outcome = await network.run(client.remove("E"));
  assertEquals(outcome.outcome === "not_chosen" && outcome.reason, "E is no member: the members are A, D");
});

Deno.test("a refused removal is unknown if the node has restarted, because it may have proposed an earlier copy", async () => {
  for (const [uptimeMs, expected] of [[60_000, "not_chosen"], [5, "unknown"]] as const) {
    const refused = { result: "refused", reason: "no quorum", cause: "refused" } as const;
    using network = new VirtualNetwork({
      A: ({ operation }) => operation === "status" ? { ...status, uptimeMs } : refused,
    });
    network.answerMs = 10;
    const client = await network.client("A");
    assertEquals((await network.run(client.remove("D"))).outcome, expected);
  }
});

Deno.test("a client follows several redirections in a row", async () => {
  using network = new VirtualNetwork({ A: () => toMaster("B"), B: () => toMaster("C"), C: withSessions(() => CHOSEN) });
  const client = await network.client();
  assertEquals(await network.run(client.propose("x", { node: "A" })), chosenBy("C"));
  assertEquals(network.nowMs, 0);
});

Deno.test("a large write gets more time before a second node receives it too", async () => {
  for (const [value, nodes] of [["x", ["A", "B"]], ["x".repeat(1_000_000), ["A"]]] as const) {
    using network: VirtualNetwork = new VirtualNetwork({
      A: withSessions(({ operation }) =>
        operation === "status" ? RESPONSES.status : network.nowMs < 600 ? null : CHOSEN
      ),
      B: withSessions(() => null),
    });
    using client = await network.client();
    assertEquals((await network.run(client.propose(value))).outcome, "chosen");
    assertEquals([...new Set(network.asked.map(({ node }) => node))], [...nodes]);
  }
});

Deno.test("a name in place of the options is a TypeError, and the empty key is not used", async () => {
  using network = new VirtualNetwork({ A: withSessions(() => CHOSEN) });
  using client = await network.client();
  await assertRejects(() => client.propose("A", "x" as never), TypeError, "pass { key } or { node }");
  await assertRejects(() => client.get("A" as never), TypeError, "pass { key } or { node }");
  await assertRejects(() => Promise.try(() => client.watch("A" as never)), TypeError, "pass { key } or { node }");
  assertEquals(network.asked, []);
});

Deno.test("open refuses nodes without the name of their cluster", async () => {
  const nodes = { A: { host: "127.0.0.1", port: 1 } };
  await assertRejects(() => PaxosClient.open({ nodes } as never), ConfigurationError, "cluster is missing");
});
