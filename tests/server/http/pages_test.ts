// A store that is too large for one answer, through the library, the command line and both HTTP APIs.
import type { KvStep } from "../../../src/client/client.ts";
import { readSnapshot } from "../../../src/server/consul/snapshots.ts";
import { streamList } from "../../../src/server/consul/streams.ts";
import { createShares } from "../../../src/server/http/shares.ts";
import { jsonElements, SLICE_ITEMS, TURN_MS } from "../../../src/server/http/slices.ts";
import { RESTORES_KEY } from "../../../src/store/limits.ts";
import { Store } from "../../../src/store/store.ts";
import { LiveCluster } from "../../../src/learn/lab/model/live.ts";
import { assert, assertEquals, assertMatch, assertRejects } from "../../assert.ts";
import { FakeTerminal, paxos } from "../../cli/fake_terminal.ts";
import { ask } from "../consul/programs.ts";
import { longTest, systemTest } from "../../permissions.ts";
import { HttpCluster } from "./service.ts";
import { fullAccess } from "./access.ts";
import { received } from "./messages.ts";

async function start() {
  const http = await HttpCluster.start();
  const { servers } = http;
  const config = `${servers.directory}/paxos.json`;
  Deno.writeTextFileSync(config, JSON.stringify({ cluster: servers.cluster, nodes: servers.nodes }));
  const { kv } = await servers.client();
  const write = async (steps: KvStep[]) => {
    for (let at = 0; at < steps.length; at += 1000) {
      assertEquals((await kv.txn(steps.slice(at, at + 1000), { timeoutMs: 30_000 })).outcome, "chosen");
    }
  };
  const run = (line: string, terminal = new FakeTerminal(new Uint8Array(), { PAXOS_CONFIG: config })) =>
    paxos(line.split(" "), terminal);
  return { http, kv, write, run };
}

async function followLinks(url: string): Promise<unknown[][]> {
  const response = await fetch(url);
  const next = /^<(.*)>; rel="next"$/.exec(response.headers.get("link") ?? "")?.[1];
  return [await response.json(), ...next ? await followLinks(new URL(next, url).href) : []];
}

async function firstEvent(http: HttpCluster): Promise<string> {
  let text = "";
  for await (const chunk of (await fetch(http.url("/events"))).body!.pipeThrough(new TextDecoderStream())) {
    if ((text += chunk).includes("\n")) break;
  }
  return text.slice("data: ".length, text.indexOf("\n"));
}

systemTest("lists take a limit and a cursor, whatever the keys are", async () => {
  const { http, write, run } = await start();
  await using _ = http;
  const keys = ['"q', "a&b +", "z", "\ud800"];
  await write(["", ...keys].map((key) => ({ op: "set", key, value: "v" })));
  for (const lease of "bca") await write([{ op: "grant", lease }]);
  assertEquals(await followLinks(http.url("/values?prefix=&keys&limit=1")), ["", ...keys].map((key) => [key]));
  const leases = async (query: string) =>
    (await followLinks(http.url(`/leases${query}`))).map((page) => page.map((item) => Object(item).lease).join(""));
  assertEquals([await leases(""), await leases("?limit=2")], [["bca"], ["ab", "c"]]);
  for (
    const query of [
      "values?prefix=&limit=0",
      "values?prefix=&limit=x",
      'values?prefix=&cursor="',
      "leases?cursor=%20",
      "values?prefix=a/&cursor=b",
      "jobs?prefix=b/&cursor=a",
    ]
  ) {
    assertEquals((await http.ask("GET", `/${query}`))[0], 400, query);
  }
  const first = await run("kv list --keys --limit 2");
  assertEquals([first.printed, first.noted], [keys.slice(0, 2), [
    "there are more keys: continue with --after='a&b +'",
  ]]);
  const { entries, more } = JSON.parse((await run("kv list --after b --limit 2 --json")).printed[0]!);
  assertEquals([entries.length, more], [2, false]);
  assertEquals(JSON.parse(await firstEvent(http)).state.length, 5);
  assertEquals([(await run("kv del --all")).code, (await run("kv list")).code], [0, 1]);
});

