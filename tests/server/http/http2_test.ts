// HTTP/2 with and without TLS, through the runtime's client and as raw frames.
import { Buffer } from "node:buffer";
import { withoutResets } from "../../../src/server/http/connections/http2_resets.ts";
import { bodyOf } from "../../../src/server/http/requests.ts";
import { text, withBody } from "../../../src/server/http/responses.ts";
import type { Exchange } from "../../../src/server/http/connections/exchange.ts";
import { assert, assertEquals, assertRejects } from "../../assert.ts";
import { withoutStackTraces } from "../../support/stack_traces.ts";
import { systemTest } from "../../permissions.ts";
import { until } from "../../support/until.ts";
import {
  ACK,
  CANCEL,
  DATA,
  END_STREAM,
  frame,
  framesOf,
  GOAWAY,
  HEADERS,
  INTERNAL_ERROR,
  NO_ERROR,
  numberOf,
  PING,
  PREFACE,
  request,
  reset,
  RST_STREAM,
  SETTINGS,
  WINDOW_UPDATE,
} from "./frames.ts";
import { echo, openPort, type RawClient, streamed, TRANSPORTS, untilDisconnected } from "./port.ts";

/** Returns once the server has read all that was sent before. */
async function ping(client: RawClient): Promise<void> {
  const count = () => framesOf(client.received, 0).filter(({ type }) => type === PING).length;
  const before = count();
  await client.send(frame(PING, 0, 0, "12345678"));
  await client.receive(() => count() > before);
}

const goaways = (client: RawClient) => framesOf(client.received, 0).filter(({ type }) => type === GOAWAY);

Deno.test("withoutResets extracts RST_STREAM frames in order, however the input is split", async () => {
  const before = PREFACE + request(1, "PUT") + frame(DATA, 0, 1, reset(1, CANCEL).repeat(30));
  const invalid = reset(0, CANCEL) + reset(2, CANCEL) + reset(5, CANCEL) + frame(RST_STREAM, 0, 1, "12345");
  const input = Buffer.from(before + reset(1, CANCEL) + invalid + reset(3, NO_ERROR) + reset(1, CANCEL), "latin1");
  async function* split(size: number): AsyncGenerator<Uint8Array> {
    const reused = new Uint8Array(size);
    for (let at = 0; at < input.length; at += size) yield reused.subarray(0, input.copy(reused, 0, at));
  }
  for (let size = 1; size <= input.length; size++) {
    const parts: Uint8Array[] = [];
    const cancel = (id: number) => parts.push(Buffer.from(`<${id}>`));
    for await (const part of withoutResets(split(size), () => 3, cancel)) parts.push(part);
    assertEquals(Buffer.concat(parts).toString("latin1"), `${before}<1>${invalid}<3><1>`, `parts of ${size} bytes`);
  }
});

systemTest("HTTP/2 takes a request with 256 headers, and resets only the stream of one with more", async () => {
  await using port = openPort("plain", echo);
  const client = await port.connect("h2");
  const headers = (length: number) => Object.fromEntries(Array.from({ length }, (_, index) => [`x-${index}`, "1"]));
  await client.send(PREFACE + request(1, "GET", "/", headers(257)) + request(3, "GET", "/", headers(256)));
  await client.receive(() => framesOf(client.received, 3).length);
  assertEquals([1, 3].map((id) => framesOf(client.received, id)[0]?.type), [RST_STREAM, HEADERS]);
});

systemTest("HTTP/2 takes more than 1,000 empty DATA frames in the life of a connection", async () => {
  await using port = openPort("plain", echo);
  const client = await port.connect("h2");
  await client.send(PREFACE + request(1, "PUT") + frame(DATA, 0, 1).repeat(990));
  await ping(client);
  // nghttp2 allows 33 more for each full second on its own clock.
  await new Promise((resolve) => setTimeout(resolve, 1050));
  await client.send(frame(DATA, 0, 1).repeat(30) + frame(DATA, END_STREAM, 1, "whole"));
  await client.receive(/whole/);
});

