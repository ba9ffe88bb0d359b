// A client behind a link of 5 Mbit/s, with real servers in virtual time.
import { copyStore } from "../../../src/backup/store_copy.ts";
import { collection, machine } from "../../../src/machine/machine.ts";
import { platform } from "../../../src/system/platform/platform.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { Site, type SiteOptions } from "../../operator/site.ts";
import { longTest, repeatedTest } from "../../permissions.ts";

const LARGE = "x".repeat(1_000_000);
const BYTES_PER_MS = 625;
const PACKET_BYTES = 10_000;

/** The link that all TCP connections of the test's own process share. */
class SlowLink {
  bytes = 0;
  bytesPerMs = BYTES_PER_MS;
  /** Whether a firewall drops TCP. */
  isBlocked = false;
  /** Whether the next connection is that of a client elsewhere. */
  exemptsNext = false;
  #freeAtMs = 0;

  constructor(private readonly site: Site) {
    const { scheduler } = site;
    const { connect } = platform;
    const slow: typeof connect = async (...args) => {
      const isClient = scheduler.current === scheduler.main && !this.exemptsNext;
      if (scheduler.current === scheduler.main) this.exemptsNext = false;
      if (isClient && this.isBlocked) await new Promise((_, reject) => args[1]?.addEventListener("abort", reject));
      const stream = await connect(...args);
      if (!isClient) return stream;
      let written = Promise.resolve();
      const write = (bytes: Uint8Array) => {
        written = written.then(async () => {
          for await (const packet of this.#carry([bytes])) await stream.write(packet);
        });
        // Like a kernel's buffer, it hides how much has left the host.
        return Promise.resolve();
      };
      return { address: stream.address, input: this.#carry(stream.input), write, close: () => stream.close() };
    };
    scheduler.replace(platform, { connect: slow });
  }

  async *#carry(chunks: AsyncIterable<Uint8Array> | Uint8Array[]): AsyncGenerator<Uint8Array> {
    const { scheduler } = this.site;
    for await (const chunk of chunks) {
      for (let at = 0; at < chunk.length && !this.isBlocked; at += PACKET_BYTES) {
        const packet = chunk.subarray(at, at + PACKET_BYTES);
        this.bytes += packet.length;
        this.#freeAtMs = Math.max(this.#freeAtMs, scheduler.nowMs) + packet.length / this.bytesPerMs;
        await scheduler.sleep(this.#freeAtMs - scheduler.nowMs);
        yield packet;
      }
    }
  }

  /** Asserts that the call moves the large value about once, in little more than its time on the wire. */
  async carriesOnce<T>(call: () => Promise<T>): Promise<T> {
    const { scheduler } = this.site;
    const { bytes } = this;
    const beganMs = scheduler.nowMs;
    const result = await call();
    const tookMs = scheduler.nowMs - beganMs;
    await scheduler.sleep(5000);
    assert(
      this.bytes - bytes >= LARGE.length && this.bytes - bytes < 1.3 * LARGE.length,
      `${this.bytes - bytes} bytes`,
    );
    assert(tookMs < 1.5 * LARGE.length / this.bytesPerMs, `${tookMs} ms`);
    return result;
  }
}

function scenario(
  name: string,
  run: (site: Site, link: SlowLink) => Promise<void>,
  options: Partial<SiteOptions> = {},
): void {
  for (const master of [false, true]) {
    const test = master ? repeatedTest : longTest;
    test(`${name}, ${master ? "with" : "without"} a master`, async () => {
      using site = new Site({ seed: 1, master, ...options });
      const link = new SlowLink(site);
      await site.run(async () => {
        await site.bootstrap();
        await site.sleep(10_000);
        await run(site, link);
      });
    });
  }
}

/** Drops all packets between the client and the nodes for a while. */
function silence(site: Site, ms: number): void {
  site.network.isCut = (...hosts) => hosts.includes(site.scheduler.main.host);
  site.scheduler.schedule(ms, () => site.partition());
}

scenario("a large write crosses the link once, whichever node is asked", async (site, link) => {
  for (const options of [{}, { node: "B" }, { node: "C" }]) {
    using client = await site.client();
    assertEquals((await link.carriesOnce(() => client.kv.put("k", LARGE, options))).outcome, "chosen");
  }
});

scenario("a large write crosses an idle connection once, and its default timeout grows", async (site, link) => {
  using client = await site.client();
  await client.propose(LARGE);
  await site.sleep(15_000);
  link.bytesPerMs = 140;
  assertEquals((await link.carriesOnce(() => client.kv.put("k", LARGE))).outcome, "chosen");
  assertEquals((await link.carriesOnce(() => client.propose(LARGE))).outcome, "chosen");
  assertEquals((await client.propose(LARGE, { timeoutMs: 5000 })).outcome, "unknown");
});

scenario("only one node sends a large value to a reader or watcher", async (site, link) => {
  using client = await site.client();
  const changes = client.kv.watch("k");
  await changes.next();
  const change = changes.next();
  await site.sleep(2000);
  using writer = await site.client();
  link.exemptsNext = true;
  const [{ value }] = await link.carriesOnce(() => Promise.all([change, writer.kv.put("k", LARGE)]));
  assertEquals(value?.written.length, 1);
  using reader = await site.client();
  for (const { kv } of [client, reader]) assertEquals((await link.carriesOnce(() => kv.get("k"))).outcome, "value");
});

scenario("large writes and reads fail over if their node loses power halfway", async (site) => {
  using client = await site.client();
  for (const call of [() => client.kv.put("k", LARGE), () => client.kv.get("k", { local: true })]) {
    await client.propose("small");
    const node = site.node(client.preferredNode);
    const outcome = call();
    await site.sleep(500);
    await site.stop(node, "power");
    assert(["chosen", "value"].includes((await outcome).outcome));
    await site.start(node.name);
    await site.healthy();
    await site.sleep(5000);
  }
});

scenario("a long task outlasts slow answers, and applies nothing twice", async (site, link) => {
  const call = { timeoutMs: 1000 };
  using client = await site.client({ taskTimeoutMs: call.timeoutMs });
  await client.kv.get("", call);
  link.bytesPerMs /= 2;
  for (const key of ["a", "b"]) {
    silence(site, 1200);
    assertEquals((await client.kv.put(key, LARGE, { ...call, ifExists: false })).outcome, "chosen");
  }
  assert(link.bytes < 2.1 * LARGE.length, `${link.bytes} bytes`);
  using copy = await copyStore(client, call, { onProgress: () => silence(site, 1200), retrying() {} });
  assertEquals(copy.size, 2);
});

scenario("a long task ends soon without a quorum", async (site) => {
  using begun = await site.client({ taskTimeoutMs: 5000 });
  using fresh = await site.client({ taskTimeoutMs: 5000 });
  await begun.get();
  await site.stopAll(["B", "C"]);
  for (const [client, limitMs] of [[begun, 14_000], [fresh, 5100]] as const) {
    const beganMs = site.scheduler.nowMs;
    assertEquals((await client.propose("x")).outcome, "unknown");
    assert(site.scheduler.nowMs - beganMs < limitMs, `${site.scheduler.nowMs - beganMs} ms`);
  }
});

scenario("a large write is sent once more if its node has lost power", async (site, link) => {
  using client = await site.client();
  link.bytesPerMs *= 20;
  await client.propose(LARGE);
  await site.stop(site.node(client.preferredNode), "power");
  link.bytes = 0;
  assertEquals((await client.propose(LARGE)).outcome, "chosen");
  await site.sleep(5000);
  assert(link.bytes < 2.1 * LARGE.length, `${link.bytes} bytes`);
});

scenario("a large write names blocked TCP as the cause, and holds up no small request", async (site, link) => {
  for (const tcp of ["slow", "cut", "blocked"]) {
    using client = await site.client();
    await client.propose("x".repeat(2000));
    link.isBlocked = tcp !== "slow";
    const large = client.kv.put("k", LARGE);
    await site.sleep(100);
    const call = { node: client.preferredNode, timeoutMs: 1000 };
    const beganMs = site.scheduler.nowMs;
    for (const size of [...Array(40).fill(2000), 1]) {
      assertEquals((await client.propose("x".repeat(size), call)).outcome, "chosen");
    }
    assert(site.scheduler.nowMs - beganMs < 4000, `${site.scheduler.nowMs - beganMs} ms`);
    assertEquals((await client.get(call)).outcome, "value");
    assertStringIncludes(JSON.stringify(await large), tcp === "slow" ? '"chosen"' : "TCP");
    link.isBlocked = tcp === "cut";
  }
});

scenario("a long task reports how long it has waited", async (site) => {
  const call = { timeoutMs: 1000 };
  using client = await site.client({ taskTimeoutMs: call.timeoutMs });
  await client.propose("x");
  silence(site, 60_000);
  // The second write has to open a session.
  for (const ask of [() => client.propose("x", call), () => client.propose("x", call), () => client.get(call)]) {
    const beganMs = site.scheduler.nowMs;
    assertStringIncludes(JSON.stringify(await ask()), "no answer from A, B, C in 2 s");
    assertEquals(Math.round((site.scheduler.nowMs - beganMs) / 1000), 2);
  }
});

scenario("twenty large writes at once are all chosen", async (site, link) => {
  using client = await site.client();
  link.bytesPerMs = Infinity;
  site.network.latencyMs = () => 1;
  const results = await Promise.all(Array.from({ length: 20 }, () => client.kv.put("k", LARGE, { node: "A" })));
  assertEquals(results.map(({ outcome }) => outcome), Array(20).fill("chosen"));
});

scenario("a large read names blocked TCP, even if it was already connecting", async (site, link) => {
  using writer = await site.client();
  await writer.propose(LARGE);
  await site.sleep(1000);
  link.isBlocked = true;
  using client = await site.client();
  site.network.latencyMs = () => 400;
  const found = await client.get({ node: "A", local: true, timeoutMs: 2000 });
  assertStringIncludes(JSON.stringify(found), "accepts no TCP connection");
  const listed = await client.kv.list("", { node: "A", local: true, timeoutMs: 5000 });
  assertEquals(listed.outcome === "refused" && listed.code, "tcp_blocked");
});

const RESULT = "x".repeat(99_998);
const Verbose = machine({
  name: "verbose",
  collections: { none: collection() },
  commands: { run: () => RESULT },
});

scenario("long results cross the link about once, and are unknown if TCP is blocked", async (site, link) => {
  using client = await site.client();
  const run = () => client.connect(Verbose).do("run");
  for (const [count, bytesPerMs] of [[1, BYTES_PER_MS], [16, 10 * BYTES_PER_MS]] as const) {
    Object.assign(link, { bytes: 0, bytesPerMs });
    const results = await Promise.all(Array.from({ length: count }, run));
    await site.sleep(5000);
    assert(results.every((answer) => answer === RESULT));
    assert(link.bytes < 1.5 * count * RESULT.length, `${link.bytes} bytes`);
  }
  link.isBlocked = true;
  using blocked = await site.client();
  const lost = await blocked.propose("run");
  assert(lost.outcome === "unknown" && /"chosen".*accepts no TCP connection/.test(lost.reason), JSON.stringify(lost));
}, { createMachine: () => new Verbose() });
