// Nothing shows a decision that counts the node's unsaved vote, however long the save takes (S1).
import { runNode } from "../../../src/embed/run_node.ts";
import type { ReplicatedValue } from "../../../src/node/replicated_value.ts";
import { CLUSTER_ROUTES } from "../../../src/server/consul/cluster.ts";
import { SESSION_ROUTES } from "../../../src/server/consul/sessions.ts";
import { readSnapshot } from "../../../src/server/consul/snapshots.ts";
import { StateSaver } from "../../../src/server/host/state_saver.ts";
import { EventFeed } from "../../../src/server/http/event_feed.ts";
import { Monitoring } from "../../../src/server/http/monitoring.ts";
import { defaultValueOf, type ServerView } from "../../../src/server/http/node_view.ts";
import { collection, machine } from "../../../src/machine/machine.ts";
import { nextTurn } from "../../../src/system/platform/steady_timers.ts";
import { assert, assertEquals } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { until } from "../../support/until.ts";
import { fullAccess } from "../http/access.ts";
import { received, requestTo } from "../http/messages.ts";
import { pollsOf } from "../http/service.ts";

const Counter = machine({
  name: "counter",
  collections: { counts: collection<string, number>() },
  commands: { set: ({ counts }, count: number) => void counts.set("n", count) },
  queries: { get: ({ counts }) => counts.get("n") ?? 0 },
});

/** Starts a single node, all of whose decisions count its own vote. */
async function setUp() {
  const stack = new AsyncDisposableStack();
  const stateDir = stack.adopt(Deno.makeTempDirSync(), (path) => Deno.removeSync(path, { recursive: true }));
  const { save } = StateSaver.prototype;
  stack.defer(() => void (StateSaver.prototype.save = save));
  let node!: ReplicatedValue;
  let held: (() => void)[] | null = null;
  StateSaver.prototype.save = function (state, done) {
    node = Object(this).node;
    save.call(this, state, (error) => held ? held.push(() => this.files.resume(() => done(error))) : done(error));
  };
  const feed = stack.adopt(new EventFeed("A"), (feed) => feed.close());
  const { client } = stack.use(await runNode({ stateDir, machine: Counter, log: (event) => feed.event(event) }));
  await client.kv.put("k", "old");
  const writes: Promise<unknown>[] = [];
  const applied = Promise.withResolvers<void>();

  /** Returns once the node has applied the write, whose save then stays pending. */
  async function applyUnsaved(write: () => Promise<unknown>): Promise<void> {
    const { instanceNumber } = node;
    held = [];
    writes.push(write());
    await until("the write is applied", () => node.instanceNumber > instanceNumber);
    applied.resolve();
  }

  /** Makes the next call of a method end with `applyUnsaved`. */
  function after(method: "list" | "txn", write: () => Promise<unknown>): void {
    const { kv } = client;
    const original = kv[method];
    Object.assign(kv, {
      async [method](...given: unknown[]) {
        Object.assign(kv, { [method]: original });
        const result = await Reflect.apply(original, kv, given);
        await applyUnsaved(write);
        return result;
      },
    });
  }

  async function assertWaits<T>(read: T | Promise<T>): Promise<T> {
    let isAnswered = false;
    const answer = Promise.resolve(read).finally(() => isAnswered = true);
    await applied.promise;
    for (let turn = 0; turn < 20; turn++) await new Promise<void>((resolve) => nextTurn(resolve));
    const wasEarly = isAnswered;
    const saves = held!;
    held = null;
    for (const finish of saves) finish();
    await Promise.all([answer, ...writes]);
    assert(!wasEarly, "the answer has not waited for the save");
    return await answer;
  }

  const options = pollsOf(node, client);
  const session = (method: string, action: string, rest: string) => {
    const path = `/v1/session/${action}/`;
    const url = new URL(`http://localhost${path}${rest}`);
    return SESSION_ROUTES.get(path)!(fullAccess(options), Object.assign(requestTo(url), { method }), url);
  };
  const grant = (lease: string) => client.kv.txn([{ op: "grant", lease, ttlMs: 60_000 }]);
  const observed = {
    node,
    traffic: { sent: 0, sentBytes: 0, received: 0, receivedBytes: 0, outcomes: {} },
  } as ServerView;
  const monitoring = new Monitoring({ name: node.name, observed, feed }, client, options.shares, null);
  const helpers = { monitoring, applyUnsaved, after, assertWaits, session, grant };
  return { node, client, options, ...helpers, [Symbol.asyncDispose]: () => stack.disposeAsync() };
}

systemTest("a long list waits for a pending save", async () => {
  await using a = await setUp();
  a.after("list", () => a.client.kv.put("k", "new"));
  const found = await a.assertWaits(readSnapshot(a.options, { key: "k", keysOnly: false, local: false }));
  assertEquals(found.outcome, "value");
});

systemTest("the answer to a session's renewal waits for a pending save", async () => {
  await using a = await setUp();
  await a.grant("one");
  a.after("txn", () => a.client.kv.revoke("one"));
  assertEquals((await a.assertWaits(a.session("PUT", "renew", "one"))).status, 404);
});

systemTest("a stale list of sessions waits for a pending save", async () => {
  await using a = await setUp();
  await a.applyUnsaved(() => a.grant("one"));
  Object.defineProperty(a.node.execution.health, "isInTouch", { value: false });
  assertEquals((await a.assertWaits(a.session("GET", "list", "?stale"))).status, 200);
});

systemTest("an embedded query waits for a pending save, and /status does not show the node's value", async () => {
  await using a = await setUp();
  const counter = a.client.connect(Counter);
  await counter.do("set", 1);
  await a.applyUnsaved(() => counter.do("set", 2));
  const shown = defaultValueOf({ node: a.node } as ServerView);
  assertEquals(await a.assertWaits(counter.ask("get")), 2);
  assertEquals(shown, null);
});

systemTest("the first state of /events waits for a pending save", async () => {
  await using a = await setUp();
  await a.applyUnsaved(() => a.client.kv.put("k", "new"));
  const { body } = received(a.monitoring.events(fullAccess(a.options), requestTo("http://localhost/events")));
  const { value } = await a.assertWaits(body!.getReader().read());
  const { event, node_instance_number } = JSON.parse(new TextDecoder().decode(value).slice("data: ".length));
  assertEquals([event, node_instance_number], ["state", a.node.instanceNumber]);
});

for (const path of ["/v1/status/peers", "/v1/agent/members", "/v1/agent/self"]) {
  systemTest(`${path} waits for a pending save`, async () => {
    await using a = await setUp();
    await a.applyUnsaved(() => a.client.kv.put("k", "new"));
    assertEquals((await a.assertWaits(CLUSTER_ROUTES.get(path)!(a.options))).status, 200);
  });
}

for (const route of ["status", "metrics"] as const) {
  systemTest(`/${route} waits for a save that has begun after the node has answered`, async () => {
    await using a = await setUp();
    const { health } = a.monitoring;
    const { status } = health;
    health.status = async () => {
      health.status = status;
      const answer = await health.status();
      await a.applyUnsaved(() => a.client.connect(Counter).do("set", 1));
      return answer;
    };
    assertEquals((await a.assertWaits(a.monitoring[route](fullAccess(a.options), new Headers()))).status, 200);
  });
}
