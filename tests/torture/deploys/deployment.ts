// Three real nodes with default settings. Each has one machine file, which a deploy overwrites.
import assert from "node:assert/strict";
import { freePorts } from "../../../src/cli/shared/local_cluster.ts";
import { type Layout, parseLayout, versionIn } from "../../../src/machine/deploys/layout.ts";
import { LAYOUT_KEY, MACHINE_PREFIX } from "../../../src/machine/machine_keys.ts";
import { join } from "../../../src/system/platform/paths.ts";
import { Cluster } from "../../support/cluster.ts";
import { PaxosProcess } from "../../support/paxos_process.ts";
import { sleep, until } from "../../support/until.ts";
import type { Span } from "./load.ts";
import { INDEX_COLUMNS, type IndexName, type Model, PATIENT } from "./model.ts";
import * as BUILDS from "./builds.ts";

export type Build = keyof typeof BUILDS;

/** The state of a migration at some time. */
export type Progress = Layout & { readonly atMs: number };

interface Options {
  readonly master: boolean;
  readonly log?: (line: string) => void;
  /** Whether callers use a new command or query only once all nodes have it. */
  readonly callersWait?: boolean;
}

const POLLING = { timeoutMs: 300_000, intervalMs: 50 };
const DOWN_MS = 1000;

export class Deployment {
  /** From each signal until that node serves again. */
  readonly restarts: Span[] = [];
  readonly #installed = new Map<string, Build>();
  readonly #healthPorts = freePorts(3);
  readonly #aborted = Promise.withResolvers<never>();
  #isOver = false;

