// Two Vault servers on three node processes. The active server talks to A, and the standby to B.
import { freePorts, LocalCluster } from "../../../src/cli/shared/local_cluster.ts";
import { assert, assertEquals, assertRejects } from "../../assert.ts";
import { PaxosProcess, runPaxos } from "../../support/paxos_process.ts";
import { all, ask, until } from "./programs.ts";
import { Secrets } from "./vault_secrets.ts";
import { VaultServer } from "./vault_server.ts";

const NAMES = ["A", "B", "C"];
const READY_MS = 180_000;

/** `LocalCluster` would serve HTTP on each node's own port, which leaves the node without TCP for large messages. */
class Nodes implements AsyncDisposable {
  readonly #files = new LocalCluster({ count: NAMES.length });
  readonly #httpPorts = freePorts(NAMES.length);
  readonly #running = new Map<string, PaxosProcess>();

  constructor(private readonly flags: readonly string[]) {}

  url(name: string): string {
    return `http://127.0.0.1:${this.#httpPorts[NAMES.indexOf(name)]}`;
  }

  /** Resolves when the node has the store and votes. */
  async start(name: string): Promise<void> {
    const http = ["--http", new URL(this.url(name)).host, "--http-write"];
    const args = ["serve", name, "--config", this.#files.configFile, "--quiet", ...http, ...this.flags];
    this.#running.set(name, new PaxosProcess(args));
    const isReady = async () => (await fetch(`${this.url(name)}/readyz`, { method: "HEAD" })).ok;
    await until(`${name} is ready`, isReady, READY_MS);
  }

  async kill(name: string): Promise<void> {
    await this.#running.get(name)?.kill();
  }

  /** Kills the node, and deletes its state file and segments. */
  async wipe(name: string): Promise<void> {
    await this.kill(name);
    const directory = `${this.#files.directory}/${this.#files.cluster}`;
    const own = [...Deno.readDirSync(directory)].filter((entry) => entry.name.startsWith(`${name}.`));
    assert(own.length > 0, `${name} has no files in ${directory}`);
    for (const entry of own) Deno.removeSync(`${directory}/${entry.name}`, { recursive: true });
  }

  async setQuota(size: string): Promise<void> {
    const { code, stderr } = await runPaxos(["quota", size, "--config", this.#files.configFile, "--timeout", "30s"]);
    assertEquals(code, 0, stderr);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await all(NAMES.map((name) => this.kill(name)));
    await this.#files[Symbol.asyncDispose]();
  }
}

async function deploy(stack: AsyncDisposableStack, ...flags: string[]): Promise<[Nodes, VaultServer, VaultServer]> {
  const nodes = stack.use(new Nodes(flags));
  await all(NAMES.map((name) => nodes.start(name)));
  const active = stack.use(new VaultServer(nodes.url("A")));
  const standby = stack.use(new VaultServer(nodes.url("B")));
  await standby.unseal(await active.initialize());
  await standby.becomes("standby");
  return [nodes, active, standby];
}

/** Wipes B and kills the active server, both under load. The survivor then reads everything through the refilled B. */
export async function vaultFailover(count: number): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const [nodes, active, standby] = await deploy(stack);
  const secrets = new Secrets(count);
  await secrets.write(active, 0.4);
  await all([secrets.write(active, 0.8), nodes.wipe("B").then(() => nodes.start("B"))]);
  await all<unknown>([
    assertRejects(() => secrets.write(active), TypeError),
    until("the writes go on", () => secrets.progress > 0.81).then(() => active.kill()),
  ]);
  // The other scenario waits for a session to expire. This one takes the guide's shortcut.
  const [{ Session }] = (await ask(nodes.url("C"), "GET", "kv/vault/core/lock")).json;
  assertEquals((await ask(nodes.url("C"), "PUT", `session/destroy/${Session}`)).json, true);
  await standby.becomes("active");
  await secrets.write(standby);
  await secrets.verify(standby);
}

/** What the guide says about a full store, long paths, and the loss of the node that the active server talks to. */
export async function vaultOutages(): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const [nodes, active, standby] = await deploy(stack, "--master");
  const secrets = new Secrets(100);
  await secrets.write(active, 0.5);
  await nodes.setQuota("50kB");
  await assertRejects(() => secrets.write(active), Error, "raise the quota with `paxos quota SIZE`");
  await nodes.setQuota("256MB");
  await secrets.write(active);

  const writeNested = (segments: number) =>
    active.request("POST", `secret/data${"/12345678".repeat(segments)}`, { data: { password: "" } });
  assertEquals([(await writeNested(13)).status, (await writeNested(14)).status], [200, 500]);
  await active.call("DELETE", `secret/metadata${"/12345678".repeat(13)}`);

  await nodes.kill("A");
  assertEquals((await active.request("POST", "secret/data/refused", { data: { password: "" } })).status, 500);
  await until("the active server steps down", async () => await active.role() !== "active");
  assertEquals(await standby.role(), "standby", "the two servers are never active together");
  await standby.becomes("active");
  await secrets.verify(standby);

  // The old server is still unsealed, and forwards requests.
  await nodes.start("A");
  await active.becomes("standby");
  await until("the old server finds the new one", () => active.call("GET", "secret/config"));
  await secrets.verify(active);
}