for (const transport of TRANSPORTS) {
  const test = (name: string, fn: () => Promise<void>) => systemTest(`HTTP/2 on a ${transport} port ${name}`, fn);

  test("carries concurrent requests with small and large bodies", async () => {
    await using port = openPort(transport, echo);
    const client = port.http2Client();
    await Promise.all([0, 1, 1000, 50_000, 50_001].map(async (length) => {
      const body = Array.from({ length }, (_, index) => index).join();
      const response = await fetch(`${port.url}/k`, { client, method: "PUT", body });
      assert(await response.text() === `<PUT /k ${body}>`, `${length} numbers`);
    }));
  });

  test("takes a path in UTF-8 without escapes, and refuses other bytes", async () => {
    const paths: string[] = [];
    await using port = openPort(transport, ({ url }) => (paths.push(url.slice(-2)), text(200, "ok")));
    const client = await port.connect("h2");
    await client.send(PREFACE + request(1, "GET", "/\xe9") + request(3, "GET", "/\xc3\xa9"));
    await client.receive(() => framesOf(client.received, 1).length && framesOf(client.received, 3).length);
    assertEquals(paths, ["/é"]);
  });

  test("holds a response's claim while a client with large windows reads nothing", async () => {
    const body = new Uint8Array(100_000_000);
    const exchanges = [] as Exchange[];
    await using port = openPort(transport, (exchange) => (exchanges.push(exchange), withBody(200, body, {})));
    using client = await port.connect("h2");
    const windows = frame(WINDOW_UPDATE, 0, 0, "\x70\0\0\0") + frame(WINDOW_UPDATE, 0, 1, "\x70\0\0\0");
    await client.send(PREFACE + request(1, "GET") + windows);
    let before = Infinity;
    const isStuck = () => before === (before = exchanges[0]?.idleSinceMs ?? Infinity) && before < Infinity;
    await until("the response is stuck", isStuck, { intervalMs: 200 });
    assert(!exchanges[0]!.signal.aborted);
  });

  test("survives a GOAWAY right after its uploads were reset", async () => {
    await using port = openPort(transport, async (exchange) => text(200, `${(await bodyOf(exchange)).length}`));
    for (let round = 0; round < 5; round++) {
      using client = await port.connect("h2");
      const ids = Array.from({ length: 20 }, (_, index) => 2 * index + 1);
      await client.send(PREFACE + ids.map((id) => request(id, "PUT") + frame(DATA, 0, id, "ab")).join(""));
      await ping(client);
      await client.send(ids.map((id) => reset(id, INTERNAL_ERROR)).join("") + frame(7, 0, 0, "\0".repeat(8)));
      await client.rest();
    }
    assertEquals(await (await fetch(port.url, { client: port.http2Client() })).text(), "0\n");
  });

  test("receives many large uploads at once, for which it narrows the windows", async () => {
    await using port = openPort(transport, async (exchange) => text(200, `${(await bodyOf(exchange)).length}`));
    const client = port.http2Client();
    const body = "x".repeat(300_000);
    const put = async () => await (await fetch(port.url, { client, method: "PUT", body })).text();
    for (const count of [1, 12, 1, 12]) {
      assertEquals(await Promise.all(Array.from({ length: count }, put)), Array(count).fill("300000\n"));
    }
  });

  test("answers HEAD with the length and without content", async () => {
    const stream = streamed();
    await using port = openPort(transport, ({ url }) => url.endsWith("/stream") ? stream.response : text(200, "four"));
    const response = await fetch(port.url, { client: port.http2Client(), method: "HEAD" });
    assertEquals([response.headers.get("content-length"), await response.text()], ["5", ""]);
    const client = await port.connect("h2");
    await client.send(PREFACE + request(1, "HEAD") + request(3, "HEAD", "/stream"));
    for (const id of [1, 3]) {
      await client.receive(() => framesOf(client.received, id).length);
      await ping(client);
      const frames = framesOf(client.received, id);
      assertEquals(frames.map(({ type, flags }) => [type, flags & END_STREAM]), [[HEADERS, END_STREAM]]);
    }
    assert(stream.isCancelled);
  });

  test("never takes a reset or truncated upload for a complete one", async () => {
    const uploads: Promise<string>[] = [];
    await using port = openPort(transport, (exchange) => {
      const body = bodyOf(exchange);
      uploads.push(body.then(({ length }) => `${length} bytes`, () => "failed"));
      return body.then(() => text(200, "ok"));
    });
    const endings = [
      reset(1, NO_ERROR),
      reset(1, CANCEL),
      reset(1, INTERNAL_ERROR),
      frame(DATA, END_STREAM, 1, "cd").slice(0, -1),
      "",
    ];
    const cases = [
      ...endings.map((ending) => ({ ending, headers: {} })),
      { ending: frame(DATA, END_STREAM, 1), headers: { "content-length": "3" } },
    ];
    for (const [index, { ending, headers }] of cases.entries()) {
      for (const pauses of [false, true]) {
        using client = await port.connect("h2");
        await client.send(PREFACE + request(1, "PUT", "/", headers) + frame(DATA, 0, 1, "ab") + (pauses ? "" : ending));
        if (pauses) await ping(client).then(() => client.send(ending));
        await client.connection.closeWrite();
        await client.rest();
        // A request that is reset at once may never reach the handler.
        assertEquals(await (uploads.pop() ?? (pauses ? "missing" : "failed")), "failed", `case ${index}, ${pauses}`);
      }
    }
  });

  test("grants a bounded window to an upload that nobody reads", async () => {
    await using port = openPort(transport, untilDisconnected);
    const client = await port.connect("h2");
    await client.send(PREFACE + request(1, "PUT"));
    const windowOf = (id: number) =>
      framesOf(client.received, id).reduce(
        (sum, it) => sum + (it.type === WINDOW_UPDATE ? numberOf(it.payload) : 0),
        65_535,
      );
    let sent = 0;
    for (let idleRounds = 0; idleRounds < 3; await ping(client)) {
      const bytes = Math.min(windowOf(0) - sent, windowOf(1) - sent, 16_384);
      if (bytes > 0) await client.send(frame(DATA, 0, 1, "x".repeat(bytes)));
      [sent, idleRounds] = [sent + bytes, bytes > 0 ? 0 : idleRounds + 1];
      assert(sent < 500_000, "the server buffers the upload");
    }
    assertEquals(framesOf(client.received, 1).filter(({ type }) => type === RST_STREAM), []);
  });

  test("stops reading from a client that does not read the answers to its pings", async () => {
    await using port = openPort(transport, echo);
    const client = await port.connect("h2");
    await client.send(PREFACE);
    await client.flood(frame(PING, 0, 0, "12345678").repeat(500));
  });

  test("ends a long poll whose stream is reset, and all of them with the connection", async () => {
    const polls: Exchange[] = [];
    await using port = openPort(transport, (exchange) => (polls.push(exchange), untilDisconnected(exchange)));
    const client = await port.connect("h2");
    await client.send(PREFACE + [1, 3, 5].map((id) => request(id, "GET")).join(""));
    await until("the polls have arrived", () => polls.length === 3);
    await client.send(reset(1, CANCEL) + reset(3, NO_ERROR));
    await until("two polls are aborted", () => polls[0]!.signal.aborted && polls[1]!.signal.aborted);
    await ping(client);
    assert(!polls[2]!.signal.aborted);
    client.connection.close();
    await until("the last poll is aborted", () => polls[2]!.signal.aborted);
  });

  test("keeps a connection whose client cancels 2,000 long polls, and ends each of them", async () => {
    using _ = withoutStackTraces();
    let begun = 0;
    let ended = 0;
    let newestId = 1;
    const change = Promise.withResolvers<void>();
    await using port = openPort(transport, (exchange) => {
      if (exchange.url.endsWith("/kept")) return change.promise.then(() => text(200, "changed"));
      begun++;
      exchange.onEnd = () => ended++;
      return untilDisconnected(exchange);
    });
    const client = await port.connect("h2");
    await client.send(PREFACE + request(1, "GET", "/kept"));
    await ping(client);
    await client.send(frame(SETTINGS, ACK, 0));
    // All 200 streams are in use, so each new poll needs the place of the one that was cancelled just before it.
    let ids = Array.from({ length: 199 }, () => newestId += 2);
    await client.send(ids.map((id) => request(id, "GET")).join(""));
    for (let cancelled = 0;; cancelled += ids.length) {
      await client.receive(() =>
        goaways(client).length > 0 || (begun === cancelled + ids.length && ended === cancelled)
      );
      assertEquals(goaways(client), []);
      if (cancelled >= 2000) break;
      const old = ids;
      ids = old.map(() => newestId += 2);
      await client.send(ids.map((id, index) => reset(old[index]!, CANCEL) + request(id, "GET")).join(""));
    }
    // A reset can also cross its response, and then names a closed stream.
    await client.send(reset(3, CANCEL).repeat(2000));
    await ping(client);
    change.resolve();
    await client.receive(/changed/);
    assertEquals(goaways(client), []);
    assertEquals(framesOf(client.received, 3), []);
  });

  test("sends GOAWAY to a client that resets 1,500 requests as it sends them", async () => {
    await using port = openPort(transport, untilDisconnected);
    const client = await port.connect("h2");
    const ids = Array.from({ length: 1500 }, (_, index) => 2 * index + 1);
    await client.send(
      PREFACE + request(1, "GET") + ids.map((id) => request(id + 2, "GET") + reset(id + 2, CANCEL)).join(""),
    );
    await client.receive(() => goaways(client).length);
  });

  test("streams a body, breaks a failed one off, and cancels an abandoned one", async () => {
    let stream = streamed();
    await using port = openPort(transport, () => stream.response);
    const client = port.http2Client();
    for (const ending of ["complete", "failed", "abandoned"]) {
      stream = streamed();
      const reader = (await fetch(port.url, { client })).body!.getReader();
      stream.write("part");
      assertEquals(new TextDecoder().decode((await reader.read()).value), "part");
      if (ending === "complete") {
        stream.controller.close();
        assert((await reader.read()).done);
      } else if (ending === "failed") {
        stream.controller.error(new Error("planted"));
        await assertRejects(() => reader.read(), Error);
      } else await reader.cancel();
    }
    await until("the abandoned stream is cancelled", () => stream.isCancelled);
  });

  test("resets a stalled download that must give way, and keeps the connection", async () => {
    let download: Exchange | undefined;
    await using port = openPort(transport, (exchange) => (download = exchange, withBody(200, "x".repeat(1e6), {})));
    const client = await port.connect("h2");
    await client.send(PREFACE + request(1, "GET"));
    await client.receive(() => client.received.length > 65_535);
    await until("the download waits for its client", () => download!.idleSinceMs < Infinity);
    let hasEnded = false;
    download!.onEnd = () => hasEnded = true;
    download!.evict();
    await client.receive(() => framesOf(client.received, 1).at(-1)?.type === RST_STREAM);
    await until("the exchange has ended", () => hasEnded);
    await ping(client);
  });

  test("delivers an early refusal of a large upload", async () => {
    const refusals: Record<string, typeof echo> = {
      401: () => Promise.resolve(text(401, "no token")),
      413: echo,
      503: () => Promise.resolve(text(503, "busy", { connection: "close" })),
    };
    await using port = openPort(transport, (exchange) => refusals[exchange.url.slice(-3)]!(exchange));
    const client = port.http2Client();
    const body = new Uint8Array(3_000_000);
    for (const status of Object.keys(refusals)) {
      const response = await fetch(`${port.url}/${status}`, { client, method: "PUT", body });
      assertEquals([`${response.status}`, (await response.text()).endsWith("\n")], [status, true]);
    }
  });
}
