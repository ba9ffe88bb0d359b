// HTTP/1.1 as it is on the wire.
import { MAX_UPDATE_BYTES } from "../../../src/store/limits.ts";
import { bodyOf } from "../../../src/server/http/requests.ts";
import { notModified, text, withBody } from "../../../src/server/http/responses.ts";
import type { Exchange } from "../../../src/server/http/connections/exchange.ts";
import { assert, assertEquals, assertMatch } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { until } from "../../support/until.ts";
import { serveInMemory } from "./memory_connection.ts";
import { echo, openPort, streamed, TRANSPORTS, untilDisconnected } from "./port.ts";

const head = (line: string, ...fields: string[]) => [`${line} HTTP/1.1`, "Host: a", ...fields, "", ""].join("\r\n");
const CHUNKED = head("PUT /k", "Transfer-Encoding: chunked");
const NEXT = head("GET /next");

/** The statuses, and what `echo` has answered. */
const summaryOf = (output: string) => output.match(/(?<=HTTP\/1\.[01] )\d{3}|<.*?>/gs)?.join(" ") ?? "";

const ACCEPTED: Record<string, readonly [request: string, answer: string]> = {
  "no Host": ["GET /k HTTP/1.1\r\n\r\n", "<GET /k >"],
  "bare line feeds": ["GET /k HTTP/1.1\nHost: a\n\n", "<GET /k >"],
  "leading empty lines": [`\r\n\r\n${head("GET /k")}`, "<GET /k >"],
  "an absolute target": [head("GET http://a/k"), "<GET /k >"],
  "an asterisk": [head("OPTIONS *"), "<OPTIONS /* >"],
  "an unescaped query": [head('GET /k?x="{|}"'), "<GET /k >"],
  "a header beyond ASCII": [head("GET /k", "X: \xe9\x85"), "<GET /k >"],
  "HTTP/1.0 with keep-alive": ["GET /k HTTP/1.0\r\nConnection: Keep-Alive\r\n\r\n", "<GET /k >"],
  "no length": [head("PUT /k"), "<PUT /k >"],
  "a repeated length": [`${head("PUT /k", "Content-Length: 1", "content-length:1 ")}a`, "<PUT /k a>"],
  "a body like a head's end": [`${head("PUT /k", "Content-Length: 4")}\r\n\r\n`, "<PUT /k \r\n\r\n>"],
  "chunks with extensions and trailers": [
    `${CHUNKED}2;x=1\r\nab\r\nA \r\n0123456789\r\n0\r\nT: 1\r\n\r\n`,
    "<PUT /k ab0123456789>",
  ],
  "no chunks": [`${CHUNKED}0\r\n\r\n`, "<PUT /k >"],
  "Java's offer of h2c": [
    head("PUT /k", "Connection: Upgrade, HTTP2-Settings", "Upgrade: h2c", "HTTP2-Settings: AA", "Content-Length: 1") +
    "a",
    "<PUT /k a>",
  ],
};

const MALFORMED: Record<string, string> = {
  "two hosts": head("GET /k", "Host: b"),
  "a path that is not UTF-8": head("GET /\xe9"),
  "a space in the path": head("GET /a b"),
  "two spaces": head("GET  /k"),
  "another version": "GET /k HTTP/1.2\r\n\r\n",
  "a folded header": head("GET /k", "X: a", " b"),
  "a space before the colon": head("GET /k", "X : a"),
  "a control character": head("GET /k", "X: a\x01"),
  "a bare carriage return": head("GET /k", "X: a\rContent-Length: 1"),
  "500 headers": head("GET /k", ...Array(500).fill("X: a")),
  "a long head": head("GET /k", `X: ${"a".repeat(70_000)}`),
  "a length and chunks": `${head("PUT /k", "Transfer-Encoding: chunked", "Content-Length: 5")}0\r\n\r\n`,
  "another encoding": head("PUT /k", "Transfer-Encoding: identity"),
  "two lengths": `${head("PUT /k", "Content-Length: 1", "Content-Length: 2")}ab`,
  "a signed length": `${head("PUT /k", "Content-Length: +1")}a`,
  "a chunk without a size": `${CHUNKED}zz\r\nab\r\n0\r\n\r\n`,
  "a chunk that is too long": `${CHUNKED}1\r\nab\r\n0\r\n\r\n`,
  "a bare line feed after a chunk's size": `${CHUNKED}1\na\r\n0\r\n\r\n`,
  "endless trailers": `${CHUNKED}0\r\n${"T: 1\r\n".repeat(12_000)}\r\n`,
  "a TLS handshake": "\x16\x03\x01\x02\x00\x01\x00",
};

