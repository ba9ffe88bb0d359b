// Runs a release and records its API, responses and files in a new folder, for the tests of later releases.
//
//   deno task generate record NAME              this checkout
//   deno task generate record NAME CHECKOUT     another checkout
import { readdirSync } from "node:fs";
import { fromFileUrl } from "@std/path";
import { PaxosClient } from "../../src/client/client.ts";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { Checkout, CLUSTER, NODES } from "./checkout.ts";
import { type CommandLine, type Datagram, type Exchange, request, TRACE, UdpProbe } from "./conversation.ts";
import { itemOf, storedIn } from "./expected.ts";
import { programsOf, verifyPrograms } from "./exports.ts";
import { callNewCluster, makeCalls } from "./store_calls.ts";
import { contentsOf } from "./store_contents.ts";
import { lastingContents, MORE_STORE_CALLS, STORE_CALLS } from "./store_script.ts";

/** Node B never starts. */
const RUNNING = ["A", "C"];

const COMMANDS: readonly (readonly string[])[] = [
  ["propose", "A", "hello"],
  ["propose", "C", "two words", "--expect", "hello", "--json", "--timeout", "4"],
  ["propose", "A", "x", "--expect", "other"],
  ["propose", "A", "x", "--expect-none", "--json"],
  ["propose", "A", "on", "--key", "dark-mode", "--expect-none"],
  ["propose", "A", "--delete", "--key", "dark-mode"],
  ["propose", "C", "db-1 ü €", "--key", "primary"],
  ["propose", "A", "x", "--unknown"],
  ["propose", "A"],
  ["get"],
  ["get", "A", "--local"],
  ["get", "--key", "primary", "--json"],
  ["get", "--key", "absent"],
  ["get", "--all", "--json"],
  ["get", "--all"],
  ["get", "nobody"],
  ["explain", "3", "--json"],
  ["status", "--json"],
  ["remove", "nobody"],
  ["sim", "--seeds", "2", "--json"],
  ["check", "--bug", "first-accepted-wins", "--json", "--trace", TRACE],
  ["explain", "1", "--json", "--trace", TRACE],
  ["elect", "host-1", "--key", "job", "--once", "1", "--", "true"],
  ["elect", "host-1", "--key", "lead", "--ttl", "2", "--", "sh", "-c", "exit 7"],
  ["get", "--all"],
  ["unknown"],
];

const session = (number: number) => [0, "recorded", number];
const CLIENT: readonly (readonly object[])[] = [
  [{ operation: "open" }],
  [{ operation: "propose", update: { value: "blue", session: session(1) }, timeoutMs: 4000 }],
  [{ operation: "propose", update: { value: "blue", session: session(1) }, timeoutMs: 4000 }],
  [{ operation: "propose", update: { value: "x", expect: "green", session: session(2) }, timeoutMs: 4000 }],
  [{ operation: "propose", update: { value: "x", expectInstance: 0, session: session(3) }, timeoutMs: 4000 }],
  [{ operation: "propose", update: { value: "1", key: "one", session: session(4) }, timeoutMs: 4000 }],
  [{ operation: "propose", update: { value: null, key: "one", session: session(5) }, timeoutMs: 4000 }],
  [{ operation: "propose", update: { value: "x", session: session(1) }, timeoutMs: 4000 }],
  [{ operation: "get", local: false, timeoutMs: 4000 }],
  [{ operation: "get", local: true, timeoutMs: 4000 }, { operation: "get", key: "*", local: true, timeoutMs: 4000 }],
  [{ operation: "watch", from: 0, timeoutMs: 4000 }],
  [{ operation: "watch", from: 0, key: "primary", timeoutMs: 4000 }],
  [{ operation: "status", reach: false }],
  [{ operation: "status", reach: true }],
  [{ operation: "explain", instanceNumber: 1 }],
  [{ operation: "explain", instanceNumber: 1_000_000 }],
  [{ operation: "remove", member: "D", memory: "d1", timeoutMs: 4000 }],
  [{ operation: "get", local: "yes", timeoutMs: 4000 }],
  [{ operation: "unknown" }],
];

