import { createPrivateKey } from "node:crypto";
import { liveStream, parseAttach } from "../../../src/cli/lab/live.ts";
import { expiryWarning } from "../../../src/server/credentials/certificate.ts";
import { Credentials } from "../../../src/server/credentials/credentials.ts";
import { bodyOf } from "../../../src/server/http/requests.ts";
import { HttpResponse, withBody } from "../../../src/server/http/responses.ts";
import type { Certificate } from "../../../src/server/http/connections/exchange.ts";
import { ConfigurationError } from "../../../src/system/platform/errors.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes, assertThrows } from "../../assert.ts";
import { paxos } from "../../cli/fake_terminal.ts";
import { systemTest } from "../../permissions.ts";
import { Authority, DAY_MS, servedCertificate } from "../../support/certificates.ts";
import { Cluster } from "../../support/cluster.ts";
import { serveHere } from "../../support/serve_here.ts";
import { until } from "../../support/until.ts";
import { hostname, listen } from "./port.ts";

const authority = new Authority();
const ok = (body = "") => withBody(200, body, {});

function filesOf(first: Certificate) {
  const directory = Deno.makeTempDirSync();
  const flags = { "http-cert": `${directory}/cert`, "http-key": `${directory}/key` };
  const write = ({ cert, key }: Certificate) => {
    Deno.writeTextFileSync(flags["http-cert"], cert);
    Deno.writeTextFileSync(flags["http-key"], key);
  };
  write(first);
  return { flags, write, [Symbol.dispose]: () => Deno.removeSync(directory, { recursive: true }) };
}

for (const http2 of [false, true]) {
  systemTest(
    `HTTP/${http2 ? 2 : 1} requests outlast a new certificate and a shutdown`,
    async () => {
      const certificate = authority.issue();
      const held: ((response: HttpResponse) => void)[] = [];
      const listener = listen(
        async (request) =>
          request.body
            ? ok(new TextDecoder().decode(await bodyOf(request)))
            : new Promise((resolve) => held.push(resolve)),
        certificate,
      );
      const { port } = listener;
      const url = `https://${hostname}:${port}`;
      const newClient = () => Deno.createHttpClient({ caCerts: [authority.cert], http1: !http2, http2 });
      {
        using client = newClient();
        const pending = fetch(url, { client });
        await until("the request has arrived", () => held.length);
        Object.assign(certificate, authority.issue());
        assertEquals(await servedCertificate(port, authority.cert), certificate.cert);
        held.pop()!(ok("late"));
        assertEquals(await (await pending).text(), "late");
        const body = Array.from({ length: 100_000 }, (_, index) => index).join();
        assertEquals(await (await fetch(url, { client, method: "PUT", body })).text(), body);
      }
      assertThrows(() => Deno.listen({ hostname, port, reusePort: Deno.build.os === "linux" }), Deno.errors.AddrInUse);

      using client = newClient();
      const last = fetch(url, { client });
      await until("the request has arrived", () => held.length);
      const closed = listener.close();
      held.pop()!(ok("drained"));
      assertEquals(await (await last).text(), "drained");
      await closed;
    },
  );
}

systemTest("an HTTPS handler sees the client's own address, and notices when it leaves", async () => {
  const { promise, resolve } = Promise.withResolvers<[Deno.Addr, AbortSignal]>();
  const listener = listen(({ signal, carrier }) => {
    resolve([carrier.link.address, signal]);
    return new Promise((answer) => signal.onabort = () => answer(ok()));
  }, authority.issue());
  const client = await Deno.connectTls({ hostname, port: listener.port, caCerts: [authority.cert] });
  await client.write(new TextEncoder().encode("GET / HTTP/1.1\r\nhost: a\r\n\r\n"));
  const [address, signal] = await promise;
  assertEquals(address, client.localAddr);
  client.close();
  await until("the request is aborted", () => signal.aborted);
  await listener.close();
});

