import { parseHttpAddress } from "../../../src/server/http/http_address.ts";
import { uiFiles } from "../../../src/server/http/ui_files.ts";
import { isTrustedHost } from "../../../src/server/http/cross_site.ts";
import { UsageError } from "../../../src/system/platform/errors.ts";
import { assertEquals, assertThrows } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { HttpCluster } from "./service.ts";

/** Sends a raw HTTP request and returns the status code. */
async function send(url: URL, ...lines: string[]): Promise<number> {
  using connection = await Deno.connect({ hostname: "127.0.0.1", port: Number(url.port) });
  await connection.write(new TextEncoder().encode([...lines, "Connection: close", "", ""].join("\r\n")));
  const answer = await new Response(connection.readable).text();
  return Number(answer.split(" ")[1]);
}

systemTest(
  "cross-site requests by form, fetch or DNS rebinding get 403",
  async () => {
    await using http = await HttpCluster.start({ ui: uiFiles });
    const url = new URL(http.url("/value"));
    const own = `Host: ${url.host}`;
    const from = (site: string, use: string) => [own, `Sec-Fetch-Site: ${site}`, `Sec-Fetch-Dest: ${use}`];
    const attempts: Record<string, string[]> = {
      "a form": ["POST /value HTTP/1.1", own, "Origin: http://evil.example", "Content-Length: 0"],
      "a simple fetch": ["GET /value HTTP/1.1", own, "Origin: http://evil.example", "Sec-Fetch-Site: cross-site"],
      "an image": ["GET /value HTTP/1.1", own, "Sec-Fetch-Site: cross-site", "Sec-Fetch-Dest: image"],
      "a page on another port": ["GET /value HTTP/1.1", own, "Sec-Fetch-Site: same-site"],
      "a sandboxed frame": ["GET /value HTTP/1.1", own, "Origin: null"],
      "a preflight": [
        "OPTIONS /value HTTP/1.1",
        own,
        "Origin: http://evil.example",
        "Access-Control-Request-Method: PUT",
      ],
      "a put": ["PUT /value HTTP/1.1", own, "Origin: http://evil.example", "Content-Length: 0"],
      "DNS rebinding": ["GET /value HTTP/1.1", "Host: evil.example"],
      "DNS rebinding with the port": ["PUT /value HTTP/1.1", `Host: evil.example:${url.port}`, "Content-Length: 0"],
      "a fetch from another port": ["GET /value HTTP/1.1", ...from("same-site", "empty")],
      "a link to a value": ["GET /value HTTP/1.1", ...from("cross-site", "document")],
      "the page in a frame": ["GET /ui/ HTTP/1.1", ...from("same-site", "iframe")],
      "the page's script on another site": ["GET /ui/ui.js HTTP/1.1", ...from("cross-site", "script")],
      "the page by DNS rebinding": ["GET /ui/ HTTP/1.1", "Host: evil.example"],
      "a write by the page": ["PUT /value HTTP/1.1", ...from("same-origin", "empty"), "Content-Length: 0"],
      "a value as the page's script": ["GET /value HTTP/1.1", ...from("same-origin", "script")],
      "a value as a page": ["GET /value HTTP/1.1", ...from("same-origin", "document")],
      "events": ["GET /events HTTP/1.1", own, "Origin: http://evil.example"],
    };
    for (const [name, lines] of Object.entries(attempts)) assertEquals(await send(url, ...lines), 403, name);
    assertEquals(
      await send(url, "GET /value HTTP/1.1", own, "Sec-Fetch-Site: none"),
      404,
      "typed into the address bar",
    );
    assertEquals(await send(url, "GET /value HTTP/1.1", own), 404, "and nothing was written");
    assertEquals(await send(url, "GET /status HTTP/1.1", ...from("same-origin", "empty")), 200, "a read by the page");
    assertEquals(await send(url, "GET /ui/ HTTP/1.1", ...from("cross-site", "document")), 200, "a link to the page");
    assertEquals(await send(url, "GET /ui/ui.js HTTP/1.1", own, "Origin: http://proxy"), 200, "without fetch metadata");
  },
);

Deno.test("the Host check trusts only IP addresses and dotless, reserved or configured names", () => {
  for (
    const host of [
      "127.0.0.1:9090",
      "[::1]:9090",
      "10.0.0.1",
      "localhost:1",
      "LOCALHOST",
      "node-a.example:80",
      "db1:8080",
      "a.internal",
    ]
  ) {
    assertEquals(isTrustedHost(host, ["node-a.example"]), true, host);
  }
  for (
    const host of [
      "",
      "evil.example",
      "internal.evil.example",
      "testinternal.example",
      "127.0.0.1.evil.example",
      "x@127.0.0.1",
      "127.0.0.1/x",
      "1.2.3.4 x",
    ]
  ) {
    assertEquals(isTrustedHost(host, ["node-a.example"]), false, host);
  }
});

Deno.test("--http takes a port, or a host and a port", () => {
  assertEquals(parseHttpAddress("9090"), { host: "127.0.0.1", port: 9090 });
  assertEquals(parseHttpAddress("[::]:0"), { host: "::", port: 0 });
  assertEquals(parseHttpAddress("node-a.example:80"), { host: "node-a.example", port: 80 });
  for (const text of ["", "x", "1:2:3", ":80", "65536", "http://a:1", "a b:1"]) {
    assertThrows(() => parseHttpAddress(text), UsageError, "--http is");
  }
});

systemTest("no response may be cached, and a browser may neither sniff nor embed one", async () => {
  await using http = await HttpCluster.start();
  await http.ask("PUT", "/values/k", { body: "<script>" });
  await http.ask("PUT", "/values/long", { body: "x".repeat(5000) });
  const names = ["cache-control", "cross-origin-resource-policy", "x-content-type-options"];
  for (const path of ["/values/k", "/values/long", "/v1/kv/k?raw", "/v1/kv/none", "/v1/kv/%ff", "/status", "/events"]) {
    const { headers, body } = await fetch(http.url(path), { headers: { "user-agent": "Mozilla/5.0 (Macintosh)" } });
    await body?.cancel();
    assertEquals(names.map((name) => headers.get(name)), ["no-store", "same-origin", "nosniff"], path);
    assertEquals(headers.get("content-security-policy"), "default-src 'none'; frame-ancestors 'none'", path);
  }
});
