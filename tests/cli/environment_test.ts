// Nodes and commands that have only variables for a configuration.
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { selfCommand } from "../../src/cli/shared/self.ts";
import { platform } from "../../src/system/platform/platform.ts";
import { newSecret } from "../../src/system/security/secret.ts";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assert, assertEquals, assertMatch } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { PaxosProcess, runPaxos, SHARED_CODE_CACHE } from "../support/paxos_process.ts";
import { serveHere } from "../support/serve_here.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";

const SECRET = newSecret().trim();
const TOKEN = newSecret().trim();

function clusterIn(directory: string, [a, b]: number[] = freePorts(2)): Record<string, string> {
  return {
    PAXOS_CLUSTER: "shop",
    PAXOS_NODES: `A=127.0.0.1:${a},B=127.0.0.1:${b}`,
    PAXOS_STATE_DIR: directory,
    PAXOS_SECRET: SECRET,
  };
}

/** Checks a command's output, which must reveal no credential. */
async function prints(line: string, env: Record<string, string>, pattern: RegExp): Promise<void> {
  const { stdout, stderr } = await runPaxos(line.split(" "), { env });
  assertMatch(stderr + stdout, pattern);
  assertHidden(stderr + stdout);
}

/** The same in this process, which is much faster. Credentials are read from the platform, not from the terminal. */
async function printsHere(line: string, env: Record<string, string>, pattern: RegExp, cwd: string): Promise<void> {
  using undo = new DisposableStack();
  undo.adopt(platform.env, (env) => Object.assign(platform, { env }));
  undo.adopt(Deno.cwd(), Deno.chdir);
  Object.assign(platform, { env: (name: string) => env[name] });
  Deno.chdir(cwd);
  const { noted, printed } = await paxos(line.split(" "), new FakeTerminal(null, { HOME: cwd, ...env }));
  const output = [...noted, ...printed].join("\n");
  assertMatch(output, pattern);
  assertHidden(output);
}

function assertHidden(text: string): void {
  assert(![SECRET, TOKEN].some((credential) => text.includes(credential.slice(0, 16))), text);
}

systemTest("nodes, commands and the library run on variables alone", async () => {
  using directory = temporaryDirectory("paxos-test-");
  const ports = freePorts(3);
  const env = clusterIn(directory.path, ports);
  const file = `${directory.path}/secret`;
  Deno.writeTextFileSync(file, SECRET, { mode: 0o600 });
  const log: string[] = [];
  const own = { PAXOS_NODE_NAME: "A", PAXOS_HTTP: `${ports[2]}`, PAXOS_HTTP_TOKEN: TOKEN };
  const peer = await serveHere([], { ...env, PAXOS_NODE_NAME: "B", PAXOS_SECRET: "", PAXOS_SECRET_FILE: file });
  const node = new PaxosProcess(["serve"], (line) => log.push(line), { ...env, ...own });
  try {
    await node.line(/serves HTTP/);
    assertEquals((await runPaxos(["kv", "put", "color", "red", "--timeout=60"], { env })).code, 0);
    const application = { PAXOS_URLS: `http://127.0.0.1:${ports[2]}`, PAXOS_TOKEN: TOKEN };
    await prints("kv get color", application, /^red\n$/);
    await printsHere("kv get color --timeout=1", { ...application, PAXOS_TOKEN: SECRET }, /token/, directory.path);
    await printsHere("doctor", env, /nothing is wrong/, directory.path);
    await printsHere("secret", env, /^\$PAXOS_SECRET: /, directory.path);
    const script = `${directory.path}/read.ts`;
    Deno.writeTextFileSync(
      script,
      `import { PaxosClient } from "${import.meta.resolve("../../src/client/client.ts")}";
      using client = await PaxosClient.fromConfig();
      console.log(await client.kv.get("color"));`,
    );
    const reader = new PaxosProcess([], undefined, { ...env, ...SHARED_CODE_CACHE }, script);
    assertEquals(await reader.exited, 0, reader.tail);
    assertMatch(reader.tail, /\bred\b/);
  } finally {
    await Promise.all([node.kill(), peer.stop()]);
  }
  assertHidden(log.join("\n"));
  assertHidden(peer.log);
  await printsHere("recover A", env, /serve B --join/, directory.path);
});

systemTest("errors name the variable, and never a credential", async () => {
  using directory = temporaryDirectory("paxos-test-");
  const env = { ...clusterIn(directory.path), PAXOS_NODE_NAME: "A" };
  const cases: [string, Record<string, string>, RegExp][] = [
    ["serve", { PAXOS_HTTP: "x" }, /PAXOS_HTTP: --http is "x"/],
    ["serve", { PAXOS_NODE_NAME: "Z" }, /PAXOS_NODE_NAME: There is no node "Z"/],
    ["serve", { PAXOS_SECRET: SECRET.slice(0, 20) }, /\$PAXOS_SECRET: it holds 20 bytes.*openssl/],
    ["serve", { PAXOS_SECRET: "", PAXOS_SECRET_FILE: SECRET }, /value itself into PAXOS_SECRET/],
    ["serve", { PAXOS_HTTP: "0", PAXOS_HTTP_TOKEN: TOKEN.slice(0, 20) }, /\$PAXOS_HTTP_TOKEN: write one line/],
    ["serve Z", { PAXOS_NODES: "", PAXOS_URLS: "http://127.0.0.1:1" }, /There is no node "Z"/],
    ["secret add", {}, /cannot change PAXOS_SECRET/],
    ["secret add", { PAXOS_SECRET: "" }, /set PAXOS_SECRET_FILE/],
  ];
  for (const [line, own, pattern] of cases) await printsHere(line, { ...env, ...own }, pattern, directory.path);
  await printsHere("serve", { ...env, PAXOS_LOG: "json", PAXOS_JOIN: "x" }, /^\{.*PAXOS_JOIN/, directory.path);
});

systemTest(
  "a configuration file overrides the variables with a warning, except in a child node or if only PAXOS_CONFIG is readable",
  async () => {
    using directory = temporaryDirectory("paxos-test-");
    const cwd = directory.path;
    const env = clusterIn(cwd);
    await printsHere(`init ${env.PAXOS_NODES!.replace(",", " ")}`, env, /instead of PAXOS_NODES/, cwd);
    await printsHere("kv get a --timeout=1ms", env, /^warning: ignoring PAXOS_NODES, because paxos.json/, cwd);
    for (
      const [words, allowed] of [[["serve", "Z"], "PAXOS_CONFIG"], [["child-node", "--", "Z"], "PAXOS_*"]] as const
    ) {
      const program = selfCommand([]).args.map((arg) => arg.replace("PAXOS_*", allowed));
      const child = new PaxosProcess([...words, `--state-dir=${cwd}`], undefined, {
        ...env,
        PAXOS_CONFIG: `${cwd}/paxos.json`,
      }, program);
      assertEquals(await child.exited, 2);
      assertMatch(child.tail, /^error: There is no node "Z"/);
    }
  },
);