const WRONG_CLUSTER = ["other", [{ operation: "open" }]] as const;

const HTTP: readonly Pick<Exchange, "method" | "path" | "headers" | "body">[] = [
  { method: "PUT", path: "/value", body: "over HTTP" },
  { method: "GET", path: "/value" },
  { method: "GET", path: "/value?local" },
  { method: "GET", path: "/value?after=0" },
  { method: "PUT", path: "/values/lock", body: "me", headers: { "if-none-match": "*" } },
  { method: "PUT", path: "/values/lock", body: "you", headers: { "if-none-match": "*" } },
  { method: "PUT", path: "/values/lock", body: "you", headers: { "if-match": '"0"' } },
  { method: "GET", path: "/values/lock" },
  { method: "GET", path: "/values" },
  { method: "DELETE", path: "/values/lock" },
  { method: "GET", path: "/values/lock" },
  { method: "GET", path: "/status" },
  { method: "GET", path: "/healthz" },
  { method: "GET", path: "/metrics" },
  { method: "GET", path: "/events" },
  { method: "POST", path: "/value", body: "x" },
  { method: "PUT", path: "/status", body: "x" },
  { method: "GET", path: "/nowhere" },
];

const [name, given = "."] = Deno.args;
if (name === undefined) throw new Error("usage: deno task generate record NAME [CHECKOUT]");
const folder = new URL(`./${name}/`, import.meta.url);
await Deno.mkdir(new URL("programs/", folder), { recursive: true });
const checkout = new Checkout(await Deno.realPath(given), fromFileUrl(folder));

await write("paxos.json", checkout.configuration);
await recordPartialCluster();
await recordFullCluster();
await recordKilledCluster();
for (const stateDir of ["state", "full", "killed"]) await recordExpectation(stateDir);
await recordExpectation("backup");
await write("store.json", await callNewCluster(checkout.path, STORE_CALLS));
await write("store_more.json", await callNewCluster(checkout.path, MORE_STORE_CALLS));
await write("options.json", await recordOptions());
for (const [file, text] of await programsOf(checkout.path)) {
  await Deno.writeTextFile(new URL(`programs/${file}`, folder), text);
}
// This also checks any hand-written programs that were put into the folder before.
await verifyPrograms(checkout.path, folder);

async function recordPartialCluster(): Promise<void> {
  await using _servers = checkout.serve(RUNNING, "state");
  // On a busy host, the first command would time out before the nodes have started.
  for (const node of RUNNING) await checkout.run("get", node, "--timeout", "60");
  const commands: CommandLine[] = [];
  for (const args of COMMANDS) commands.push({ args, ...await checkout.run(...args) });
  await write("commands.json", commands);
  const datagrams = await recordClient();
  const http: Exchange[] = [];
  for (const each of HTTP) http.push(await request(checkout.url, each));
  await write("http.json", http);
  await write("datagrams.json", datagrams);
  await write("value.json", JSON.parse(await outputOf("get", "--json")));
}

/** Records the files of all three nodes. */
async function recordFullCluster(): Promise<void> {
  // Two runs, so that the files have also been through a restart.
  for (const prefix of ["checkpoint/", "log/"]) {
    await using _servers = checkout.serve(NODES, "full");
    await checkout.awaitStore();
    for (const { call, reply } of await makeCalls(checkout, lastingContents(prefix))) {
      if (reply.code !== 0 && reply.code !== 200) throw new Error(`${JSON.stringify(call)} failed with ${reply.code}`);
    }
    if (prefix === "log/") await recordContents();
  }
  for (const node of NODES) verifyLog(node);
}

/** Records a cluster whose last acknowledged write may exist only as votes. */
async function recordKilledCluster(): Promise<void> {
  await using _servers = checkout.serve(NODES, "killed", "SIGKILL");
  await checkout.awaitStore();
  await checkout.succeed("propose", "A", "acknowledged", "--key", "a");
}

