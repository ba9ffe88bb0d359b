// Nodes in this process, on real sockets and files: a test sees what happens to them, and can make their disks fail.
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { PaxosClient } from "../../src/client/client.ts";
import type { StateMachine } from "../../src/node/state/state_machine.ts";
import type { Machine } from "../../src/storage/atomic_file.ts";
import { parseConfiguration } from "../../src/config/configuration.ts";
import type { NodeEvent } from "../../src/server/log.ts";
import { loadComposition } from "../../src/cli/shared/node_file.ts";
import { Server } from "../../src/server/server.ts";
import { statePath } from "../../src/storage/state_store.ts";
import type { Nodes } from "./cluster.ts";

/** How a node is started. */
export interface StartOptions {
  /** As a node that joins. */
  readonly join?: boolean;
  /** With leases. */
  readonly master?: boolean;
  /** On this disk. */
  readonly machine?: Machine;
  /** With this state machine. */
  readonly createMachine?: () => StateMachine;
  /** With more keys in its configuration. */
  readonly config?: Readonly<Record<string, unknown>>;
}

/** A cluster of A, B and C, with an address for D. `await using` ends all of it. */
export class Servers implements AsyncDisposable {
  /** Where the founders are. */
  readonly nodes: Nodes;
  /** Where D is. */
  readonly other: Nodes;
  /** Where the state files are. */
  readonly directory: string = Deno.makeTempDirSync({ prefix: "paxos-test-" });
  /** The nodes that were started, by name: the last run of each. */
  readonly running: Map<string, Server> = new Map();
  /** What happened to them. */
  readonly events: [name: string, event: NodeEvent][] = [];
  readonly #clients: PaxosClient[] = [];
  readonly #listeners = new Set<() => void>();

  /** Starts nothing yet. */
  constructor(readonly cluster = "test") {
    const [a, b, c, d] = freePorts(4).map((port) => ({ host: "127.0.0.1", port }));
    this.nodes = { A: a!, B: b!, C: c! };
    this.other = { D: d! };
  }

  /** Starts a node. */
  async start(
    name: string,
    { join = false, master = false, machine, createMachine, config = {} }: StartOptions = {},
  ): Promise<Server> {
    const nodes = { ...this.nodes, ...(name in this.nodes ? {} : this.other) };
    const configuration = parseConfiguration(JSON.stringify({ cluster: this.cluster, nodes, ...config }), "test.json");
    const server = await Server.start({
      ...{ name, configuration, join, stateDir: this.directory },
      composition: { ...await loadComposition(undefined, master), ...(createMachine && { createMachine }) },
      log: {
        showsMessages: false,
        sent: () => {},
        received: () => {},
        event: (event) => {
          this.events.push([name, event]);
          for (const look of [...this.#listeners]) look();
        },
      },
      ...(machine && { machine }),
    });
    this.running.set(name, server);
    return server;
  }

  /** A client of the founders. */
  async client(): Promise<PaxosClient> {
    const client = await PaxosClient.open({ cluster: this.cluster, nodes: this.nodes });
    this.#clients.push(client);
    return client;
  }

  /** Waits until this holds; it is looked at whenever something has happened to a node. Rejects after 10 s. */
  async until(what: string, holds: () => boolean): Promise<void> {
    if (holds()) return;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const timer = setTimeout(() => reject(new Error(`in 10 s it has not come true that ${what}`)), 10_000);
    const look = () => {
      if (holds()) resolve();
    };
    this.#listeners.add(look);
    await promise.finally(() => {
      clearTimeout(timer);
      this.#listeners.delete(look);
    });
  }

  /** Waits until each of these nodes knows that all members are admitted. */
  async admitted(...names: string[]): Promise<void> {
    const knows = (name: string) =>
      this.running.get(name)!.node.save().snapshot.members.members.every(({ memory }) => memory !== null);
    await this.until(`${names.join(", ")} know all members`, () => names.every(knows));
  }

  /** Stops a node and waits for its end. */
  async stop(name: string): Promise<Error | null> {
    const server = this.running.get(name)!;
    server.stop();
    return await server.finished;
  }

  /** The state file of a node. */
  stateFile(name: string): string {
    return statePath(this.directory, this.cluster, name);
  }

  /** Ends all of it, and removes the files. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of this.#clients) client.close();
    await Promise.all([...this.running.keys()].map((name) => this.stop(name)));
    Deno.removeSync(this.directory, { recursive: true });
  }
}