  /** Rejects if a node exits by itself or reports that replicas differ. Always removes the nodes and their files. */
  static async run<T>(
    options: Options,
    scenario: (deployment: Deployment) => Promise<T>,
  ): Promise<T> {
    const { master, log } = options;
    await using cluster: Cluster = await Cluster.create({
      serveArgs: ["--quiet", ...master ? ["--master"] : []],
      printed(name, line) {
        if (/warning|error/i.test(line)) log?.(`  ${name}: ${line}`);
        if (/different states/.test(line)) deployment.#abort(`node ${name} printed: ${line}`);
      },
    });
    const deployment = new Deployment(cluster, options);
    for (const file of ["shop.ts", "builds.ts"]) {
      await Deno.copyFile(new URL(file, import.meta.url), join(cluster.directory, file));
    }
    using stack = new DisposableStack();
    stack.defer(() => void (deployment.#isOver = true));
    for (const signal of ["SIGINT", "SIGTERM"] as const) {
      const abort = () => deployment.#abort(signal);
      Deno.addSignalListener(signal, abort);
      stack.defer(() => Deno.removeSignalListener(signal, abort));
    }
    return await Promise.race([scenario(deployment), deployment.#aborted.promise]);
  }

  private constructor(readonly cluster: Cluster, private readonly options: Options) {}

  get builds(): Build[] {
    return [...this.#installed.values()];
  }

  /** Returns how many nodes have a command or query. */
  declaring(name: string): number {
    return this.builds.map((build) => BUILDS[build].definition)
      .filter(({ commands, queries }) => name in commands || name in queries!).length;
  }

  /** Returns whether callers use a command or query. */
  offers(name: string): boolean {
    return this.declaring(name) >= (this.options.callersWait ? this.builds.length : 1);
  }

  async bootstrap(build: Build, model: Model): Promise<void> {
    const { cluster } = this;
    await this.deploy(cluster.names, build);
    await cluster.founded();
    await this.awaitSwitch(build);
    await model.fill(cluster.client);
  }

  /** Restarts these nodes together. */
  async deploy(names: readonly string[], build: Build): Promise<void> {
    const startMs = performance.now();
    for (const code of await this.cluster.kill(names, "SIGTERM")) {
      assert(code === 0, `a node stopped with code ${code}`);
    }
    for (const name of names) this.#installed.set(name, build);
    await Promise.all(names.map((name) => this.#start(name)));
    this.restarts.push({ startMs, endMs: performance.now() });
  }

  /** Restarts one node after the other, and waits for `/readyz` of each. */
  async roll(names: Iterable<string>, build: Build): Promise<void> {
    for (const name of names) {
      await this.deploy([name], build);
      await this.awaitReadyz(name, 200);
    }
  }

  async awaitReadyz(name: string, code: 200 | 503): Promise<void> {
    await until(`/readyz of node ${name} answers ${code}`, async () => {
      const response = await fetch(`http://${this.#healthAddress(name)}/readyz`);
      return { status: response.status, text: await response.text() };
    }, { holds: ({ status }) => status === code, intervalMs: POLLING.intervalMs, retryErrors: true });
  }

  /** Runs a command, which must succeed. */
  async paxos(args: readonly string[]): Promise<void> {
    const process = new PaxosProcess([...args, "--config", this.cluster.configFile]);
    assert(await process.exited === 0, `paxos ${args[0]} has failed:\n${process.tail}`);
    this.options.log?.(`  paxos ${args[0]}: ${process.tail.split("\n").at(-1)}`);
  }

  async crash(name: string): Promise<void> {
    const startMs = performance.now();
    await this.cluster.kill([name]);
    await sleep(DOWN_MS);
    await this.#start(name);
    this.restarts.push({ startMs, endMs: performance.now() });
  }

  /** Without a master, the leader is the latest proposer. */
  leader(): Promise<string> {
    return until("there is a leader", async () => {
      const status = await this.cluster.client.status("A");
      return status?.master ?? status?.promisedId?.node;
    });
  }

  async dataVersion(): Promise<number | null> {
    return versionIn(await this.#read(MACHINE_PREFIX));
  }

  async awaitSwitch(build: Build): Promise<void> {
    const { version } = BUILDS[build].definition;
    await until(`the data has version ${version}`, async () => await this.dataVersion() === version, POLLING);
  }

  /** Adds each change that it sees to `seen`, from the switch until no step is left. */
  async followMigration(build: Build, seen: Progress[] = []): Promise<Progress[]> {
    await this.awaitSwitch(build);
    let last: string | undefined;
    do {
      const holds = (text: string | undefined) => text !== last;
      last = await until("the migration advances", () => this.#read(LAYOUT_KEY), { ...POLLING, holds });
      seen.push({ ...parseLayout(last), atMs: performance.now() });
      await sleep(POLLING.intervalMs);
    } while (seen.at(-1)!.steps.length > 0);
    return seen;
  }

  /** Checks all data. Load and migrations must have ended. */
  async audit(model: Model): Promise<void> {
    const { client, names } = this.cluster;
    await Promise.all(names.map((name) => model.checkSum(client, name)));
    const indexes = (Object.keys(INDEX_COLUMNS) as IndexName[]).filter((index) => this.declaring(index) > 0);
    await model.checkScans(client, indexes, names);
    const markers = await client.kv.list(`${MACHINE_PREFIX}.converted/`, PATIENT);
    assert(markers.outcome === "value", "the markers of converted items could not be listed");
    assert(markers.entries.length === 0, `a migration has left ${markers.entries[0]?.key} behind`);
  }

  #healthAddress(name: string): string {
    return `127.0.0.1:${this.#healthPorts[this.cluster.names.indexOf(name)]}`;
  }

  async #start(name: string): Promise<void> {
    assert(!this.#isOver, "the run has ended");
    const { cluster } = this;
    const build = this.#installed.get(name)!;
    const file = join(cluster.directory, `machine_${name}.ts`);
    Deno.writeTextFileSync(file, `export { ${build} as default } from "./builds.ts";\n`);
    await cluster.startWith(name, "--node", file, "--metrics", this.#healthAddress(name));
    const node = cluster.running.get(name)!;
    node.exited.then((code) => {
      if (cluster.running.get(name) === node) this.#abort(`node ${name} has exited with ${code}:\n${node.tail}`);
    });
    await until(`node ${name} votes`, async () => (await cluster.client.status(name))?.votes, POLLING);
    await this.#read(MACHINE_PREFIX, { node: name });
  }

  async #read(key: string, options: { node?: string } = {}): Promise<string | undefined> {
    const { entry } = await until(`${key} can be read`, async () => {
      assert(!this.#isOver, "the run has ended");
      const result = await this.cluster.client.kv.get(key, options);
      return result.outcome === "value" ? result : null;
    }, POLLING);
    return entry?.text ?? undefined;
  }

  #abort(reason: string): void {
    this.#aborted.reject(new Error(reason));
  }
}
