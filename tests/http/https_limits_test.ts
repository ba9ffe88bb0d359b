import { ConnectionLimit } from "../../src/http/connection_limit.ts";
import { HttpsListener } from "../../src/http/https_listener.ts";
import { assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { Authority } from "../support/certificates.ts";
import { until } from "../support/until.ts";

Deno.test("near the open-file limit, HTTPS keeps its busy connections and replaces only idle ones", () => {
  let [nowMs, files, warnings] = [0, 428, 0];
  const open = new Set<{ close(): void }>();
  const limit = new ConnectionLimit((atMost) => Math.min(atMost, files - 3 * open.size), () => warnings++, () => nowMs);
  const fill = () =>
    Array.from({ length: 200 }).filter(() => {
      const connection = { close: (): void => void open.delete(connection) };
      if (!limit.admit(connection)) return false;
      limit.countRequests(connection, 1);
      return open.add(connection);
    }).length;
  assertEquals(fill(), 100);
  const idle = [...open][50]!;
  limit.countRequests(idle, -1);
  assertEquals(fill(), 0);
  nowMs += 10_000;
  assertEquals([fill(), open.has(idle), open.size], [1, false, 100]);
  [nowMs, files] = [nowMs + 1000, files + 30];
  assertEquals([fill(), warnings], [10, 1]);
});

systemTest("HTTPS ends a long poll whose client keeps sending, instead of buffering without bound", async () => {
  const [authority, hostname] = [new Authority(), "127.0.0.1"];
  let request: AbortSignal | undefined;
  const listener = new HttpsListener(
    { hostname, onListen() {} },
    authority.issue(),
    ({ signal }) => new Promise((answer) => (request = signal).onabort = () => answer(new Response())),
    () => {},
  );
  const client = await Deno.connectTls({ hostname, port: listener.addr.port, caCerts: [authority.cert] });
  await client.write(new TextEncoder().encode("GET / HTTP/1.1\r\nhost: a\r\n\r\n"));
  await until("the request has arrived", () => request);
  const chunk = new Uint8Array(65_536);
  for (let bytes = 0; bytes < 17_000_000;) bytes += await client.write(chunk).catch(() => Infinity);
  await until("the request is aborted", () => request!.aborted);
  client.close();
  await listener.close();
});
