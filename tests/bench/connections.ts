// Measures how much resident memory a node needs for each HTTP connection with a waiting long poll. Needs Linux.
import { Buffer } from "node:buffer";
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { residentMiB } from "../fuzz/live_node.ts";
import { Authority } from "../support/certificates.ts";
import { Cluster } from "../support/cluster.ts";

const CONNECTIONS = 4000;
/** Time for the node to read the last requests. */
const SETTLE_MS = 3000;
const CHANGED = "the changed value";

const http1 = (path: string) => Buffer.from(`GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`);

/**
 * The preface, empty settings, and a GET on stream 1. HPACK's static table has the method, the scheme and two names.
 */
function http2(path: string): Buffer {
  const field = (index: number, value: string) => Buffer.from([index, value.length, ...Buffer.from(value)]);
  const headers = Buffer.concat([Buffer.of(0x82, 0x87), field(4, path), field(1, "localhost")]);
  const frames = [Buffer.of(0, 0, 0, 4, 0, 0, 0, 0, 0), Buffer.of(0, 0, headers.length, 1, 5, 0, 0, 0, 1), headers];
  return Buffer.concat([Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), ...frames]);
}

async function receivesChange(connection: Deno.Conn): Promise<boolean> {
  let text = "";
  for await (const bytes of connection.readable) if ((text += Buffer.from(bytes)).includes(CHANGED)) return true;
  return false;
}

/** `flags` is `null` for a plain port. */
async function kilobytesEach(flags: readonly string[] | null, protocol: "http/1.1" | "h2"): Promise<string> {
  await using cluster = await Cluster.create({ serveArgs: ["--quiet"] });
  const authority = new Authority();
  const port = freePorts(1)[0]!;
  const files = Object.entries(authority.issue()).flatMap(([name, text]) => {
    Deno.writeTextFileSync(`${cluster.directory}/${name}`, text, { mode: 0o600 });
    return [`--http-${name}`, `${cluster.directory}/${name}`];
  });
  await cluster.start("B", "C");
  await cluster.startWith("A", "--http", `${port}`, ...flags === null ? [] : [...files, ...flags]);
  const written = await cluster.client.propose("first", { key: "k", timeoutMs: 20_000 });
  if (written.outcome !== "chosen") throw new Error(`the first write is ${written.outcome}`);
  await sleep(SETTLE_MS);

  const { pid } = cluster.running.get("A")!;
  const beforeMiB = residentMiB(pid);
  const answers = [] as Promise<boolean>[];
  const address = { hostname: "127.0.0.1", port };
  for (let count = 0; count < CONNECTIONS; count++) {
    const connection = flags === null
      ? await Deno.connect(address)
      : await Deno.connectTls({ ...address, caCerts: [authority.cert], alpnProtocols: [protocol] });
    await connection.write((protocol === "h2" ? http2 : http1)(`/values/k?after=${written.instanceNumber}`));
    answers.push(receivesChange(connection).catch(() => false));
  }
  await sleep(SETTLE_MS);
  const bytes = (residentMiB(pid) - beforeMiB) * 2 ** 20;

  // Only a poll that was still waiting gets the change.
  await cluster.client.propose(CHANGED, { key: "k", timeoutMs: 20_000 });
  const timer = setTimeout(() => cluster.kill(), 20_000);
  const waiting = (await Promise.all(answers)).filter(Boolean).length;
  clearTimeout(timer);
  if (waiting < CONNECTIONS) throw new Error(`only ${waiting} of ${CONNECTIONS} polls were waiting: raise ulimit -n`);
  return `${Math.round(bytes / CONNECTIONS / 1000)} kB`;
}

console.log("| Port | HTTP/1.1 | HTTP/2 |\n| --- | --- | --- |");
console.log(`| Plain | ${await kilobytesEach(null, "http/1.1")} | |`);
for (const flags of [[], ["--http-fixed-cert"]]) {
  const cells = [await kilobytesEach(flags, "http/1.1"), await kilobytesEach(flags, "h2")];
  console.log(`| ${["HTTPS", ...flags.map((flag) => `with \`${flag}\``)].join(" ")} | ${cells.join(" | ")} |`);
}
