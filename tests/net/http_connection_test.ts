import { HttpConnection } from "../../src/net/http_connection.ts";
import { assertEquals } from "../assert.ts";

/** Resolves with `null` if the response is rejected. */
function parse(response: string, size: number) {
  const bytes = new TextEncoder().encode(response);
  async function* input() {
    for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
  }
  const stream = { address: null as never, input: input(), write: () => Promise.resolve(), close() {} };
  return new HttpConnection(stream).post(new URL("http://localhost/"), [], "", () => {}).catch(() => null);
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
  assertEquals(await parse("SSH-2.0\r\n\r\n", 3), null);
  assertEquals(await parse("HTTP/1.1 200\r\ntransfer-encoding: chunked\r\n\r\n-1\r\n\r\n0\r\n\r\n", 3), null);
});