/** Stores what the release's own `recover` makes of the files or the backup, for later releases to match. */
async function recordExpectation(source: string): Promise<void> {
  using directory = temporaryDirectory("paxos-record-");
  const config = `${directory.path}/paxos.json`;
  Deno.writeTextFileSync(config, JSON.stringify({ ...checkout.configuration, stateDir: directory.path, join: true }));
  const files = (source === "state" ? RUNNING : NODES).map((node) => `${source}/${CLUSTER}/${node}.json`);
  const from = (source === "backup" ? ["backup.json"] : files).flatMap((file) => ["--from", file]);
  await checkout.succeed("recover", "A", ...from, "--config", config);
  const { rows, leases } = storedIn(`${directory.path}/${CLUSTER}/A.json`);
  await write(`${source}.expected.json`, source === "backup" ? { items: rows.map(itemOf) } : { rows, leases });
}

async function recordContents(): Promise<void> {
  const values = { "": "unnamed", "primary": "db-1 ü €", "flags/dark": "on", "empty": "", "lines": "a\r\nb\n" };
  for (const [key, value] of Object.entries(values)) {
    await checkout.succeed("propose", "B", value, ...key === "" ? [] : ["--key", key]);
  }
  await write("values.json", values);
  await checkout.succeed("backup", "backup.json");
  const client = await PaxosClient.open({ cluster: CLUSTER, nodes: checkout.nodes });
  await write("contents.json", await contentsOf(client).finally(() => client.close()));
  // A node saves a decision only with its next message, so each must propose once more.
  for (const node of NODES) await checkout.succeed("propose", node, "--delete", "--key", "absent");
}

/** Throws unless the node's files have binary values, flags and leases. */
function verifyLog(node: string): void {
  const directory = fromFileUrl(new URL(`full/${CLUSTER}/`, folder));
  const files = readdirSync(directory, { recursive: true, encoding: "utf8" })
    .filter((path) => path.startsWith(`${node}.`) && !path.endsWith(".log"));
  const text = files.map((path) => Deno.readTextFileSync(directory + path)).join("");
  for (const part of ['"binary":true', '"flags"', '"ttlMs"']) {
    if (!text.includes(part)) throw new Error(`no file of node ${node} contains ${part}`);
  }
}

async function recordClient(): Promise<Datagram[]> {
  using client = new UdpProbe(checkout.nodes.A!.port);
  const datagrams: Datagram[] = [];
  for (const [cluster, requests] of [...CLIENT.map((requests) => [CLUSTER, requests] as const), WRONG_CLUSTER]) {
    const numbered = requests.map((request, i) => ({ ...request, requestId: `r${datagrams.length}.${i}` }));
    const sent = JSON.stringify({ cluster, requests: numbered });
    datagrams.push({ sent, answer: await client.ask(sent) });
  }
  return datagrams;
}

/** Returns the options of each command and subcommand, such as `key VALUE` or `json`. */
async function recordOptions(): Promise<Record<string, string[]>> {
  const listed = (help: string) => [...help.matchAll(/^ {2}([a-z]+) {2,}/gm)].map(([, name]) => name!);
  const options: Record<string, string[]> = {};
  const commands = listed(await outputOf("help"));
  for (const command of commands) {
    const help = await outputOf("help", ...command.split(" "));
    const lines = help.matchAll(/^ {2}--(\S+)( \S+)? {2,}/gm);
    options[command] = [...lines].map(([, option, value]) => value === undefined ? option! : `${option} VALUE`);
    commands.push(...listed(/^Commands:\n[^]*?\n\n/m.exec(help)?.[0] ?? "").map((name) => `${command} ${name}`));
  }
  return options;
}

async function outputOf(...args: readonly string[]): Promise<string> {
  return (await checkout.run(...args)).printed;
}

async function write(file: string, content: unknown): Promise<void> {
  // `createNew` protects an existing recording.
  await Deno.writeTextFile(new URL(file, folder), JSON.stringify(content, null, 1) + "\n", { createNew: true });
}
