// `kv.watch` against real servers in virtual time.
import { type KvEntry, type KvUpdate, type PaxosClient, WatchGapError } from "../../../src/client/client.ts";
import { entryOf } from "../../../src/client/kv/encoding.ts";
import { Mirror } from "../../../src/client/kv/mirror.ts";
import { Random } from "../../../src/machine/define/random.ts";
import type { ChangesRequest, ClientRequest } from "../../../src/protocol/requests.ts";
import { platform } from "../../../src/system/platform/platform.ts";
import { compareKeys } from "../../../src/common/key_order.ts";
import { instanceOf, revisionAt, type Row } from "../../../src/store/steps.ts";
import { assert, assertEquals, assertMatch, assertRejects } from "../../assert.ts";
import { Site } from "../../operator/site.ts";
import { RESPONSES } from "../../protocol/samples.ts";
import { VirtualNetwork } from "../virtual.ts";

const prefix = true;

function siteTest(name: string, scenario: (site: Site, client: PaxosClient) => Promise<void>): void {
  Deno.test(name, async () => {
    using site = new Site({ seed: 1 });
    await site.run(async () => {
      await site.bootstrap();
      using client = await site.client();
      await scenario(site, client);
    });
  });
}

async function put({ kv }: PaxosClient, key: string, value: string): Promise<number> {
  const written = await kv.put(key, value);
  assert(written.outcome === "chosen", JSON.stringify(written));
  return written.revision;
}

function summary({ value }: IteratorResult<KvUpdate, void>): string {
  return [...value!.written.map(({ key, text }) => `${key}=${text}`), ...value!.deleted.map((key) => `-${key}`)].join();
}

siteTest("a watch resumes from its last revision on restarted nodes, with every transaction", async (site, client) => {
  await put(client, "p/a", "0");
  const { value: first } = await client.kv.watch("p/", { prefix, from: 0 }).next();
  assertEquals(first!.written.map(({ key }) => key), ["p/a"]);
  await Promise.all(["1", "2"].map((value) => put(client, "p/a", value)));
  await client.kv.txn([{ op: "set", key: "p/c", value: "3" }, { op: "delete", key: "p/a" }]);
  await site.sleep(1000);
  await site.stopAll();
  for (const name of ["B", "C"]) await site.start(name);
  const updates = client.kv.watch("p/", { prefix, from: first!.revision });
  const seen = [await updates.next(), await updates.next(), await updates.next()];
  assertEquals(seen.map(summary), ["p/a=1", "p/a=2", "p/c=3,-p/a"]);
});

siteTest("a re-created cluster ends a watch from a revision, and makes the others list again", async (site, client) => {
  const from = await put(client, "p/a", "0") + revisionAt(0);
  for (const value of "123456") await put(client, "q", value);
  const states = client.kv.watch("p/", { prefix });
  await states.next();
  const ended = assertRejects(() => client.kv.watch("p/", { prefix, from }).next(), WatchGapError);
  await site.sleep(1000);
  await site.stopAll();
  await site.bootstrap();
  const next = await states.next();
  assertEquals([summary(next), next.value!.gap], ["-p/a", true]);
  assertMatch((await ended).message, /recovered or re-created/);
  const future = await assertRejects(() => client.kv.watch("k", { from: 2 ** 50 }).next(), WatchGapError);
  assertMatch(future.message, /has only reached revision/);
});

siteTest("a watch without a revision yields each state, and skips ahead if its consumer lags", async (site, client) => {
  const states = client.kv.watch("k");
  await states.next();
  for (const value of "12345") await put(client, "k", value);
  const seen = [await states.next(), await states.next()];
  await site.sleep(2000);
  await put(client, "k", "6");
  seen.push(await states.next());
  assertEquals(seen.map(({ value }) => [value!.entries[0]!.text, value!.gap]), [
    ["1", undefined],
    ["2", undefined],
    ["6", true],
  ]);
});

