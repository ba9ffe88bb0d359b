// The checks that matter only when a node lags, a token changes or requests overlap. A fake store fixes the order.
import { CONSUL_API } from "../../../src/server/consul/api.ts";
import { Access } from "../../../src/server/http/access/access.ts";
import type { AuditRecord } from "../../../src/server/http/access/audit.ts";
import { Gate } from "../../../src/server/http/access/gate.ts";
import { relay } from "../../../src/server/http/access/protocol.ts";
import { withoutValues } from "../../../src/server/http/event_feed.ts";
import { Health } from "../../../src/server/http/health.ts";
import { leaseRoute } from "../../../src/server/http/store_routes.ts";
import { diagnostic } from "../../../src/protocol/diagnostic.ts";
import { assert, assertEquals, assertMatch, assertRejects, assertThrows } from "../../assert.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";
import { TestTokens } from "./access.ts";
import { pollsOf } from "./service.ts";
import { received, requestTo } from "./messages.ts";

const TOKENS = { a: { write: ["a/"] }, b: { write: ["b/"] }, twin: { write: ["b/"] } };
const LEASES = [
  { id: "of-a", note: "token a\n", keys: ["a/k", "b/attached"] },
  { id: "of-b", note: "token b\n", keys: ["b/k"] },
];

/** The node finds no lease by its ID, as if it had not learned of the grants. */
function lagging({ isTooLarge = false } = {}) {
  const contents = { keysByLease: new Map(LEASES.map(({ id, keys }) => [id, new Set(keys)])) };
  const store = { lease: () => undefined, leases: { withPrefix: () => LEASES }, contents };
  const health = { isInTouch: false, status: () => ({ peers: [], uptimeMs: 0 }) };
  const node = { execution: { health }, replication: { stateChecksums: {} }, state: { store, members: {} } };
  const kv = {
    leases: ({ lease = "" }) =>
      Promise.resolve(
        isTooLarge
          ? { outcome: "refused", cause: "too_large" }
          : { outcome: "value", leases: LEASES.filter(({ id }) => id.startsWith(lease)) },
      ),
    async *leasePages() {
      yield { outcome: "value", leases: LEASES };
    },
  };
  const tokens = new TestTokens(TOKENS);
  const log = [] as AuditRecord[];
  const gate = new Gate(pollsOf(node as never, { kv }), {
    isLocal: true,
    isEncrypted: false,
    tokens,
    audit: (record) => log.push(record),
  });
  const as = (secret: string) => new Access(gate, { secret, from: null, path: "", mayBeStale: false });
  const get = async (secret: string, path: string) => {
    const url = new URL(path, "http://localhost");
    const route = path.startsWith("/v1/") ? CONSUL_API.route : leaseRoute;
    return received(await route(as(secret), requestTo(url), url));
  };
  return { tokens, as, get, log };
}

const chosen = () => Promise.resolve({ outcome: "chosen" as const });

Deno.test("a node that lags asks the cluster who owns a lease", async () => {
  const { as } = lagging();
  const renew = (token: string) => as(token).write([{ op: "renew", lease: "of-b" }], chosen);
  assertEquals(await renew("b"), { outcome: "chosen" });
  for (const token of ["a", "twin"]) await assertRejects(() => renew(token), Error, "may not renew");
});

Deno.test("a transaction step on a missing lease cannot affect one granted meanwhile with that ID", async () => {
  const { reason } = await lagging().as("a").write([{ op: "revoke", lease: "soon" }], (_, [step]) => {
    assert(step?.op === "revoke" && step.lease !== "soon");
    return Promise.resolve({ outcome: "not_chosen", reason: `lease ${step.lease} has ended` });
  });
  assertEquals(reason, "lease soon has ended");
});

