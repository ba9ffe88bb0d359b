// `deno task record`: runs a release and records its API, responses and files in a new folder, for compatibility tests.
//
//   deno task record NAME              this checkout
//   deno task record NAME CHECKOUT     another checkout
import { type CommandLine, type Datagram, type Exchange, request, TRACE, UdpProbe } from "./conversation.ts";
import { exportChecksOf, programsOf, verifyPrograms } from "./exports.ts";

/** The ports of the configuration: nodes A, B and C, and the HTTP service of A. */
const PORTS = [21_234, 21_235, 21_236];
const HTTP_PORT = 21_237;
const CLUSTER = "recorded";

/** The recorder plays node B itself, to record peer messages. */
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

const WITH_OPTIONS = [
  ...["serve", "propose", "get", "watch", "elect", "status", "doctor", "explain", "remove", "init"],
  ...["demo", "lab", "sim", "check", "bench", "backup", "restore", "secret"],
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
  [{ operation: "explain", instanceNumber: 3 }],
  [{ operation: "explain", instanceNumber: 1_000_000 }],
  [{ operation: "remove", member: "D", memory: "d1", timeoutMs: 4000 }],
  [{ operation: "get", local: "yes", timeoutMs: 4000 }],
  [{ operation: "unknown" }],
];

const WRONG_CLUSTER = ["other", [{ operation: "open" }]] as const;

const proposalId = { number: 1000, node: "B" };
/** `here` is the current instance of A. */
const PEER = (here: number): readonly object[] => [
  { type: "join", memory: "b1", address: `127.0.0.1:${PORTS[1]}`, instead: null },
  { type: "sync", instanceNumber: 0 },
  { type: "position_request", poll: 7 },
  { type: "prepare", instanceNumber: here, proposalId },
  { type: "prepare", instanceNumber: here, proposalId: { number: 1, node: "B" } },
  { type: "accept", instanceNumber: here, proposalId, value: { updates: [{ value: "B", session: session(9) }] } },
];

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
if (name === undefined) throw new Error("usage: deno task record NAME [CHECKOUT]");
const checkout = await Deno.realPath(given);
const folder = new URL(`./${name}/`, import.meta.url);
await Deno.mkdir(new URL("programs/", folder), { recursive: true });

const nodes = Object.fromEntries(["A", "B", "C"].map((node, i) => [node, { host: "127.0.0.1", port: PORTS[i] }]));
await write("paxos.json", { cluster: CLUSTER, nodes, stateDir: "state", leaseWindowMs: 1000 });
const running = RUNNING.map((node) => {
  const http = node === "A" ? ["--http", String(HTTP_PORT)] : [];
  return paxos("serve", node, "--quiet", ...http).spawn();
});
await write("commands.json", await recordCommands());
const datagrams = await recordClient();
const http: Exchange[] = [];
for (const each of HTTP) http.push(await request(`http://127.0.0.1:${HTTP_PORT}`, each));
await write("http.json", http);
await write("datagrams.json", [...datagrams, ...await recordPeer()]);
await write("value.json", JSON.parse(await outputOf("get", "--json")));

// Record the files of both a clean shutdown and a crash.
for (const [index, signal] of (["SIGTERM", "SIGKILL"] as const).entries()) {
  running[index]!.kill(signal);
  await running[index]!.status;
  await Deno.remove(new URL(`state/${CLUSTER}/${RUNNING[index]}.lock`, folder));
}

await recordFullCluster();
await write("options.json", await recordOptions());
await Deno.writeTextFile(new URL("exports.ts", folder), await exportChecksOf(checkout));
for (const [file, text] of await programsOf(checkout)) {
  await Deno.writeTextFile(new URL(`programs/${file}`, folder), text);
}
await verifyPrograms(checkout, folder);

