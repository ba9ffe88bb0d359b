// HTTP/2 with and without TLS, through the runtime's client and as raw frames.
import { bodyOf } from "../../../src/server/http/requests.ts";
import { text, withBody } from "../../../src/server/http/responses.ts";
import type { Exchange } from "../../../src/server/http/connections/exchange.ts";
import { assert, assertEquals, assertRejects } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { until } from "../../support/until.ts";
import {
  CANCEL,
  DATA,
  END_STREAM,
  frame,
  framesOf,
  HEADERS,
  INTERNAL_ERROR,
  NO_ERROR,
  numberOf,
  PING,
  PREFACE,
  request,
  reset,
  RST_STREAM,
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
    const [body, exchanges] = [new Uint8Array(100_000_000), [] as Exchange[]];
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
    const [client, body] = [port.http2Client(), "x".repeat(300_000)];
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
    const [client, body] = [port.http2Client(), new Uint8Array(3_000_000)];
    for (const status of Object.keys(refusals)) {
      const response = await fetch(`${port.url}/${status}`, { client, method: "PUT", body });
      assertEquals([`${response.status}`, (await response.text()).endsWith("\n")], [status, true]);
    }
  });
}