Deno.test("two pipelined requests get the same answers however the input is split into reads", async () => {
  for (const [name, [request, answer]] of Object.entries(ACCEPTED)) {
    const input = request + NEXT;
    for (const pieces of [[...input], ...[...input].map((_, at) => [input.slice(0, at), input.slice(at)])]) {
      const output = await serveInMemory(pieces, echo);
      assertEquals(summaryOf(output), `200 ${answer} 200 <GET /next >`, `${name}, split at ${pieces[0]!.length}`);
    }
  }
});

Deno.test("a malformed request gets 400, and nothing behind it is served", async () => {
  for (const [name, request] of Object.entries(MALFORMED)) {
    for (const pieces of [[request + NEXT], (request + NEXT).match(request.length < 999 ? /./gs : /.{1,999}/gs)!]) {
      const output = await serveInMemory(pieces, echo);
      assertEquals([summaryOf(output), output.includes("connection: close")], ["400", true], name);
    }
  }
});

Deno.test("a request that is cut off at any byte is not served", async () => {
  for (const [name, [request]] of Object.entries(ACCEPTED)) {
    for (let at = 0; at < request.length; at++) {
      assertMatch(summaryOf(await serveInMemory([request.slice(0, at)], echo)), /^(503)?$/, `${name}, at ${at}`);
    }
  }
});

Deno.test("a body that the route does not read is skipped, and never taken for a request", async () => {
  const bodies = [
    head("PUT /k", `Content-Length: ${NEXT.length}`) + NEXT,
    `${CHUNKED}${NEXT.length.toString(16)}\r\n${NEXT}\r\n0\r\n\r\n`,
  ];
  const handler = (request: Exchange) => request.method === "PUT" ? text(405, "no") : echo(request);
  for (const request of bodies) {
    assertEquals(summaryOf(await serveInMemory([request + head("GET /k")], handler)), "405 200 <GET /k >");
  }
});

Deno.test("HTTP/1.0 and Connection: close end the connection after one response", async () => {
  for (const request of ["GET /k HTTP/1.0\r\n\r\n", head("GET /k", "Connection: TE, Close")]) {
    assertEquals(summaryOf(await serveInMemory([request + NEXT], echo)), "200 <GET /k >");
  }
});

Deno.test("a response states its length in bytes, and has no content after HEAD or with 304", async () => {
  const answer = (method: string, body: string) => serveInMemory([head(`${method} /`)], () => withBody(200, body, {}));
  for (const count of [1, 100_000]) {
    const expected = `HTTP/1.1 200 OK\r\ncache-control: no-store\r\ncontent-length: ${2 * count}\r\n\r\n`;
    assertEquals(await answer("GET", "é".repeat(count)), expected + "\xc3\xa9".repeat(count));
    assertEquals(await answer("HEAD", "é".repeat(count)), expected);
  }
  assertMatch(await serveInMemory([NEXT], () => notModified('"1"')), /^HTTP\/1.1 304 .*\r\netag: "1"\r\n\r\n$/s);
});

Deno.test("a streamed response to HEAD is cancelled, so that it releases its resources", async () => {
  const stream = streamed();
  assertMatch(await serveInMemory([head("HEAD /")], () => stream.response), /chunked\r\n\r\n$/);
  assert(stream.isCancelled);
});