systemTest("HTTPS stops reading from one side while the other does not read", async () => {
  const chunk = new Uint8Array(65_536);
  let bytes = 0;
  const listener = listen(
    () =>
      new HttpResponse(
        200,
        new ReadableStream({ pull: (stream) => (bytes += chunk.length, stream.enqueue(chunk)) }),
        {},
      ),
    authority.issue(),
  );
  const client = await Deno.connectTls({ hostname, port: listener.port, caCerts: [authority.cert] });
  await client.write(new TextEncoder().encode("PUT / HTTP/1.1\r\nhost: a\r\ncontent-length: 999999999\r\n\r\n"));
  await until("the response has begun", () => bytes);
  (async () => {
    while (true) await client.write(chunk).then((count) => bytes += count);
  })().catch(() => {});
  let before = 0;
  await until("both directions are blocked", () => {
    assert(bytes < 150_000_000, "more than the kernel's buffers hold");
    return before === (before = bytes);
  }, { intervalMs: 100 });
  client.close();
  await listener.close();
});

systemTest("an HTTPS port closes connections with plain, damaged or truncated input, and goes on serving", async () => {
  const listener = listen(() => ok("ok"), authority.issue());
  const { port } = listener;
  const request = new TextEncoder().encode("GET / HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n");
  const exchange = (connection: Deno.Conn) =>
    connection.write(request).then(() => new Response(connection.readable).text()).catch(() => "");
  await Promise.all(Array.from({ length: 20 }, async () => exchange(await Deno.connect({ hostname, port }))));
  using link = Deno.listen({ hostname, port: 0 });
  // The damage moves through the handshake and the request, until it lies behind them.
  for (let at = 0, response = ""; !response.endsWith("ok"); at += 37) {
    const answer = Deno.connectTls({ hostname, port: link.addr.port, caCerts: [authority.cert] }).then(exchange);
    const near = await link.accept();
    const far = await Deno.connect({ hostname, port });
    let left = at;
    const damage = new TransformStream<Uint8Array, Uint8Array>({
      transform(bytes, stream) {
        stream.enqueue(at % 2 ? bytes.slice(0, left) : bytes.map((byte, index) => index === left ? ~byte : byte));
        if ((left -= bytes.length) < 0) stream.terminate();
      },
    });
    near.readable.pipeThrough(damage).pipeTo(far.writable, { preventClose: true }).then(() => far.closeWrite()).catch(
      () => {},
    );
    await far.readable.pipeTo(near.writable).catch(() => {});
    response = await answer;
  }
  await listener.close();
});

systemTest("the lab follows a node over HTTPS, and says when it lacks the issuer or a token", async () => {
  const listener = listen(
    ({ headers }) => withBody(headers.get("authorization") === "Bearer t" ? 200 : 401, "event", {}),
    authority.issue(),
  );
  const [origin] = parseAttach(`https://${hostname}:${listener.port}`);
  for (
    const [expected, ca, token] of [["--ca-file"], ["--token-file", authority.cert], ["^event", authority.cert, "t"]]
  ) {
    let warning = "";
    const reader = liveStream(origin!, {
      ca: () => ca,
      token: () => token,
      isPrivate: true,
      warn: (text) => warning = text,
    })
      .getReader();
    const { value } = await reader.read();
    assertMatch(warning + new TextDecoder().decode(value), new RegExp(expected!));
    await reader.cancel();
  }
  await listener.close();
});

systemTest("an unusable new certificate leaves the old one in force, with one warning", () => {
  let nowMs = 10 * DAY_MS;
  const first = authority.issue(0, 90 * DAY_MS);
  const next = authority.issue(20 * DAY_MS, 90 * DAY_MS);
  using files = filesOf(first);
  const lines: string[] = [];
  const log = { warn: (text: string) => lines.push(text), reloaded: (text: string) => lines.push(text) };
  const node = new Credentials(files.flags, log, { monotonicMs: () => 0, wallMs: () => nowMs });
  const assertLogsOnce = (expected: string, { cert }: Certificate, warnings: number) => {
    for (let i = 0; i < 5; i++) node.poll();
    assertEquals([lines.length, node.certificate!.cert, node.report("A").warnings.length], [1, cert, warnings]);
    assertStringIncludes(lines.pop()!, expected);
  };
  files.write(authority.issue(0, 90 * DAY_MS));
  node.poll();
  assertEquals(node.certificate!.cert, first.cert, "the rest of the chain may follow");
  const unusable = {
    "belongs to another certificate": { ...first, cert: next.cert },
    "complete PEM chain": { ...next, cert: next.cert + authority.cert.slice(0, 200) },
    "a PEM key": { ...next, key: "" },
    "expired at 1970-01-02": authority.issue(0, DAY_MS),
    "not valid before": next,
  };
  for (const [expected, certificate] of Object.entries(unusable)) {
    files.write(certificate);
    assertLogsOnce(expected, first, 1);
  }
  nowMs = 21 * DAY_MS;
  assertLogsOnce("reloaded the certificate", next, 0);
  nowMs = 85 * DAY_MS;
  assertLogsOnce("expires within 5 days", next, 1);
  files.write({ ...first, key: next.key });
  assertThrows(() => new Credentials(files.flags, log), ConfigurationError, "Name the matching key");
});

