// What Consul's clients get with a token for some of the keys, or with none.
import { seekIn, takeRows } from "../../../src/store/rows/listing.ts";
import type { Row } from "../../../src/store/steps.ts";
import { assertEquals, assertMatch } from "../../assert.ts";
import { startWithTokens } from "../http/token_cluster.ts";
import { systemTest } from "../../permissions.ts";
import { until } from "../../support/until.ts";

const KEYS = ["app/a/1", "app/a/2", "app/b/x/1", "app/c/1", "apple", "other/1"];
const TOKENS = {
  root: { write: [""] },
  one: { read: ["app/"] },
  two: { read: ["app/a/"], write: ["app/b/", "app/a/2"] },
};

systemTest("Consul's listings are filtered by the token's rights, and its status needs no token", async () => {
  await using it = await startWithTokens(TOKENS, { size: 2 });
  for (const key of KEYS) await it.ask("root", `PUT /v1/kv/${key}`, "v");
  const list = async (token: string, path: string) => {
    const { status, text } = await it.ask(token, `GET /v1/kv/${path}`);
    return status === 200 ? JSON.parse(text).map((item: { Key?: string }) => item.Key ?? item).join(" ") : status;
  };
  const expected = {
    "one app?recurse": "app/a/1 app/a/2 app/b/x/1 app/c/1",
    "one /app?recurse": "app/a/1 app/a/2 app/b/x/1 app/c/1",
    "one ?keys&separator=/": "app/",
    "one app/?keys&separator=/": "app/a/ app/b/ app/c/",
    "two ?recurse": "app/a/1 app/a/2 app/b/x/1",
    "two app?keys&separator=/": "app/",
    "two app/?keys&separator=/": "app/a/ app/b/",
    "two app/c?recurse": 403,
    "two app": 403,
  };
  const answers = await Promise.all(Object.keys(expected).map((name) => list(...name.split(" ") as [string, string])));
  assertEquals(answers, Object.values(expected));
  for (const request of ["DELETE /v1/kv/app?recurse", "GET /values?prefix=app"]) {
    assertEquals((await it.ask("two", request)).status, 403, request);
  }

  const get = (path: string) => fetch(it.http.url(`/v1/kv/${path}`), { headers: { "x-consul-token": "two" } });
  const first = await get("?keys");
  assertEquals([first.headers.get("x-consul-results-filtered-by-acls"), (await first.json()).length], ["true", 3]);
  const lookups = it.tokens.lookups;
  // Watches that wake together share a read, which these two must not.
  const index = `index=${first.headers.get("x-consul-index")}`;
  const watches = Promise.all(["app", "app/"].map((key) => list("two", `${key}?keys&separator=/&${index}`)));
  const watch = list("two", `?keys&${index}`);
  await until("the watches are open", () => it.tokens.lookups === lookups + 2 * 3);
  for (const key of ["app/c/2", "app/a/3"]) await it.ask("root", `PUT /v1/kv/${key}`, "v");
  assertEquals([await watch, ...await watches], ["app/a/1 app/a/2 app/a/3 app/b/x/1", "app/", "app/a/ app/b/"]);

  // These are too large for one read.
  for (const key of ["a/1", "b/x/1", "b/x/2", "c/1"]) {
    await it.ask("root", `PUT /v1/kv/app/${key}`, "x".repeat(700_000));
  }
  assertEquals(await list("two", "?recurse"), "app/a/1 app/a/2 app/a/3 app/b/x/1 app/b/x/2");

  const root = await it.library("root");
  const key = (at: number) => `app/b/${`${at}`.padEnd(900, "x")}`;
  await Promise.all(
    Array.from(
      { length: 25 },
      (_, batch) =>
        root.kv.txn(Array.from({ length: 100 }, (_, at) => ({ op: "set", key: key(100 * batch + at), value: "" }))),
    ),
  );
  assertEquals((await it.ask("root", "GET /v1/kv/app/b/?keys")).text.length > 2_000_000, true);
  assertEquals(await list("two", "app/?keys&separator=/"), "app/a/ app/b/", "a folder spans several pages");

  for (const path of ["leader", "peers"]) {
    assertMatch((await it.ask("two", `GET /v1/status/${path}`)).text, /127\.0\.0\.1/);
    assertMatch((await it.http.ask("GET", `/v1/status/${path}`)).join(), /^403,,Permission denied: send the token/);
  }
  assertMatch((await it.http.ask("GET", "/v1/agent/members")).join(), /^403,,Permission denied: send the token/);
  assertMatch((await it.ask("gone", "GET /values/a")).text, /^Permission denied: the token is unknown/);
});

Deno.test("a Consul listing with a separator skips the remaining keys of each folder", () => {
  const rows = KEYS.map((key): Row => [key, "", 1]);
  const selection = { key: "", prefix: true, separator: "/", within: [["app/", true]] as const };
  assertEquals(takeRows(seekIn(rows), selection, Infinity).items.map(([key]) => key), [
    "app/a/1",
    "app/b/x/1",
    "app/c/1",
  ]);
});
