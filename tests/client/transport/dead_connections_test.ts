// A firewall that forgets connections, with real servers, mostly in virtual time.
import { PaxosClient } from "../../../src/client/client.ts";
import { type ByteStream, platform } from "../../../src/system/platform/platform.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { Site } from "../../operator/site.ts";
import { longTest, repeatedTest } from "../../permissions.ts";
import { HttpCluster } from "../../server/http/service.ts";

const LARGE = "x".repeat(100_000);

/** Drops everything on a forgotten connection, including its end. */
class Firewall {
  readonly flows: { isClient: boolean; isForgotten: boolean; isClosed: boolean; isClosedByNode: boolean }[] = [];
  forgetsAtOnce = false;

  constructor(scheduler: Pick<Site["scheduler"], "replace"> & { current?: object; main?: object }) {
    const { connect } = platform;
    const tracked: typeof connect = async (...args) =>
      this.#track(scheduler.current === scheduler.main, await connect(...args));
    scheduler.replace(platform, { connect: tracked });
  }

  forget(whose: "clients" | "nodes"): Firewall["flows"] {
    const flows = this.flows.filter(({ isClient, isClosed }) => isClient === (whose === "clients") && !isClosed);
    assert(flows.length > 0);
    for (const flow of flows) flow.isForgotten = true;
    return flows;
  }

  #track(isClient: boolean, stream: ByteStream): ByteStream {
    const flow = { isClient, isForgotten: this.forgetsAtOnce, isClosed: false, isClosedByNode: false };
    this.flows.push(flow);
    async function* input() {
      for await (const chunk of stream.input) if (!flow.isForgotten) yield chunk;
      flow.isClosedByNode = true;
      if (flow.isForgotten) await new Promise(() => {});
    }
    return {
      address: stream.address,
      input: input(),
      write: (bytes) => flow.isForgotten ? Promise.resolve() : stream.write(bytes),
      close() {
        flow.isClosed = true;
        if (!flow.isForgotten) stream.close();
      },
    };
  }
}

function scenario(name: string, run: (site: Site, firewall: Firewall, client: PaxosClient) => Promise<void>): void {
  for (const master of [false, true]) {
    (master ? repeatedTest : longTest)(`${name}, ${master ? "with" : "without"} a master`, async () => {
      using site = new Site({ seed: 1, master });
      const firewall = new Firewall(site.scheduler);
      await site.run(async () => {
        await site.bootstrap();
        await site.sleep(10_000);
        using client = await site.client();
        await client.kv.put("k", LARGE);
        for (const node of site.names) await client.kv.get("k", { node, local: true });
        await run(site, firewall, client);
      });
    });
  }
}

scenario("the first call replaces a dead connection, and the node releases it", async (site, firewall, client) => {
  firewall.forget("clients");
  assertEquals((await client.kv.get("k")).outcome, "value");
  const dead = firewall.forget("clients");
  await site.sleep(125_000);
  assert(dead.every(({ isClosedByNode }) => isClosedByNode));
  assertEquals((await client.kv.put("k", LARGE, { timeoutMs: 1000 })).outcome, "chosen");

  firewall.forget("clients");
  firewall.forgetsAtOnce = true;
  for (const timeoutMs of [1500, 2500, 5000]) {
    assertStringIncludes(JSON.stringify(await client.kv.get("k", { timeoutMs })), "over TCP, although");
  }
});

scenario("a large write replaces a connection that has just died", async (site, firewall, client) => {
  await site.sleep(1000);
  firewall.forget("clients");
  assertEquals((await client.kv.put("k", LARGE)).outcome, "chosen");
});

scenario("an idle watch keeps working connections, and replaces dead ones", async (site, firewall, client) => {
  const changes = client.kv.watch("k");
  await changes.next();
  const change = changes.next();
  await site.sleep(70_000);
  assert(!firewall.flows.some(({ isClient, isClosed }) => isClient && isClosed));
  const dead = firewall.forget("clients");
  await site.sleep(35_000);
  assert(dead.every(({ isClosed }) => isClosed));
  await client.kv.put("k", `${LARGE}y`);
  assert(await Promise.race([change, site.sleep(1000)]));
});

scenario("busy nodes keep working connections, and replace dead ones", async (site, firewall, client) => {
  const writeForOverAMinute = async () => {
    for (let count = 0; count < 7; count++) {
      assertEquals((await client.kv.put("k", LARGE.slice(60_000), { node: "A" })).outcome, "chosen");
      // Keep datagrams flowing, because a node also replaces its connection after what may have been a partition.
      for (let beat = 0; beat < 5; beat++) {
        await client.status("A", { reach: true });
        await site.sleep(2000);
      }
    }
  };
  const dead = firewall.forget("nodes");
  await writeForOverAMinute();
  await client.kv.put("k", LARGE, { node: "A" });
  await site.sleep(1000);
  assert(firewall.flows.some((flow) => !flow.isClient && !flow.isClosed && !dead.includes(flow)));
  const { length } = firewall.flows.filter(({ isClient }) => !isClient);
  await writeForOverAMinute();
  assertEquals(firewall.flows.filter(({ isClient }) => !isClient).length, length);
});

longTest("a call over HTTP does not try each dead connection of the pool", async () => {
  await using http = await HttpCluster.start();
  using undo = new DisposableStack();
  undo.adopt(platform.connect, (connect) => void Object.assign(platform, { connect }));
  const firewall = new Firewall({ replace: Object.assign });
  using client = await PaxosClient.open({ urls: [http.urls[0]] });
  await Promise.all(Array.from({ length: 30 }, () => client.get({ node: "A", local: true, timeoutMs: 2500 })));
  firewall.forget("clients");
  assertEquals((await client.get({ node: "A", local: true, timeoutMs: 2500 })).outcome, "value");
});