for (const transport of TRANSPORTS) {
  systemTest(`a ${transport} port answers pipelined requests in order`, async () => {
    await using port = openPort(transport, echo);
    const client = await port.connect();
    const cases = Object.values(ACCEPTED);
    await client.send(cases.map(([request]) => request).join("") + head("GET /last", "Connection: close"));
    assertEquals(
      summaryOf(await client.rest()),
      `200 ${cases.map(([, answer]) => answer).join(" 200 ")} 200 <GET /last >`,
    );
  });

  systemTest(`a ${transport} port sends 100 Continue, and its 413 reaches a client that keeps sending`, async () => {
    await using port = openPort(transport, echo);
    const client = await port.connect();
    await client.send(head("PUT /k", "Expect: 100-continue", "Content-Length: 3000000"));
    await client.receive(/^HTTP\/1.1 100 Continue\r\n\r\n$/);
    await client.send("x".repeat(3_000_000) + NEXT);
    assertEquals(summaryOf(await client.receive(/next >/)), "100 413 200 <GET /next >");
  });

  systemTest(`a ${transport} port limits the pipelined input that it buffers during a long poll`, async () => {
    const { promise, resolve } = Promise.withResolvers<void>();
    let requests = 0;
    await using port = openPort(transport, (request) => {
      if (requests++ > 0) return text(200, "<second>", { connection: "close" });
      return Promise.race([untilDisconnected(request), promise.then(() => text(200, "<first>"))]);
    });
    const client = await port.connect();
    await client.send(NEXT);
    await until("the poll has arrived", () => requests);
    await client.flood(NEXT.repeat(2000));
    assertEquals(requests, 1);
    resolve();
    await until("the next request is served", () => requests === 2);
  });

  systemTest(`a long poll on a ${transport} port notices that its client leaves`, async () => {
    let poll: Exchange | undefined;
    await using port = openPort(transport, (request) => bodyOf(request).then(() => untilDisconnected(poll = request)));
    for (const request of [NEXT, NEXT + NEXT, `${CHUNKED}1\r\na\r\n0\r\n\r\n`]) {
      using client = await port.connect();
      poll = undefined;
      await client.send(request);
      const { signal } = await until("the poll has arrived", () => poll);
      assert(!signal.aborted);
      client.connection.close();
      await until("the poll is aborted", () => signal.aborted);
    }
  });

  systemTest(`a ${transport} port streams in chunks, and ends only a complete stream with the last chunk`, async () => {
    let stream = streamed();
    await using port = openPort(transport, () => stream.response);
    for (const ending of ["complete", "failed", "abandoned"]) {
      stream = streamed();
      const client = await port.connect();
      await client.send(head("GET /", "Connection: close"));
      await client.receive(/chunked\r\n.*\r\n\r\n$/s);
      for (const part of ["", "0123456789"]) stream.write(part);
      await client.receive(/\r\n\r\na\r\n0123456789\r\n$/);
      if (ending === "complete") stream.controller.close();
      else if (ending === "failed") stream.controller.error(new Error("planted"));
      else client.connection.close();
      assertEquals((await client.rest()).endsWith("0\r\n\r\n"), ending === "complete", ending);
    }
    await until("the abandoned stream is cancelled", () => stream.isCancelled);
  });

  systemTest(`closing a ${transport} port ends idle connections, and answers the requests in progress`, async () => {
    const { promise, resolve } = Promise.withResolvers<void>();
    let requests = 0;
    await using port = openPort(transport, (request) => requests++ ? promise.then(() => echo(request)) : echo(request));
    const idle = await port.connect();
    const busy = await port.connect();
    await idle.send(NEXT);
    await idle.receive(/next >/);
    await busy.send(head("GET /k") + NEXT);
    await until("the request has arrived", () => requests === 2);
    const closed = port.close();
    await idle.rest();
    resolve();
    assertMatch(await busy.rest(), /connection: close\r\n\r\n<GET \/k >$/);
    await closed;
    assertEquals(requests, 2);
  });
}

systemTest(
  "closed connections give their read buffers back, so that later ones still read in large pieces",
  async () => {
    await using port = openPort("plain", async ({ body }) => {
      let largest = 0;
      for await (const part of body!) largest = Math.max(largest, part.length);
      return text(200, `${largest}`);
    });
    let output = "";
    for (let count = 0; count < 80; count++) {
      using client = await port.connect();
      await client.send(head("PUT /k", "Content-Length: 200000", "Connection: close") + "x".repeat(200_000));
      output = await client.rest();
    }
    assert(Number(output.split("\r\n\r\n")[1]) > 2048, output);
  },
);

for (const transport of TRANSPORTS) {
  systemTest(`a ${transport} port announces a close if the unread body may be too long to skip`, async () => {
    await using port = openPort(transport, (request) => request.method === "POST" ? text(405, "no") : echo(request));
    const part = "x".repeat(MAX_UPDATE_BYTES + 1);
    const requests = [
      [head("PUT /k", "Content-Length: 20000000") + part, "413", true],
      [`${CHUNKED}ffffff\r\n${part}`, "413", true],
      [head("POST /k", "Content-Length: 20000000"), "405", true],
      [head("PUT /k", `Content-Length: ${part.length}`) + part, "413", false],
    ] as const;
    for (const [request, status, closes] of requests) {
      using client = await port.connect();
      await client.send(request);
      const output = await client.receive(/\r\n\r\n/);
      assertEquals([summaryOf(output), output.includes("connection: close")], [status, closes]);
      if (!closes) await client.send(NEXT).then(() => client.receive(/<GET \/next >/));
    }
  });
}
