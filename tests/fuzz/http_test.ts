// Fuzzes the HTTP server with damaged requests and frames. It must neither crash nor keep a claim on any pool.
import { admit } from "../../src/server/http/admission.ts";
import { HttpResponse, withBody } from "../../src/server/http/responses.ts";
import type { Exchange } from "../../src/server/http/connections/exchange.ts";
import { createShares } from "../../src/server/http/shares.ts";
import { Random } from "../../src/machine/define/random.ts";
import { assert, assertEquals } from "../assert.ts";
import * as h2 from "../server/http/frames.ts";
import { serveInMemory } from "../server/http/memory_connection.ts";
import { echo, openPort, type Transport, TRANSPORTS, untilDisconnected } from "../server/http/port.ts";
import { repeatedTest, scaledTest, systemTest } from "../permissions.ts";
import { until } from "../support/until.ts";

const REQUESTS = [
  "GET /k?x=1 HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n",
  "HEAD /large HTTP/1.0\r\nConnection: keep-alive\r\n\r\n",
  "GET http://a/large HTTP/1.1\n\n",
  "PUT /k HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 3\r\n\r\nabc",
  "PUT /k HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n2;x\r\nab\r\n1\r\nc\r\n0\r\nT: 1\r\n\r\n",
  "PUT /large HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n0\r\n\r\n",
];
const INSERTIONS = ["\r", "\n", "\r\n", " ", "\t", ":", ",", "\0", "\xff", "0", "-1", "f".repeat(12), "9".repeat(15)];

function damage(random: Random, text: string): string {
  const at = random.below(text.length + 1);
  const inserted = random.pick([random.pick(INSERTIONS), String.fromCharCode(random.below(256)), ""]);
  return text.slice(0, at) + inserted + text.slice(at + random.pick([0, inserted.length, random.below(8)]));
}

/** Routes that claim every kind of resource, behind the real admission. */
function routes() {
  const shares = createShares("A", { add() {} });
  const large = withBody(200, "x".repeat(70_000), {}).body as Uint8Array<ArrayBuffer>;
  const route = (exchange: Exchange) => {
    if (exchange.url.endsWith("/poll")) return untilDisconnected(exchange);
    if (exchange.url.endsWith("/large")) return withBody(200, large, {});
    if (!exchange.url.endsWith("/stream")) return echo(exchange);
    const cancel = shares.lists.take("a")!;
    return new HttpResponse(200, new ReadableStream({ start: (stream) => stream.enqueue(large), cancel }), {});
  };
  const world = {
    shares,
    requests: 0,
    handler: (exchange: Exchange) => (world.requests++, admit(shares, exchange, () => route(exchange))),
    claims: () => Object.entries(shares).filter(([, pool]) => pool.used !== 0).map(([name]) => name),
  };
  return world;
}

scaledTest("damaged HTTP/1.1 gets the same statuses however it is split, and leaks no resources", async (scale) => {
  const { handler, claims } = routes();
  const seen = new Set<string>();
  // Once the input has ended, the admission may refuse an upload as stale. So the comparison does without it.
  const statusesOf = async (pieces: string[]) =>
    (await serveInMemory(pieces, echo)).match(/(?<=HTTP\/1\.[01] )\d{3}/g) ?? [];
  for (let seed = 1; seed <= scale(300, 10_000); seed++) {
    const random = new Random(seed);
    let input = Array.from({ length: 3 }, () => random.pick(REQUESTS)).join("");
    for (let times = random.below(4); times > 0; times--) input = damage(random, input);
    const pieces = input.match(new RegExp(`.{1,${1 + random.below(30)}}`, "gs"))!;
    const statuses = await statusesOf([input]);
    assertEquals(await statusesOf(pieces), statuses, `seed ${seed}`);
    assert(!statuses.slice(0, -1).some((status) => status === "400"), `seed ${seed}: a response follows a 400`);
    await serveInMemory(pieces, handler);
    assertEquals(claims(), [], `seed ${seed}`);
    for (const status of statuses) seen.add(status);
  }
  assertEquals([...seen].sort(), ["100", "200", "400", "503"]);
});

/** A conversation of several streams, with frames out of place or damaged. */
function damagedFrames(random: Random): string[] {
  const frames = [1, 3, 5, 7].flatMap((id) => {
    const method = random.pick(["GET", "HEAD", "PUT"]);
    const path = random.pick(["/k", "/poll", "/large", "/stream"]);
    const block = h2.headerBlock("GET", path);
    const extra = random.pick([
      h2.reset(id, random.below(14)),
      h2.frame(h2.WINDOW_UPDATE, 0, random.pick([0, id]), h2.uint32(random.pick([0, 1, 100_000, 2 ** 31 - 1]))),
      h2.frame(
        h2.SETTINGS,
        0,
        0,
        `\0${String.fromCharCode(1 + random.below(8))}${h2.uint32(random.pick([0, 1, 2 ** 20]))}`,
      ),
      h2.frame(h2.GOAWAY, 0, 0, h2.uint32(0) + h2.uint32(random.below(2))),
      h2.frame(h2.PRIORITY, 0, id, `${h2.uint32(random.below(8))}\0`),
      h2.frame(random.below(12), random.below(256), random.below(9), "\0".repeat(random.below(10))),
    ]);
    const opening = random.chance(0.2)
      ? [
        h2.frame(h2.HEADERS, h2.END_STREAM, id, block.slice(0, 9)),
        h2.frame(h2.CONTINUATION, h2.END_HEADERS, id, block.slice(9)),
      ]
      : [h2.request(id, method, path), ...method === "PUT" ? [h2.frame(h2.DATA, random.below(2), id, "abc")] : []];
    return random.chance(0.5) ? opening : [...opening, extra];
  });
  return [h2.PREFACE, ...frames].map((frame) => random.chance(0.07) ? damage(random, frame) : frame);
}

async function fuzzHttp2(transport: Transport, seeds: number): Promise<void> {
  const world = routes();
  await using port = openPort(transport, world.handler, world.shares.connections);
  for (let seed = 1; seed <= seeds; seed++) {
    const random = new Random(seed);
    const frames = damagedFrames(random);
    const client = await port.connect("h2");
    const pieces = frames.map((frame) => ({ frame, pauses: random.chance(0.3) }));
    try {
      for (const { frame, pauses } of pieces) {
        await client.send(frame);
        if (pauses) await new Promise((resolve) => setImmediate(resolve));
      }
      if (seed % 2 === 0) await client.connection.closeWrite();
    } catch {
      // The server has closed the connection.
    }
    if (seed % 2 === 0) await client.rest();
    client[Symbol.dispose]();
    await until(`seed ${seed} leaves no claim`, world.claims, { holds: ({ length }) => length === 0, intervalMs: 1 });
  }
  assert(world.requests > seeds / 2, `only ${world.requests} requests arrived`);
  assertEquals(await (await fetch(`${port.url}/k`, { client: port.http2Client() })).text(), "<GET /k >");
}

for (const transport of TRANSPORTS) {
  const name = `a ${transport} port survives damaged HTTP/2 frames, and keeps no claim`;
  systemTest(name, () => fuzzHttp2(transport, transport === "plain" ? 100 : 20));
  repeatedTest(name, () => fuzzHttp2(transport, 1000));
}