longTest("a store above 2 MB is listed in pages or refused, and can be emptied", async () => {
  const { http, kv, write, run } = await start();
  await using _ = http;
  const [a, b] = http.urls;
  const keys = Array.from({ length: 2400 }, (_, index) => `t/${index % 3}/${index}`.padEnd(1000, "k")).sort();
  await write(keys.map((key) => ({ op: "set", key, value: "v" })));
  const assertAll = (found: string[]) => assert(found.join() === keys.join(), `${found.length} keys`);

  const whole = await kv.list("t/");
  assert(whole.outcome === "value");
  assertAll(whole.entries.map(({ key }) => key));
  assertAll(JSON.parse((await run("kv list --json")).printed.join("")).entries.map(({ key }: never) => key));
  for (const path of ["/values", "/values?prefix=t/"]) assertEquals((await http.ask("GET", path))[0], 413);
  const event = await firstEvent(http);
  assertMatch(event, /"state":null,"keys":2400,"bytes":\d+/);
  const lab = new LiveCluster();
  lab.take(event);
  assertEquals(lab.moment().nodes.get("A")!.drink!.value, "2,400 keys");

  assertEquals((await ask(a, "GET", "kv/t/?keys&separator=/")).json, ["t/0/", "t/1/", "t/2/"]);
  const read = (Verb: string, ...keys: string[]) => ask(a, "PUT", "txn", keys.map((Key) => ({ KV: { Verb, Key } })));
  assertEquals((await read("get", keys[0]!, keys.at(-1)!)).json.Results.length, 2);
  assertEquals((await read("get-tree", "t/")).status, 413);
  const before = await ask(a, "GET", "kv/t/?recurse");
  assertAll(before.json.map(({ Key }: never) => Key));
  const blocked = ask(b, "GET", `kv/t/?keys&index=${before.index}`);
  await write([{ op: "set", key: "elsewhere", value: "" }]);
  await write([{ op: "set", key: "t/new", value: "" }]);
  const after = await blocked;
  assertEquals([after.json.at(-1), after.index > before.index], ["t/new", true]);

  assertMatch((await http.ask("DELETE", "/values?prefix=t/")).join(), /^413,.*atomic=false/);
  assertMatch((await http.ask("DELETE", "/v1/kv/t/?recurse")).join(), /^413,.*--batches/);
  assertEquals(Object(await kv.delete("t/", { prefix: true })).cause, "too_large");
  const refused = await run("kv del t/ --prefix");
  assertMatch(`${refused.code} ${refused.printed}`, /^1 .*add --batches/);
  assertEquals((await run("kv del t/ --prefix --batches")).noted, ["deleted 2401 keys"]);
  assertEquals((await run("kv list --keys")).printed, ["elsewhere"]);

  const ids = Array.from({ length: 4500 }, (_, index) => `${9999 - index}`);
  await write(ids.map((lease) => ({ op: "grant", lease, name: "n".repeat(200), note: "n".repeat(200) })));
  assertEquals((await ask(a, "GET", "session/list")).json.map(({ ID }: never) => ID), ids.toSorted());
  const found = await kv.leases();
  assert(found.outcome === "value" && found.leases.length === ids.length);
  assertEquals(found.leases[0]!.id, "9000", "the oldest come first");
});

systemTest("a list of several pages is a snapshot under steady writes, on every interface", async () => {
  const { http, kv, write, run } = await start();
  await using _ = http;
  for (const name of "bcdefg") await write([{ op: "set", key: `s/${name}`, value: "v".repeat(400_000) }]);
  // Each transaction moves a key from one end of the list to the other.
  const move = (turn: number) =>
    write([{ op: "delete", key: `s/${"az"[turn % 2]}`, prefix: true }, {
      op: "set",
      key: `s/${"za"[turn % 2]}${turn}`,
      value: "",
    }]);
  await move(0);
  let isWriting = true;
  const writing = (async () => {
    for (let turn = 1; isWriting; turn++) await move(turn);
  })();
  try {
    for (let round = 0; round < 5; round++) {
      assertEquals(Object(await kv.list("s/")).entries.length, 7);
      assertEquals(JSON.parse((await run("kv list s/ --json")).printed.join("")).entries.length, 7);
      const { json } = await ask(http.urls[0], "GET", "kv/s/?recurse");
      assertEquals([json.length, atob(json[3].Value).length], [7, 400_000]);
    }
  } finally {
    isWriting = false;
    await writing;
  }
});