Deno.test("a request is either refused or written when its token is removed, never both", async () => {
  const { as, tokens } = lagging();
  const writing = as("a");
  const waiting = as("a");
  const ended = [] as string[];
  writing.onRevoked(() => ended.push("writing"));
  waiting.onRevoked(() => ended.push("waiting"));
  await writing.write([{ op: "delete", key: "a/k" }], () => (tokens.replace({}), chosen()));
  assertEquals(ended, ["waiting"]);
  tokens.replace(TOKENS);
  assertThrows(() => waiting.expectWrite({ key: "a/k" }), Error, "the token is unknown");
});

Deno.test("shared, local and streamed lists of leases show each token only its own", async () => {
  for (
    const [path, isTooLarge] of [["/leases?details", false], ["/v1/session/list", false], [
      "/v1/session/list?stale",
      false,
    ], ["/v1/session/list", true]] as const
  ) {
    const { get } = lagging({ isTooLarge });
    const callers = [..."ab".repeat(6)];
    const seen = await Promise.all(
      callers.map(async (token) => (await (await get(token, path)).text()).match(/of-.|attached/g)),
    );
    assertEquals(seen, callers.map((token) => [`of-${token}`]), path);
  }
});

Deno.test("a streamed list breaks off when its token is removed", async () => {
  const { get, tokens } = lagging({ isTooLarge: true });
  const response = await get("a", "/v1/session/list");
  tokens.replace({});
  await assertRejects(() => response.text(), Error, "incomplete");
});

Deno.test("retransmitted updates share a session and an ID in the log, which no other token can use", async () => {
  const { as, log } = lagging();
  const sessions: string[] = [];
  for (const token of ["b", "b", "twin"]) {
    const update = { key: "b/k", value: "", session: [1, "same", 1] } as const;
    await relay(as(token), { operation: "propose", update, requestId: "r", timeoutMs: 1 }, (_, request) => {
      if (request.operation === "propose") sessions.push(request.update.session[1]);
      return Promise.resolve({ result: "redirected" } as never);
    });
  }
  assertEquals(sessions.map((id) => id === sessions[0]), [true, true, false]);
  assertEquals(log.map(({ outcome, update }) => [outcome, update]), sessions.map((id) => ["redirected", `${id}/1`]));
});

Deno.test("the errors of a migration reach neither health checks nor redacted events", async () => {
  const failure = 'migration 2 has failed: "swordfish" is not valid JSON';
  const troubles = [diagnostic("switch_failed", "A", failure)];
  const health = new Health(
    { status: () => Promise.resolve({ troubles, members: ["A"], voters: ["A"] }) } as never,
    "A",
  );
  for (const response of [await health.healthz(), await health.readyz(false)]) {
    assertMatch(
      await received(response).text(),
      /^a migration of the state machine cannot go on: see paxos status, with the right to read every key\n$/,
    );
  }
  assert(!JSON.stringify(withoutValues("trouble", { text: failure })).includes("swordfish"));
});

Deno.test("a queued write is not sent if its token was removed or its client has disconnected", async () => {
  for (const loss of ["token", "client", "nothing"]) {
    const tokens = new TestTokens({ a: { write: [""] } });
    const store = pollsOf(new VirtualCluster().node("A"));
    const gate = new Gate(store, { isLocal: true, isEncrypted: false, tokens });
    const held = Array.from({ length: store.shares.writes.limit }, () => store.shares.writes.take("a")!);
    const client = new AbortController();
    const requester = { user: "a", signal: client.signal };
    const access = new Access(gate, { secret: "a", from: null, path: "", mayBeStale: false, requester });
    const send = () => Promise.resolve({ outcome: "chosen" } as const);
    const writing = access.write([{ op: "delete", key: "k" }], send, true).catch(({ status }) => ({ outcome: status }));
    if (loss === "token") tokens.replace({});
    if (loss === "client") client.abort();
    held[0]!();
    assertEquals((await writing).outcome, { token: 401, client: 503, nothing: "chosen" }[loss]);
    assertEquals(store.shares.writes.used, held.length - 1);
  }
});
