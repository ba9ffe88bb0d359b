/**
 * Rotates a token and the certificate of three real nodes under load:
 *
 *   deno task fault rotation [--rounds N]
 *
 * Fails if a request fails, if a stream or long poll with a valid token ends, if a retired token is accepted or keeps
 * its stream, or if a new connection gets an old certificate. Of the clients, only the library ever retries.
 *
 * @module
 */
import { once } from "node:events";
import { type ClientHttp2Session, connect } from "node:http2";
import { integerInRange, parseCommandLine } from "../../src/cli/shared/arguments.ts";
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { PaxosClient } from "../../src/client/client.ts";
import { assertEquals } from "../assert.ts";
import { Authority, servedCertificate } from "../support/certificates.ts";
import { Cluster } from "../support/cluster.ts";
import { runPaxos } from "../support/paxos_process.ts";
import { HANG_MS, sleep, until } from "../support/until.ts";
import { HttpConnection, type HttpRequest } from "./http_connection.ts";

const CLIENTS_PER_KIND = 30;
/**
 * Deno's TLS client occupies one of 32 threads for 100 ms to close a connection. Above 320 connections a second, this
 * process would run out of file descriptors. The interval allows 240.
 */
const CONNECT_INTERVAL_MS = 125;

const given = parseCommandLine(Deno.args, { options: { "rounds N": "" } });
const rounds = integerInRange("--rounds", given.rounds ?? "20", 1, 100);
const authority = new Authority();
const ca = authority.cert;
const ports = freePorts(3);
const urls = ports.map((port) => `https://127.0.0.1:${port}`);
const logged: string[] = [];
await using cluster: Cluster = await Cluster.create({
  secret: true,
  printed: (_, line) => logged.push(line),
  serveArgs: (
    name,
  ) => [
    "--quiet",
    `--http=${ports[cluster.names.indexOf(name)]}`,
    ...["tokens", "cert", "key"].map((file) => `--http-${file}=${pathOf(file)}`),
  ],
});

function pathOf(file: string): string {
  return `${cluster.directory}/${file}`;
}

/** Writes in place, as `cp` does, so that readers can see partial and mismatched files. */
async function write(files: Readonly<Record<string, string>>): Promise<void> {
  for (const [file, text] of Object.entries(files)) await Deno.writeTextFile(pathOf(file), text, { mode: 0o600 });
}

async function paxosToken(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runPaxos(["token", ...args, "--file", pathOf("tokens")]);
  assertEquals(code, 0, stderr);
  return stdout.trim();
}

function bearer(token: string): Record<string, string> {
  return { authorization: `Bearer ${token}` };
}

function put(key: string, token: string): HttpRequest {
  return { method: "PUT", path: `/values/app/${key}`, headers: bearer(token), body: "x" };
}

async function askOnce(port: number, request: HttpRequest): Promise<number | string> {
  const connection = new HttpConnection(port, ca);
  return (await connection.ask(request, rounds * HANG_MS).finally(() => connection.close())).status;
}

/** Resolves when the response begins. */
async function askHttp2(session: ClientHttp2Session, path: string, token: string) {
  const stream = session.request({ ":path": path, ...bearer(token) }).end().resume();
  const [headers] = await once(stream, "response");
  return { status: headers[":status"] as number, hasEnded: () => stream.readableEnded || stream.destroyed };
}

const counts: Record<string, { requests: number; failed: number }> = {};
const inFlight = new Set<Promise<unknown>>();
let isRunning = true;

/** Returns whether the result is the expected one. */
function count(kind: string, result: unknown, expected: unknown = 200): boolean {
  const row = counts[kind] ??= { requests: 0, failed: 0 };
  row.requests++;
  if (result !== expected && ++row.failed <= 3) console.error(`${kind}: got ${result} instead of ${expected}`);
  return result === expected;
}

