import { flagsFor, grantFor } from "../../src/client/leases/claim.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes } from "../assert.ts";
import { startWithTokens } from "../server/http/token_cluster.ts";
import { systemTest } from "../permissions.ts";
import { paxos } from "./fake_terminal.ts";

systemTest("lease revoke takes either an ID or a token's name", async () => {
  const errors = { "lease revoke": /ID is missing/, "lease revoke x --granted-by a": /either an ID or --granted-by/ };
  for (const [line, error] of Object.entries(errors)) {
    const { code, noted } = await paxos(line.split(" "));
    assertEquals(code, 2, line);
    assertMatch(noted[0]!, error);
  }
});

systemTest("lease revoke --granted-by ends the leases of that token only, and reports an incomplete run", async () => {
  await using it = await startWithTokens({ a: { write: ["a/"] }, ab: { write: ["ab/"] } });
  const { kv } = await it.servers.client();
  const grants = Array.from({ length: 100 }, (_, index) => ({ op: "grant", lease: `lease${index}` }));
  await it.ask("a", "POST /txn", JSON.stringify(grants));
  await it.ask("a", "PUT /v1/session/create", "{}");
  for (const token of ["a", "ab"]) await it.ask(token, `PUT /values/${token}/k?ttl=1h`, "v");
  await it.ask("ab", "POST /txn", JSON.stringify([{ op: "grant", lease: "forged", note: "token a\n" }]));
  await kv.put("a/operator", "v", { ttlMs: 3_600_000 });

  assertEquals(await it.run("lease revoke --granted-by a"), {
    code: 0,
    printed: [],
    noted: ["revoked 102 leases of token a"],
  });
  const left = await kv.leases();
  assert(left.outcome === "value");
  assertEquals([left.leases.length, (await it.ask("a", "GET /values/a/k")).status], [3, 404]);
  const json = async (options: string) => {
    const { code, printed } = await it.run(`lease revoke --json --granted-by ${options}`);
    return [code, JSON.parse(printed.join())];
  };
  assertEquals(await json("a"), [1, { token: "a", revoked: 0, complete: true }]);
  assertEquals(await json("ab"), [0, { token: "ab", revoked: 2, complete: true }]);
  await Promise.all(["B", "C"].map((name) => it.servers.stop(name)));
  assertEquals(await json("a --timeout 0.1"), [3, { token: "a", revoked: 0, complete: false }]);
});

systemTest("lease revoke --granted-by keeps and reports the lease that states the TTL of a lock", async () => {
  await using it = await startWithTokens({ a: { write: ["a/"] } });
  const claim = { ttlMs: 30_000 };
  const grant = grantFor(claim)!;
  const lock = { op: "set", key: "a/lock", value: "me", flags: flagsFor(claim), lease: grant.lease };
  assertEquals((await it.ask("a", "POST /txn", JSON.stringify([grant, lock]))).status, 200);
  await it.ask("a", "PUT /values/a/k?ttl=1h", "v");
  const { code, printed, noted } = await it.run("lease revoke --granted-by a --json");
  assertEquals([code, JSON.parse(printed[0]!)], [1, { token: "a", revoked: 1, complete: false }]);
  assertStringIncludes(noted.join(), `kept 1 lease of elections, such as ${grant.lease}`);
});