systemTest("a long list comes from the node's own store only if that is recent, intact and open", async () => {
  const { http, kv, write } = await start();
  await using _ = http;
  await write([{ op: "set", key: "s/a", value: "cluster" }]);
  const store = new Store();
  store.write("s/a", "own", 1);
  store.write(RESTORES_KEY, "[]", 1);
  const read = async (instanceNumber: number, stateChecksums: object = {}, out: object = {}) => {
    const node = { instanceNumber, out, state: { clusterId: "id", store }, replication: { stateChecksums } };
    const found = await readSnapshot({ client: { kv }, node } as never, { key: "", keysOnly: false, local: false });
    assert(found.outcome === "value");
    store.write("s/a", "later", 2);
    return found.items.slice(0, 9).map(({ bytes }) => new TextDecoder().decode(bytes));
  };
  assertEquals(await read(1000), ["own"]);
  assertEquals(await read(0), ["cluster"]);
  assertEquals(await read(1000, { outvotedAt: 5 }), ["cluster"]);
  assertEquals(await read(1000, {}, { hasVoted: true }), ["cluster"]);
  store.write(RESTORES_KEY, '[["s/","restore"]]', 3);
  assertEquals(await read(1000), ["cluster"]);
});

Deno.test("a streamed list is aborted if a page fails, and frees its slot for the next list", async () => {
  const shares = createShares("A", { add() {} });
  const options = { shares, quorum: { isCutOff: false }, stopping: new AbortController().signal } as never;
  async function* pages() {
    yield { outcome: "value", revision: 1, node: "A" } as const;
    yield { outcome: "unknown", reason: "no answer" } as const;
  }
  const open = () =>
    streamList(fullAccess(options), { pages: pages(), itemsOf: () => [1], indexOf: () => 1 }).then(received);
  const [first, ...others] = await Promise.all(Array.from({ length: shares.lists.limit }, open));
  await assertRejects(open, Error, "which is the limit");
  await assertRejects(() => first!.text(), Error, "incomplete");
  for (const { body } of [...others, await open()]) await body!.cancel();
});

Deno.test("a long list lets other work run between its slices, and empty slices leave no comma", async () => {
  const items = [...Array(3 * SLICE_ITEMS).keys()];
  const show = (slice: number[]) => slice.filter((item) => Math.floor(item / SLICE_ITEMS) !== 1);
  const events: string[] = [];
  const elements = await jsonElements(items, (slice) => {
    if (events.push("slice") < 5) setTimeout(() => events.push("other"));
    for (const untilMs = performance.now() + TURN_MS; performance.now() <= untilMs;);
    return show(slice);
  });
  assertEquals([`[${elements}]`, events.join(" ")], [JSON.stringify(show(items)), "slice other slice other slice"]);
});

systemTest("a list of several slices shows one state while its first and last keys change", async () => {
  const { http, write } = await start();
  await using _ = http;
  const keys = Array.from({ length: 3 * SLICE_ITEMS }, (_, n) => `k/${1000 + n}`);
  const set = (keys: string[], value: string) => write(keys.map((key) => ({ op: "set", key, value })));
  await set(keys, "é");
  for (const path of ["/v1/kv/k/?keys", "/values?prefix=k/&keys"]) {
    assertEquals((await http.ask("GET", path))[2].trim(), JSON.stringify(keys));
  }
  for (const [path, field] of [["/v1/kv/k/?recurse", "Value"], ["/values?prefix=k/", "value"]] as const) {
    let isListed = false;
    const listing = http.ask("GET", path).finally(() => isListed = true);
    while (!isListed) await set([keys[0]!, keys.at(-1)!], crypto.randomUUID());
    const list = JSON.parse((await listing)[2]);
    assertEquals([list.length, list[0][field]], [keys.length, list.at(-1)[field]]);
  }
});
