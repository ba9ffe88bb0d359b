// A user's bundle contains the library of its release, which must keep working on later nodes.
import { execFileSync } from "node:child_process";
import { toFileUrl } from "@std/path";
import * as today from "../../src/machine/machine.ts";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assert, assertEquals, assertNotEquals } from "../assert.ts";
import { longTest, RELEASE_HISTORY } from "../permissions.ts";
import { checkOut } from "../support/releases.ts";
import { ClusterPost } from "./actions/cluster_post.ts";
import { DeployCluster } from "./deploys/deploy_cluster.ts";
import { MODES } from "./machine_cluster.ts";

type Library = typeof today;

async function bundledLibrary(release: string): Promise<Library> {
  using directory = temporaryDirectory("paxos-test-");
  await checkOut(release, directory.path);
  const args = ["bundle", "--quiet", "--import-map=src/npm_import_map.json", "-o", "out.mjs", "src/machine/machine.ts"];
  execFileSync(Deno.execPath(), args, { cwd: directory.path });
  return await import(toFileUrl(`${directory.path}/out.mjs`).href);
}

/** Version 2 keeps its prices in cents instead of euros. */
function shops({ action, collection, defineMachine, each, Refusal }: Library) {
  const Euros = defineMachine({
    name: "shop",
    migrations: {},
    idempotencyTtlMs: 3_600_000,
    collections: {
      prices: collection<string, number>().index("byPrice", (price) => [price]),
      log: collection<number, unknown>(),
    },
    actions: { mail: action<string>() },
    commands: {
      sell({ prices }, { item, price }, { now }, timers) {
        if (prices.get(item) !== undefined) throw new Refusal({ item }, "it is on sale");
        prices.set(item, price);
        timers.schedule(now + 60_000, "charge", price);
        return timers.cancel(timers.schedule(now, "mail", "cancelled")) && !!timers.schedule(now, "mail", item);
      },
      charge: ({ log }, price: number) => log.set(log.count(), price),
      record: ({ log }, text: string) => log.set(log.count(), text),
    },
    queries: {
      cheapest: ({ prices }) => prices.byPrice.scan(),
      log: ({ log }) => log.scan().map(([, entry]) => entry),
    },
  });
  const Cents = defineMachine({
    ...Euros.definition,
    version: 2,
    migrations: { 2: each("prices", (euros: number) => euros * 100) },
    calls: { 2: { charge: { argument: (euros: number) => euros * 100 } } },
  });
  return { Euros, Cents };
}

/** Uses each part of the interface between a node and a library, and returns the answers. */
function answersWith(library: Library, nodeClass: typeof MODES[keyof typeof MODES]): unknown[] {
  const { Euros, Cents } = shops(library);
  const cluster = new DeployCluster(Euros, { nodeClass });
  const post = new ClusterPost(cluster);
  const sell = (item: string, price: number, key?: string) =>
    cluster.do(JSON.stringify(["sell", { item, price }]), "A", key);
  const answers = [sell("tea", 3, "once"), sell("tea", 3, "once"), sell("tea", 3), sell("jam", 2)];
  answers.push(cluster.ask('["cheapest"]'));
  const mails = post.claim({ limit: 9 });
  cluster.deploy(Cents);
  assert(cluster.runUntil(() => cluster.data.version === 2 && cluster.data.layout.steps.length === 0));
  answers.push(mails.map((mail) => post.finish(mail, { command: ["record", mail.argument] })));
  answers.push(cluster.do('["charge",1]@1'), post.do(".repair", { key: "_machine/prices/jam", value: "400" }));
  post.wait(60_000);
  return [...answers, post.listed(), cluster.everywhere("cheapest"), cluster.everywhere("log").sort()];
}

longTest("a bundle with the library of 0.8 gives the same answers as today's library", async () => {
  const released = await bundledLibrary("0.8");
  assertNotEquals(released.defineMachine, today.defineMachine);
  const expected = [
    ...[true, true, "machine", true, [["jam", 2], ["tea", 3]], [true, true], null, { existed: true }],
    ...[[], [["tea", 300], ["jam", 400]], [100, 200, 300, "jam", "tea"]],
  ];
  for (const nodeClass of Object.values(MODES)) {
    for (const library of [today, released]) assertEquals(answersWith(library, nodeClass), expected);
  }
}, { needs: [RELEASE_HISTORY] });