/** A cluster writes its newest state format only after every member has announced support, so this runs all three. */
async function recordFullCluster(): Promise<void> {
  const servers = Object.keys(nodes).map((node) => paxos("serve", node, "--quiet", "--state-dir", "full").spawn());
  try {
    const values = { "primary": "db-1 ü €", "flags/dark": "on", "empty": "", "lines": "a\r\nb\n" };
    await succeed("propose", "A", "unnamed");
    for (const [key, value] of Object.entries(values)) await succeed("propose", "B", value, "--key", key);
    // Protocol version 1 refuses a value of this size, so the write also proves that the cluster has upgraded.
    await succeed("propose", "C", "x".repeat(31_000), "--key", "large");
    await succeed("propose", "C", "--delete", "--key", "large");
    await succeed("backup", "backup.json");
    await write("values.json", { "": "unnamed", ...values });
  } finally {
    for (const [index, server] of servers.entries()) server.kill(index === 0 ? "SIGTERM" : "SIGKILL");
    await Promise.all(servers.map(({ status }) => status));
  }
  for (const node of Object.keys(nodes)) await Deno.remove(new URL(`full/${CLUSTER}/${node}.lock`, folder));
}

/** Retries a command while the cluster is starting. */
async function succeed(...args: readonly string[]): Promise<void> {
  const deadlineMs = performance.now() + 30_000;
  while (!(await paxos(...args).output()).success) {
    if (performance.now() > deadlineMs) throw new Error(`paxos ${args[0]} kept failing for 30 s`);
  }
}

async function recordCommands(): Promise<CommandLine[]> {
  const commands = [];
  for (const args of COMMANDS) {
    const { code, stdout } = await paxos(...args).output();
    commands.push({ args, code, printed: new TextDecoder().decode(stdout) });
  }
  return commands;
}

async function recordClient(): Promise<Datagram[]> {
  using client = new UdpProbe(PORTS[0]!);
  const datagrams: Datagram[] = [];
  for (const [cluster, requests] of [...CLIENT.map((requests) => [CLUSTER, requests] as const), WRONG_CLUSTER]) {
    const numbered = requests.map((request, i) => ({ ...request, requestId: `r${datagrams.length}.${i}` }));
    const sent = JSON.stringify({ cluster, requests: numbered });
    datagrams.push({ sent, answer: await client.ask(sent) });
  }
  return datagrams;
}

async function recordPeer(): Promise<Datagram[]> {
  using peer = new UdpProbe(PORTS[0]!, PORTS[1]);
  const [status] = JSON.parse(await outputOf("status", "A", "--json"));
  const datagrams: Datagram[] = [];
  for (const message of PEER(status.node_instance_number)) {
    const sent = JSON.stringify({ cluster: CLUSTER, from: "B", leaseWindowMs: 0, message });
    datagrams.push({ sent, answer: await peer.ask(sent) });
  }
  return datagrams;
}

/** Returns the options of each command, such as `key VALUE` or `json`. */
async function recordOptions(): Promise<Record<string, string[]>> {
  const options: Record<string, string[]> = {};
  for (const command of WITH_OPTIONS) {
    const lines = (await outputOf("help", command)).matchAll(/^ {2}--(\S+)( \S+)? {2,}/gm);
    options[command] = [...lines].map(([, option, value]) => value === undefined ? option! : `${option} VALUE`);
  }
  return options;
}

function paxos(...args: readonly string[]): Deno.Command {
  const program = [
    `--config=${checkout}/deno.json`,
    `--import-map=${checkout}/src/npm_import_map.json`,
    `${checkout}/main.ts`,
  ];
  return new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", ...program, ...args],
    ...{ cwd: folder, env: { NO_COLOR: "1" }, stdin: "null", stderr: "null" },
  });
}

async function outputOf(...args: readonly string[]): Promise<string> {
  return new TextDecoder().decode((await paxos(...args).output()).stdout);
}

async function write(file: string, content: unknown): Promise<void> {
  // `createNew` protects an existing recording.
  await Deno.writeTextFile(new URL(file, folder), JSON.stringify(content, null, 1) + "\n", { createNew: true });
}
