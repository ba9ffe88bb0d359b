import { Random } from "../../../src/machine/define/random.ts";
import { HttpConnection } from "../../../src/system/net/http_connection.ts";
import { assert, assertEquals } from "../../assert.ts";

/** Resolves with `null` if the response is rejected. */
function parse(response: string, size: number) {
  const bytes = new TextEncoder().encode(response);
  async function* input() {
    for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
  }
  const stream = { address: null as never, input: input(), write: () => Promise.resolve(), close() {} };
  return new HttpConnection(stream).post(new URL("http://localhost/"), [], "", () => {}).catch((error) => {
    assert(/not HTTP|closed|too large/.test(error.message), error.message);
    return null;
  });
}

Deno.test("an HTTP response is read however it is split, and rejected wherever it is cut off", async () => {
  for (
    const response of [
      "HTTP/1.1 200 OK\r\nX-Content-Length: 1\r\nContent-Length: 4\r\n\r\né\nb",
      "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200\r\nTransfer-Encoding: chunked\r\n\r\n3;x\r\né\n\r\n1\r\nb\r\n0\r\nA: b\r\n\r\n",
    ]
  ) {
    for (let size = 1; size < response.length; size++) {
      assertEquals(await parse(response, size), [200, "é\nb"]);
      assertEquals(await parse(response.slice(0, size), 7), null);
    }
  }
  assertEquals(await parse("HTTP/1.0 502 Bad Gateway\r\n\r\ndown", 3), [502, "down"]);
});

const CHUNKED = "HTTP/1.1 200\r\ntransfer-encoding: chunked\r\n\r\n";

Deno.test("an HTTP response is rejected if its length is ambiguous, or if it takes too much memory", async () => {
  for (
    const response of [
      "SSH-2.0\r\n\r\n",
      ...["-1\r\n", "1x\r\na", "1\r\nab"].map((chunk) => `${CHUNKED}${chunk}\r\n0\r\n\r\n`),
      ...["-1", "1, 2", "1\r\ncontent-length: 2"].map((length) =>
        `HTTP/1.1 200\r\ncontent-length: ${length}\r\n\r\nab`
      ),
      `HTTP/1.1 200\r\n${"a: b\r\n".repeat(1e4)}\r\n`,
      `${"HTTP/1.1 100\r\n\r\n".repeat(1e4)}HTTP/1.1 200\r\n\r\n`,
      `${CHUNKED}${"1\nx\n".repeat(1e5)}0\n\n`,
    ]
  ) assertEquals(await parse(response, 1000), null, response.slice(0, 80));
});

Deno.test("a randomly damaged HTTP response gives the same result however it is split", async () => {
  const random = new Random(1);
  const junk = ["", "\r", "\n", "\r\n", "0", "f".repeat(300), ";", ":", " ", "\0", "é", CHUNKED, "content-length: 3\n"];
  for (let round = 0; round < 500; round++) {
    let text = random.pick([`${CHUNKED}2\r\nab\r\n0\r\n\r\n`, "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nab"]);
    do {
      const at = random.below(text.length);
      text = text.slice(0, at) + random.pick(junk) + text.slice(at + random.below(3));
    } while (random.chance(0.5));
    assertEquals(await parse(text, 3 + random.below(9)), await parse(text, Infinity), text);
  }
});
