import { admit } from "../../../src/server/http/admission.ts";
import { relayRoute } from "../../../src/server/http/relay_route.ts";
import { RequestCounts } from "../../../src/server/http/counts.ts";
import { MAX_LONG_POLLS, OTHERS } from "../../../src/server/http/shares.ts";
import { assertEquals } from "../../assert.ts";
import { until } from "../../support/until.ts";
import { fullAccess } from "./access.ts";
import { pollsOf } from "./service.ts";
import { received, requestTo } from "./messages.ts";

const POLL = { operation: "watch", from: 0, timeoutMs: 30_000 };
const GET = { operation: "get", local: false, timeoutMs: 1000 };
const WRITE = { operation: "propose", update: { value: "v", session: [0, "s", 1] }, timeoutMs: 1000 };

/** Node A without peers. It gives the `answer` that is set, or none until the clients leave. */
function setUp() {
  const counts = new RequestCounts();
  const clients = new AbortController();
  const node = {
    ...{ name: "A", execution: { health: { isInTouch: true } }, leaseStatus: () => ({ master: null }) },
    state: { members: { names: ["A"], find() {} }, machine: {}, runner: { program: null } },
    membership: { heartbeats: { of: () => null } },
    answer: null as object | null,
    holds: [] as number[],
  };
  const store = pollsOf(node as never, {
    relay: (_member: object, _request: object, timeoutMs: number, signal: AbortSignal) =>
      new Promise((resolve) => {
        node.holds.push(timeoutMs);
        if (node.answer) resolve(node.answer);
        else signal.addEventListener("abort", () => resolve(null));
      }),
  });
  const post = async (fields: object, { target = "A", bytes = 0, completed = Promise.resolve() } = {}) => {
    const url = new URL(`http://localhost/rpc?node=${target}`);
    const body = JSON.stringify({ ...fields, requestId: "1" });
    const headers = { "content-length": `${bytes || body.length}` };
    const request = requestTo(url, { method: "POST", body, headers, signal: clients.signal });
    const response = await admit(store.shares, request, () => relayRoute(fullAccess(store), request, url, counts));
    completed.then(() => request.end());
    return received(response);
  };
  return { node, store, counts, post, leave: () => clients.abort() };
}

Deno.test("/rpc shares the limit on long polls, and frees a place when its client leaves", async () => {
  const { node, store, post, leave } = setUp();
  for (let count = 1; count < MAX_LONG_POLLS; count++) store.polls.admit(OTHERS, () => {}, () => {});
  const last = post({ ...POLL, timeoutMs: 7000 });
  await until("the poll has the last place", () => node.holds.length === 1);
  assertEquals([(await (await post(POLL)).json()).response.cause, node.holds], ["busy", [7000]]);
  leave();
  await last;
  assertEquals(typeof store.polls.admit(OTHERS, () => {}, () => {}), "function");
});

Deno.test("/rpc frees the memory of a waiting poll's body, and large answers to reads take turns", async () => {
  const { node, store, post, leave } = setUp();
  const polls = Array.from({ length: 10 }, () => post(POLL, { bytes: 1e6 }));
  await until("all polls are admitted", () => node.holds.length === polls.length);
  const { promise: completed, resolve } = Promise.withResolvers<void>();
  node.answer = { result: "value", value: "x".repeat(store.shares.download_bytes.limit) };
  await post(GET, { completed });
  const read = post(GET).then(() => "read");
  const write = post(WRITE).then(() => "write");
  assertEquals(await Promise.race([read, write]), "write");
  resolve();
  await read;
  leave();
  await Promise.all(polls);
});

Deno.test("/rpc measures the latency of reads and writes, but not of polls and redirects", async () => {
  const { node, counts, post } = setUp();
  const measured: string[] = [];
  for (const [kind, histogram] of Object.entries(counts.durations)) histogram.add = () => void measured.push(kind);
  for (const [result, request] of Object.entries({ value: GET, updates: POLL, redirected: WRITE, proposed: WRITE })) {
    node.answer = { result };
    await post(request);
  }
  assertEquals(measured, ["read", "write"]);
});

Deno.test("/rpc treats a former member as silent, and redirects clients while its node is cut off", async () => {
  const { node, post } = setUp();
  for (const isInTouch of [true, false]) {
    node.execution.health.isInTouch = isInTouch;
    const reply = await post({ ...POLL, timeoutMs: 1 }, { target: "Z" });
    assertEquals([(await reply.json()).response, node.holds], [null, []]);
    assertEquals(reply.headers.get("connection"), isInTouch ? null : "close");
  }
  node.state.members.find = () => ({ name: "B" });
  node.answer = { result: "value" };
  assertEquals((await (await post(GET, { target: "B" })).json()).response, null);
});

Deno.test("/rpc awaits the outcome of its own node's write after the client has left", async () => {
  const { store, post, leave } = setUp();
  store.client.relay = (_member, _request, _timeoutMs, signal) => {
    leave();
    return Promise.resolve(signal.aborted ? null : { result: "proposed", outcome: "chosen" } as never);
  };
  assertEquals((await (await post(WRITE)).json()).response?.outcome, "chosen");
});
