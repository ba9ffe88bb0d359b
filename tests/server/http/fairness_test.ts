import { MAX_LIST_BYTES } from "../../../src/store/rows/listing.ts";
import { assert, assertEquals } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { startWithTokens } from "./token_cluster.ts";

longTest("a token lists its leases and sessions while another token's are too many for one read", async () => {
  await using it = await startWithTokens();
  // JSON takes six bytes for each of these characters.
  const text = "\x01".repeat(190);
  const grant = (token: string, ids: string[]) =>
    it.ask(token, "POST /txn", JSON.stringify(ids.map((lease) => ({ op: "grant", lease, name: text, note: text }))));
  // They lie after and before those of token a.
  const own = ["z", "0"];
  await grant("b", own);
  for (const batch of "lmn") await grant("a", Array.from({ length: 330 }, (_, index) => batch + index));
  assert(it.states()[0]!.store!.leases.bytes > MAX_LIST_BYTES);

  const idsAt = async (path: string) => {
    const { status, text } = await it.ask("b", `GET ${path}`);
    assertEquals(status, 200, `${path}: ${text}`);
    return JSON.parse(text).map((one: Record<string, string>) => one.ID ?? one.lease).sort();
  };
  for (const path of ["/leases", "/leases?details", "/v1/session/list", "/v1/session/list?stale"]) {
    assertEquals(await idsAt(path), own.toSorted(), path);
  }
  assertEquals(await idsAt("/leases?limit=1"), ["0"]);
  const { kv } = await it.library("b");
  for (const atomic of [false, true]) {
    const found = await kv.leases({ atomic, timeoutMs: 60_000 });
    assertEquals(found.outcome === "value" ? found.leases.map(({ id }) => id).sort() : found, own.toSorted());
  }
  assertEquals((await it.ask("a", "GET /leases")).status, 413);

  await Promise.all(["B", "C"].map((name) => it.servers.stop(name)));
  assertEquals(await idsAt("/v1/session/list?stale"), own.toSorted(), "without a quorum");
});
