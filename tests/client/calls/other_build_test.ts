// The real client at a node whose build is not the recorded one. Virtual time would not wait for these two modules.
import "../../../src/client/actions/work.ts";
import "../../../src/client/calls/live_query.ts";
import { PaxosClient } from "../../../src/client/client.ts";
import { Server } from "../../../src/server/host/server.ts";
import { assertEquals } from "../../assert.ts";
import { NewNotes, OldNotes } from "../../machine/releases.ts";
import { CLUSTER, Site } from "../../operator/site.ts";
import { systemTest } from "../../permissions.ts";

class DeploySite extends Site {
  readonly #release: { Machine: typeof OldNotes };

  constructor(master: boolean) {
    const release = { Machine: OldNotes };
    super({ seed: 1, master, createMachine: () => new release.Machine() });
    this.#release = release;
    // Embedded nodes start no watchdog thread.
    const start = Server.start.bind(Server);
    this.scheduler.replace(Server, {
      start: (options: Parameters<typeof start>[0]) => start({ ...options, isEmbedded: true }),
    });
  }

  async deploy(name: string): Promise<void> {
    this.#release.Machine = NewNotes;
    await this.stop(this.node(name), "term");
    await this.start(name);
    await this.sleep(5000);
  }
}

/** Makes every kind of call at one node, and checks that the release with this label has run it. */
async function assertServed(site: Site, node: string, label: string): Promise<void> {
  using client = await PaxosClient.open({ cluster: CLUSTER, nodes: { [node]: site.config.nodes[node]! } });
  const notes = client.connect(OldNotes);
  const keys = [..."abc"].map((key) => node + key);
  for (const options of [{}, { node }]) {
    assertEquals(await notes.do("add", keys[0]!, options), label);
    assertEquals(await notes.ask("has", keys[0]!, options), `${label} true`);
    assertEquals(await Promise.all(keys.map((key) => notes.do("add", key, options))), keys.map(() => label));
    for (const atLeast of [undefined, notes.token]) {
      const answers = await Promise.all(keys.map((key) => notes.ask("has", key, { ...options, atLeast })));
      assertEquals(answers, keys.map(() => `${label} true`));
    }
    const local = await client.getOrQuery({ key: '["has","none"]', local: true, ...options });
    assertEquals(Object(local).value, `"${label} false"`, JSON.stringify(local));
  }
  const errors: unknown[] = [];
  const working = notes.work("mail", (key) => ["add", key], { onError: (error) => void errors.push(error) });
  await notes.do("order", `mail of ${node}`);
  await site.sleep(2000);
  assertEquals([await notes.ask("has", `mail of ${node}`), errors], [`${label} true`, []]);
  client.close();
  await working;
}

function watchCount(client: PaxosClient): string[] {
  const seen: string[] = [];
  (async () => {
    for await (const answer of client.connect(OldNotes).watch("count")) seen.push(answer);
  })();
  return seen;
}

for (const master of [false, true]) {
  systemTest(`every kind of call succeeds at a node before and after a takeover (master: ${master})`, async () => {
    using site = new DeploySite(master);
    await site.run(async () => {
      await site.bootstrap();
      await site.deploy("A");
      await assertServed(site, "A", "old");
      await site.deploy("B");
      await assertServed(site, "C", "new");
    });
  });

  systemTest(
    `live queries at all nodes follow the recorded build, also if a host dies (master: ${master})`,
    async () => {
      using site = new DeploySite(master);
      await site.run(async () => {
        await site.bootstrap();
        using clients = new DisposableStack();
        const watches: string[][] = [];
        for (const name of site.names) {
          const client = await PaxosClient.open({ cluster: CLUSTER, nodes: { [name]: site.config.nodes[name]! } });
          watches.push(watchCount(clients.use(client)));
        }
        const notes = clients.use(await site.client()).connect(OldNotes);
        const addAndCheck = async (key: string, expected: string, withinMs: number, seenBy = watches) => {
          await notes.do("add", key);
          await site.sleep(withinMs);
          assertEquals(seenBy.map((seen) => seen.at(-1)), seenBy.map(() => expected));
        };
        await site.sleep(1000);
        await site.deploy("A");
        await addAndCheck("a", "old 1", 1500);
        await site.deploy("B");
        assertEquals(watches, site.names.map(() => ["old 0", "old 1", "new 1"]));
        await addAndCheck("b", "new 2", 1500);
        // Node C has passed its query on to one of these two.
        for (const [name, count] of [["A", 3], ["B", 4]] as const) {
          await site.stop(site.node(name), "power");
          await addAndCheck(name, `new ${count}`, 5000, watches.slice(2));
          await site.start(name);
          await site.sleep(5000);
        }
      });
    },
  );
}
