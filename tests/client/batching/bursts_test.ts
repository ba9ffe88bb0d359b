// A burst must cost no more requests than its calls need. The client and the servers are real, and time is virtual.
import type { PaxosClient } from "../../../src/client/client.ts";
import { MAX_OPEN_READS, ReadWindow } from "../../../src/client/routing/read_window.ts";
import { routerOf } from "../../../src/client/routing/router.ts";
import { CallTimers } from "../../../src/client/transport/call_timers.ts";
import { SLICE_MS } from "../../../src/machine/run/scheduler.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { Site } from "../../operator/site.ts";
import { systemTest } from "../../permissions.ts";
import { VirtualNetwork } from "../virtual.ts";
import { Bank, requestSizes, tokenOf } from "./bank.ts";
import { embeddedClient } from "./embedded_client.ts";

const times = <T>(length: number, call: (at: number) => Promise<T>) =>
  Promise.all(Array.from({ length }, (_, at) => call(at)));
const sum = (sizes: readonly number[]) => sizes.reduce((a, b) => a + b, 0);

/** `callMs` is the time that each call seems to take at a node. */
async function atSite(callMs: number, scenario: (client: PaxosClient, site: Site) => Promise<void>): Promise<void> {
  using site = new Site({ seed: 1, master: true, secret: true, createMachine: () => new Bank() });
  await site.run(async () => {
    await site.bootstrap();
    const runWithin = (_: number, run: (elapsedMs: () => number) => void) => {
      let ms = 0;
      run(() => ms += callMs);
      return 0;
    };
    for (const { server } of site.nodes.values()) Object.assign(server.node.options, { runWithin });
    using client = await site.client();
    await client.kv.put("k", "v");
    await scenario(client, site);
    // A node disarms its watchdog, which counts real time, only in the turn after a call.
    await site.sleep(10);
  });
}

systemTest("a burst of queries waits in the client, and stays in batches", () =>
  atSite(0, async (client) => {
    const sizes = requestSizes(client);
    const bank = client.connect(Bank);
    assertEquals(new Set(await times(10_000, (at) => bank.ask("balance", `${at}`))), new Set([0]));
    assertEquals(sum(sizes), 10_000);
    assert(sizes.length < 1000, `${sizes.length} requests`);
  }));

systemTest("a burst of reads of keys never has more requests open than the window", () =>
  atSite(0, async (client) => {
    const { pending } = routerOf(client).exchange;
    let peak = 0;
    const read = () => client.kv.get("k").finally(() => peak = Math.max(peak, pending.size));
    assertEquals(new Set((await times(4000, read)).map(({ outcome }) => outcome)), new Set(["value"]));
    assert(peak < 1.1 * MAX_OPEN_READS, `${peak} requests`);
  }));

systemTest("a burst of queries at an embedded node needs no request", () =>
  atSite(0, async (_, site) => {
    using client = await embeddedClient(site, "A");
    const bank = client.connect(Bank);
    const sizes = requestSizes(client);
    await times(10_000, (at) => bank.ask("balance", `${at}`));
    assertEquals(sizes.length, 0);
  }));

systemTest(
  "reads that need no quorum pass a flood of those that wait for one",
  () =>
    atSite(0, async (client, site) => {
      const bank = client.connect(Bank);
      const atLeast = await tokenOf(client);
      await site.sleep(1000);
      site.partition([site.node("B")], [site.node("C")]);
      await site.sleep(12_000);
      const stuck = Promise.allSettled([
        times(1100, (at) => bank.ask("balance", `${at}`)),
        times(1100, () => client.kv.get("k")),
      ]);
      const beganMs = performance.now();
      assertEquals(sum(await times(50, () => bank.ask("balance", "a", { atLeast, node: "A" }))), 50);
      await times(50, () => client.kv.get("k", { local: true, node: "A" }));
      assert(performance.now() - beganMs < 1000);
      await stuck;
    }),
);

systemTest("a client's first commands are batched if they come in a burst", () =>
  atSite(0, async (client) => {
    const sizes = requestSizes(client);
    const bank = client.connect(Bank);
    assertEquals(await times(2000, () => bank.do("add", ["a", 1])), Array.from({ length: 2000 }, (_, at) => at + 1));
    assert(sizes.length < 200, `${sizes.length} requests`);
  }));

systemTest(
  "a burst of commands is not sent again for each batch that a node cuts short",
  () =>
    atSite(SLICE_MS / 10, async (client) => {
      const sizes = requestSizes(client);
      const bank = client.connect(Bank);
      assertEquals(await times(2000, () => bank.do("add", ["a", 1])), Array.from({ length: 2000 }, (_, at) => at + 1));
      assert(sum(sizes) > 2000 && sum(sizes) < 5 * 2000, `${sum(sizes)} commands were sent`);
    }),
);

Deno.test("a full window admits reads in order, lets another kind pass, and refuses a read before its deadline", async () => {
  using network = new VirtualNetwork({});
  const timers = new CallTimers();
  const window = new ReadWindow(timers);
  const ends: (() => void)[] = [];
  const stuck = () => new Promise<void>((resolve) => ends.push(resolve));
  const open = Array.from({ length: MAX_OPEN_READS }, () => window.run("slow", {}, stuck));
  assertEquals(sum(await times(5000, () => window.run("quick", {}, () => Promise.resolve(1))) as number[]), 5000);
  const hasty = window.run("slow", { timeoutMs: 1000 }, stuck);
  const started: unknown[] = [];
  const patient = [1, 2].map((id) =>
    window.run("slow", {}, ({ timeoutMs }) => Promise.resolve(started.push([id, timeoutMs])))
  );
  assertStringIncludes(Object(await network.run(hasty)).reason, "earlier reads of this kind");
  assertEquals([network.nowMs, started], [800, []]);
  ends[0]!();
  await network.run(Promise.all(patient));
  assertEquals(started, [[1, 4200], [2, 4200]]);
  ends.forEach((end) => end());
  await Promise.all(open);
  timers.close();
});