systemTest("every layout of PEM files that Deno.serve accepts is served", async () => {
  const { cert, key } = authority.issue();
  const other = authority.issue();
  const layouts = [
    other.cert.replace(/^(?=.)/gm, "# ") + key + cert,
    (cert + key).replace(/^(?=[^-])/gm, "  "),
    (cert + key).replaceAll("\n", "\r"),
    createPrivateKey(other.key).export({ type: "sec1", format: "pem" }) + key + cert,
  ];
  for (const text of layouts) {
    using files = filesOf({ cert: text, key: text });
    const { certificate } = new Credentials(files.flags, { warn() {}, reloaded() {} });
    const listener = listen(() => ok(), certificate!);
    assertEquals(await servedCertificate(listener.port, authority.cert).finally(() => listener.close()), cert);
  }
});

systemTest("a fixed certificate stays in use, and its renewal asks for a restart", () => {
  const first = authority.issue();
  using files = filesOf(first);
  let log = "";
  const node = new Credentials({ ...files.flags, "http-fixed-cert": true }, {
    warn: (text) => log += text,
    reloaded() {},
  });
  files.write(authority.issue());
  for (let i = 0; i < 3; i++) node.poll();
  assertEquals([node.certificate!.cert, node.certificate!.isFixed], [first.cert, true]);
  assertStringIncludes(log, "Restart the node");
});

Deno.test("a certificate is reported in the last tenth of its life, but at most 30 days ahead", () => {
  for (const [days, aheadDays] of [[1, 0.1], [90, 9], [3650, 30]] as const) {
    const certificate = { cert: "", key: "", fromMs: 0, untilMs: days * DAY_MS };
    assertEquals(expiryWarning(certificate, (days - aheadDays) * DAY_MS - 1), null);
    assertMatch(expiryWarning(certificate, (days - aheadDays) * DAY_MS + 1)!, /expires/);
  }
});

systemTest("a node reports an expiring certificate, stays healthy, and serves its renewal", async () => {
  using files = filesOf(authority.issue(Date.now() - 89 * DAY_MS));
  const serveArgs = ["--dev", "--http=0", ...Object.entries(files.flags).map(([flag, path]) => `--${flag}=${path}`)];
  await using cluster = await Cluster.create();
  await using node = await serveHere(["A", "--config", cluster.configFile, ...serveArgs]);
  await until("the node warns", () => node.log.includes("certificate that expires"));
  const [url, port] = /https:\S+:(\d+)/.exec(node.log)!;
  using client = Deno.createHttpClient({ caCerts: [authority.cert] });
  const get = async (path: string) => await (await fetch(url + path, { client })).text();
  await until("the node is healthy", async () => await get("/healthz") === "ok\n");
  assertMatch(await get("/metrics"), /^paxos_credential_warnings 1$.*_expiry_timestamp_seconds \d{10}$/ms);
  for (const command of ["status", "doctor"]) {
    const { code, printed } = await paxos([command, "--config", cluster.configFile]);
    assertEquals(code, 0);
    assertMatch(`${printed}`, /node A has a certificate that expires/);
  }
  const renewed = authority.issue();
  files.write(renewed);
  await until("the node reloads", () => node.log.includes("reloaded the certificate"));
  assertEquals(await servedCertificate(Number(port), authority.cert), renewed.cert);
  assertEquals(JSON.parse(await get("/status")).credential_warnings, []);
});