async function repeat(kind: string, ask: () => Promise<unknown>, expected?: unknown): Promise<void> {
  while (isRunning) {
    const result = ask().catch(String);
    inFlight.add(result);
    const hasSucceeded = count(kind, await result, expected);
    inFlight.delete(result);
    // A closed HTTP/2 session fails without I/O. Without a pause, no timeout would ever fire.
    if (!hasSucceeded) await sleep(10);
  }
}

let token = await paxosToken("add", "app", "--write", "app/");
const watcher = await paxosToken("add", "watcher", "--read", "app/");
await write({ ...authority.issue(), ca, token });
await cluster.start();
await cluster.founded();
for (const port of ports) await until("the node serves", async () => await askOnce(port, put("end", token)) === 200);

using library = await PaxosClient.open({ urls, tokenFile: pathOf("token"), caFile: pathOf("ca") });
const connections = Array.from(
  { length: CLIENTS_PER_KIND },
  (_, index) => new HttpConnection(ports[index % ports.length]!, ca),
);
const sessions = urls.map((url) => connect(url, { ca }));
// The clients stop before the nodes, or their errors would hide the one that ended the run.
using cleanUp = new DisposableStack();
cleanUp.defer(() => {
  isRunning = false;
  for (const session of sessions) session.destroy();
  for (const connection of connections) connection.close();
});
const streams = await Promise.all(sessions.map((session) => askHttp2(session, "/events", watcher)));
const longPolls = await Promise.all(connections.map(async (connection) => {
  const read = { method: "GET", path: "/v1/kv/app/end", headers: bearer(watcher) } as const;
  const first = await connection.ask(read, HANG_MS);
  return { ...read, path: `${read.path}?wait=10m&index=${"header" in first && first.header("x-consul-index")}` };
}));
const clients = connections.flatMap(({ port }, index) => [
  repeat("writes on new connections", async () => {
    const [status] = await Promise.all([askOnce(port, put("new", token)), sleep(CONNECT_INTERVAL_MS)]);
    return status;
  }),
  repeat(
    "writes on kept HTTP/1.1 connections",
    async () => (await connections[index]!.ask(put("kept", token), HANG_MS)).status,
  ),
  repeat(
    "reads on kept HTTP/2 connections",
    async () => (await askHttp2(sessions[ports.indexOf(port)]!, "/values/app/end", token)).status,
  ),
  repeat("writes of the library", async () => (await library.kv.put("app/library", "x")).outcome, "chosen"),
  askOnce(port, longPolls[index]!).then((status) =>
    count("long polls across all rounds", isRunning ? `an early ${status}` : status)
  ),
]);

for (let round = 1; round <= rounds; round++) {
  const old = token;
  const oldStreams = await Promise.all(sessions.map((session) => askHttp2(session, "/events", old)));
  const certificate = authority.issue();
  await write(certificate);
  token = await paxosToken("rotate", "app");
  await write({ token });
  // Like an operator, wait until the application has stopped using the old token.
  await Promise.all(inFlight);
  for (const { hasEnded } of oldStreams) count("streams until their token is retired", hasEnded(), false);
  await paxosToken("retire", "app");
  await until("the retired token's streams end", () => oldStreams.every(({ hasEnded }) => hasEnded()));
  for (const port of ports) {
    count("refusals of a retired token", await askOnce(port, put("old", old)), 401);
    await until("the new certificate is served", async () => await servedCertificate(port, ca) === certificate.cert);
  }
}

isRunning = false;
assertEquals(await askOnce(ports[0]!, { ...put("end", token), body: "end" }), 200);
await Promise.all(clients);
for (const { hasEnded } of streams) count("streams across all rounds", hasEnded(), false);
console.table(counts);
assertEquals(logged.filter((line) => line.includes("keeps its previous")), []);
const failed = Object.values(counts).reduce((sum, row) => sum + row.failed, 0);
console.log(`${rounds} rotations of the token and the certificate: ${failed} failed requests`);
Deno.exitCode = failed === 0 ? 0 : 1;