/** A node that answers `list` with these pages, one after the other and each in the next instance. */
function scripted(pages: Row[][], other: (request: ClientRequest) => object | null): VirtualNetwork {
  let lists = 0;
  return new VirtualNetwork({
    A(request) {
      if (request.operation === "status") return RESPONSES.status;
      if (request.operation !== "list") return other(request) as null;
      if (request.limit === undefined && pages.length > 1) return { result: "refused", cause: "too_large", reason: "" };
      const rows = pages[lists++]!;
      const more = lists < pages.length;
      return { result: "listed", rows, revision: 1, nodeInstanceNumber: 1 + lists, read: "linearizable", more };
    },
  });
}

Deno.test("a watch lists once, and shows no half of a transaction that falls between two pages", async () => {
  const changes: Row[][] = [[["a", "new", 2], ["z", "new", 2]], [["m", "later", 3]]];
  using network = scripted([[["a", "old", 1]], [["z", "new", 2]]], (request) => {
    const { after } = request as ChangesRequest;
    const at = [revisionAt(2) - 1, revisionAt(3) - 1].indexOf(after);
    return { result: "changes", changes: changes[at], through: revisionAt(3 + at) - 1 };
  });
  using client = await network.client();
  const states = client.kv.watch("", { prefix });
  assertEquals(summary(await network.run(states.next())), "a=new,z=new");
  const next = await network.run(states.next());
  assertEquals([summary(next), next.value!.entries.map(({ key }) => key)], ["m=later", ["a", "m", "z"]]);
});

Deno.test("a watch's mirror gives snapshots that later changes do not affect, in whatever order they are read", () => {
  const random = new Random(1);
  const mirror = new Mirror([]);
  const model = new Map<string, KvEntry>();
  const views: [() => readonly KvEntry[], KvEntry[]][] = [];
  for (let instance = 0; instance < 300; instance++) {
    const key = random.pick(["", "a", "ab", "b", "\uffff", "\u{1f600}", "\ud800"]);
    const entry = random.chance(0.6) ? entryOf([key, "", instance]) : null;
    mirror.apply(entry ? { written: [entry], deleted: [] } : { written: [], deleted: [key] });
    if (entry) model.set(key, entry);
    else model.delete(key);
    views.push([mirror.view(), [...model.values()].sort((a, b) => compareKeys(a.key, b.key))]);
    const [view, expected] = random.pick(views.slice(-10));
    assertEquals(view(), expected);
  }
});

Deno.test("a slow loop skips to the latest state although each answer holds one change", async () => {
  let next = 1;
  using network = new VirtualNetwork({
    A(request) {
      if (request.operation === "status") return RESPONSES.status;
      if (request.operation !== "changes") {
        return { result: "listed", rows: [], revision: 1, nodeInstanceNumber: next, read: "linearizable" };
      }
      const at = instanceOf(request.after + 1);
      return { result: "changes", changes: [["k", `${at}`, at]], through: revisionAt(at + 1) - 1, more: at < 8 };
    },
  });
  using client = await network.client();
  const states = client.kv.watch("k");
  await network.run(states.next());
  next = 9;
  let seen = "";
  while (!seen.endsWith("8")) {
    seen += (await network.run(states.next())).value!.entries[0]!.text;
    await network.run(new Promise<void>((resolve) => platform.startTimer(400, resolve)));
  }
  assertEquals(seen, "1238");
});

Deno.test("a watch fetches changes between the pages of its initial list, before the history drops them", async () => {
  const pages: Row[][] = ["a", "b", "c", "d"].map((key) => [[key, "old", 1]]);
  using network: VirtualNetwork = scripted(pages, (request) => {
    const instance = 1 + network.asked.filter(({ request }) => request.operation === "list" && request.limit).length;
    const oldest = revisionAt(instance - 1) - 1;
    if ((request as ChangesRequest).after < oldest) return { result: "gap", oldest };
    const changes = [["a", `${instance}`, instance - 1]];
    return { result: "changes", changes, through: revisionAt(instance) - 1 };
  });
  using client = await network.client();
  assertEquals(summary(await network.run(client.kv.watch("", { prefix }).next())), "a=5,b=old,c=old,d=old");
});
