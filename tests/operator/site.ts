// What an operator has: hosts that run the real server, their volumes, one configuration file, and a network.
import { PaxosClient, type StatusResult } from "../../src/client/client.ts";
// Loading these during a run would take real time.
import "../../src/client/calls/administration.ts";
import "../../src/client/calls/create.ts";
import "../../src/client/transport/long_task.ts";
import { parseConfiguration } from "../../src/system/config/configuration.ts";
import { Random } from "../../src/machine/define/random.ts";
import { FollowingNode, MasterNode } from "../../src/mod.ts";
import type { NodeAddress } from "../../src/system/net/addresses.ts";
import type { NodeOptions, Settings } from "../../src/node/ports.ts";
import type { NodeEvent } from "../../src/server/host/log.ts";
import { Server } from "../../src/server/host/server.ts";
import { Network } from "../support/network.ts";
import { type Process, Scheduler } from "../support/scheduler.ts";
import { installSecret } from "./secret.ts";
import { Volume } from "./volume.ts";
// A server with a state machine imports these on demand, and virtual time would not wait for them to load.
import "../../src/server/host/fatal_calls.ts";
import "../../src/server/host/watchdog.ts";
import "../../src/system/platform/run_within.ts";

export const CLUSTER = "site";
export const STATE_DIR = "/state";
/** Time in which a repaired cluster must work again. Heartbeats back off to about a minute during long partitions. */
const REPAIR_MS = 90_000;
const CREATE_MS = 20_000;

export type Addresses = Record<string, NodeAddress>;

/** A broken promise of the product, as opposed to an error in the test. */
export class Violation extends Error {
  constructor(readonly kind: string, text: string) {
    super(`${kind}: ${text}`);
  }
}

export interface SiteOptions {
  readonly seed: number;
  readonly master?: boolean;
  readonly createMachine?: NodeOptions["createMachine"] | undefined;
  readonly size?: number;
  /** Whether nodes and clients encrypt with a shared secret. */
  readonly secret?: boolean | undefined;
  /** Receives a line for each action and each event of a node. */
  readonly trace?: ((line: string) => void) | undefined;
}

/** One run of `paxos serve`. */
export interface Node {
  readonly name: string;
  readonly address: NodeAddress;
  readonly volume: Volume;
  readonly process: Process;
  readonly server: Server;
}

export class Site implements Disposable {
  readonly scheduler: Scheduler;
  readonly network: Network;
  readonly random: Random;
  readonly names: readonly string[];
  /** The content of `paxos.json`. Nodes read it when they start. */
  readonly config: { nodes: Addresses; join: boolean } & { -readonly [K in keyof Settings]?: number } = {
    nodes: {},
    join: false,
  };
  readonly secretFile: string | undefined;
  master: boolean;
  /** The node that the operator means by each name. It may have stopped. */
  readonly nodes = new Map<string, Node>();
  /** Rejects on the first violation that a background task finds. */
  readonly #failure = Promise.withResolvers<never>();
  readonly #chosen = new Map<string, string>();
  #hosts = 0;

  constructor(readonly options: SiteOptions) {
    const { seed, master = false, size = 3 } = options;
    this.scheduler = new Scheduler(seed);
    this.network = new Network(this.scheduler, seed);
    this.random = new Random(seed);
    this.master = master;
    this.secretFile = options.secret ? installSecret(this.scheduler) : undefined;
    this.names = [..."ABCDEFG".slice(0, size)];
    for (const name of this.names) this.config.nodes[name] = this.newAddress();
  }

  /** Runs a scenario in virtual time. */
  run<T>(scenario: () => Promise<T>): Promise<T> {
    return this.scheduler.run(Promise.race([scenario(), this.#failure.promise]));
  }

  /** Ends the run with this error. */
  readonly fail = (error: unknown): void => this.#failure.reject(error);

  note(text: string): void {
    this.options.trace?.(`${(this.scheduler.nowMs / 1000).toFixed(3).padStart(8)}  ${text}`);
  }

  /** Sleeps for a random time in the range. */
  sleep(minMs: number, maxMs = minMs): Promise<void> {
    return this.scheduler.sleep(this.random.between(minMs, maxMs));
  }

  /** Polls until the condition holds. Throws a violation of progress if that takes too long. */
  async until(what: string, holds: () => boolean | Promise<boolean>, limitMs = REPAIR_MS): Promise<void> {
    const untilMs = this.scheduler.nowMs + limitMs;
    while (!await holds()) {
      if (this.scheduler.nowMs > untilMs) throw new Violation("progress", `not within ${limitMs / 1000} s: ${what}`);
      await this.sleep(250);
    }
  }

  newAddress(): NodeAddress {
    return { host: `10.0.0.${++this.#hosts}`, port: 1234 };
  }

  node(name: string): Node {
    return this.nodes.get(name)!;
  }

  /** Starts a node from a copy of the volume, by default the one that it had. */
  async start(name: string, volume: Volume = this.nodes.get(name)?.volume ?? new Volume()): Promise<void> {
    this.nodes.set(name, await this.startStray(name, volume, this.config.nodes));
  }

  /** Starts a node that the configuration file does not describe. */
  async startStray(name: string, original: Volume, nodes: Addresses): Promise<Node> {
    const address = nodes[name]!;
    const volume = original.copy();
    const process = { host: address.host, isAlive: true };
    const { secretFile } = this;
    let started: Server | null = null;
    let isRetired = false;
    const event = (event: NodeEvent) => {
      if (event.kind === "chosen") this.#checkAgreement(started?.node.state.clusterId, event);
      if (event.kind === "retired") isRetired = true;
      if ("text" in event) this.note(`    ${name}@${address.host}: ${event.text}`);
    };
    this.note(`  start ${name}@${address.host}`);
    const server = started = await this.scheduler.within(process, () =>
      Server.start({
        name,
        configuration: parseConfiguration(
          JSON.stringify({ ...this.config, cluster: CLUSTER, nodes, secretFile }),
          "paxos.json",
        ),
        stateDir: STATE_DIR,
        insecure: secretFile === undefined,
        composition: {
          ...(this.options.createMachine && { createMachine: this.options.createMachine }),
          nodeClass: this.master ? MasterNode : FollowingNode,
        },
        machine: { files: volume, os: "linux" },
        log: { showsMessages: false, sent() {}, received() {}, event },
      }));
    server.finished.then((error) => {
      this.network.kill(process, true);
      if (error !== null && !isRetired) this.fail(new Violation("crash", `node ${name} stopped: ${error.stack}`));
    });
    return { name, address, volume, process, server };
  }

  /** Stops a node with SIGTERM, SIGKILL or a power failure. */
  async stop({ name, process, server }: Node, how = this.random.pick(["term", "kill", "power"])): Promise<void> {
    if (!process.isAlive) return;
    this.note(`  stop ${name}@${process.host} (${how})`);
    if (how !== "term") return this.network.kill(process, how === "kill");
    this.scheduler.schedule(0, () => server.stop(), process);
    await this.until(`node ${name} exits`, () => !process.isAlive, 5000);
  }

  async stopAll(names: readonly string[] = this.names): Promise<void> {
    for (const name of names) await this.stop(this.node(name));
  }

  /** Starts all nodes on empty volumes, and asks them to create a cluster. */
  async startEmpty({ hasUnsetClocks = false } = {}): Promise<void> {
    this.config.join = false;
    const { now } = Date;
    if (hasUnsetClocks) Date.now = () => 0;
    try {
      for (const name of this.random.shuffled(this.names)) await this.start(name, new Volume());
    } finally {
      Date.now = now;
    }
    this.config.join = true;
    using client = await this.client();
    this.note(`  create: ${JSON.stringify(await client.create({ timeoutMs: CREATE_MS }))}`);
  }

  async bootstrap(): Promise<void> {
    await this.startEmpty();
    await this.healthy();
  }

  /** Cuts each group off from all other nodes, and ends any earlier partition. Clients reach every node. */
  partition(...groups: (readonly Node[])[]): void {
    const groupOf = new Map(groups.flatMap((group, index) => group.map(({ address }) => [address.host, index])));
    const { host } = this.scheduler.main;
    const shown = groups.map((group) => group.map(({ name, address }) => `${name}@${address.host}`)).join(" and ");
    this.note(shown === "" ? "  heal" : `  cut off ${shown}`);
    this.network.isCut = (from, to) => from !== host && to !== host && groupOf.get(from) !== groupOf.get(to);
  }

  /** Opens a client that can read the configuration file again. */
  client(options: { readonly maxOutageMs?: number; readonly taskTimeoutMs?: number } = {}): Promise<PaxosClient> {
    return PaxosClient.open({
      ...options,
      cluster: CLUSTER,
      nodes: this.config.nodes,
      secretFile: this.secretFile,
      locate: () => this.config.nodes,
    });
  }

  /**
   * Waits until all nodes vote in one cluster. As the manual says, a node that was removed or replaced joins with an
   * empty volume.
   */
  async healthy(): Promise<void> {
    using client = await this.client();
    let reports: (StatusResult & { readonly clusterId?: string } | null)[] = [];
    const isHealthy = async () => {
      for (const name of this.names) if (!this.node(name).process.isAlive) await this.start(name, new Volume());
      reports = await Promise.all(this.names.map((name) => client.status(name, { timeoutMs: 1000, reach: true })));
      return reports.every((report) =>
        report?.clusterId !== undefined && report.clusterId === reports[0]?.clusterId &&
        report.voters?.length === this.names.length &&
        report.members.every(({ name, address }) => address === `${this.config.nodes[name]!.host}:1234`)
      );
    };
    await this.until("all nodes vote", isHealthy).catch((error) => {
      const shown = ["clusterId", "nodeInstanceNumber", "voters", "master", "troubles", "text", "members", "address"];
      error.message += reports.map((report, at) => `\n  ${this.names[at]}: ${JSON.stringify(report, shown)}`).join("");
      throw error;
    });
  }

  [Symbol.dispose](): void {
    this.scheduler[Symbol.dispose]();
  }

  #checkAgreement(clusterId: string | undefined, { instanceNumber, entry }: NodeEvent & { kind: "chosen" }): void {
    if (clusterId === undefined) return;
    const key = `instance ${instanceNumber} of cluster ${clusterId}`;
    const text = JSON.stringify(entry.operations ?? []);
    const known = this.#chosen.get(key) ?? text;
    this.#chosen.set(key, known);
    if (known !== text) this.fail(new Violation("agreement", `${key} chose both ${known} and ${text}`));
  }
}
