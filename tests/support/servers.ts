// Runs nodes in the test process on real sockets and files, so that tests can observe events and inject disk faults.
import type { NodeOptions } from "../../src/mod.ts";
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { PaxosClient } from "../../src/client/client.ts";
import type { Machine } from "../../src/system/storage/atomic_file.ts";
import { parseConfiguration } from "../../src/system/config/configuration.ts";
import type { NodeEvent } from "../../src/server/host/log.ts";
import { loadComposition } from "../../src/server/user_code/node_file.ts";
import type { ServerOptions } from "../../src/server/host/assembly.ts";
import { Server } from "../../src/server/host/server.ts";
import { statePath } from "../../src/system/storage/state_store.ts";
import type { Nodes } from "./cluster.ts";
import { addSparseReserve, measureBlockSizes, rememberBlockSizes } from "./host_shortcuts.ts";
import { UNSYNCED_FILES } from "./unsynced_files.ts";
import { HANG_MS } from "./until.ts";

export interface StartOptions {
  readonly credentials?: Parameters<typeof Server.start>[0]["credentials"];
  /** Also receives the events and messages. */
  readonly log?: ServerOptions["log"] | undefined;
  readonly join?: boolean;
  readonly master?: boolean;
  /** Replaces the file system. */
  readonly machine?: Machine;
  readonly createMachine?: NodeOptions["createMachine"];
  /** Replaces the class that `master` selects. */
  readonly nodeClass?: ServerOptions["composition"]["nodeClass"];
  /** Replaces DNS. */
  readonly lookup?: ServerOptions["lookup"];
  /** Extra configuration keys. */
  readonly config?: Readonly<Record<string, unknown>>;
}

/** The short suite saves the cost of syncs. The long suite, and nodes in their own processes, have real ones. */
function defaultMachine(): Machine | undefined {
  return Deno.env.get("PAXOS_LONG") === "1" ? undefined : { files: UNSYNCED_FILES, os: Deno.build.os };
}

/** A cluster of A, B and C, with a spare address for D. Disposal stops the nodes and removes their files. */
export class Servers implements AsyncDisposable {
  /** Addresses of the initial members. */
  readonly nodes: Nodes;
  /** The address of D. */
  readonly other: Nodes;
  /** Contains the state files. */
  readonly directory: string;
  /** The most recently started server of each node. */
  readonly running: Map<string, Server> = new Map();
  /** The events that the nodes have logged. */
  readonly events: [name: string, event: NodeEvent][] = [];
  readonly #clients: PaxosClient[] = [];
  readonly #listeners = new Set<() => void>();

  /** A `size` of 2 leaves out C. That suits a test with many writes that is not about replication. */
  constructor(readonly cluster = "test", parentDirectory?: string, size: 1 | 2 | 3 = 3) {
    this.directory = Deno.makeTempDirSync({ prefix: "paxos-test-", ...(parentDirectory && { dir: parentDirectory }) });
    const [a, b, c, d] = freePorts(4).map((port) => ({ host: "127.0.0.1", port }));
    this.nodes = { A: a!, ...(size > 1 && { B: b! }), ...(size > 2 && { C: c! }) };
    this.other = { D: d! };
  }

  async start(
    name: string,
    {
      join = false,
      master = false,
      machine = defaultMachine(),
      createMachine,
      nodeClass,
      log,
      credentials,
      lookup,
      config = {},
    }: StartOptions = {},
  ): Promise<Server> {
    const nodes = { ...this.nodes, ...(name in this.nodes ? {} : this.other) };
    const configuration = parseConfiguration(JSON.stringify({ cluster: this.cluster, nodes, ...config }), "test.json");
    const takesShortcuts = machine?.files === UNSYNCED_FILES;
    if (takesShortcuts) rememberBlockSizes();
    const server = await Server.start({
      ...{ name, configuration, join, credentials, stateDir: this.directory },
      composition: {
        ...await loadComposition(undefined, master),
        ...(createMachine && { createMachine }),
        ...(nodeClass && { nodeClass }),
      },
      log: {
        showsMessages: log !== undefined,
        sent: (to, message) => log?.sent(to, message),
        received: (from, message) => log?.received(from, message),
        event: (event) => {
          log?.event(event);
          this.events.push([name, event]);
          for (const check of [...this.#listeners]) check();
        },
      },
      ...(machine && { machine }),
      // Otherwise each node with a state machine would start a watchdog thread, which could only kill the tests.
      isEmbedded: takesShortcuts && createMachine !== undefined,
      ...(lookup && { lookup }),
    });
    this.running.set(name, server);
    if (takesShortcuts) addSparseReserve(this.stateFile(name));
    return server;
  }

  /** Opens a client that is closed on disposal. */
  async client(secretFile?: string): Promise<PaxosClient> {
    const client = await PaxosClient.open({ cluster: this.cluster, nodes: this.nodes, secretFile });
    this.#clients.push(client);
    return client;
  }

  /** Waits for a condition, which is checked after every logged event. Polling could miss a brief state. */
  async until(what: string, holds: () => boolean): Promise<void> {
    if (holds()) return;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const timer = setTimeout(() => reject(new Error(`timed out after ${HANG_MS} ms waiting until ${what}`)), HANG_MS);
    const check = () => {
      if (holds()) resolve();
    };
    this.#listeners.add(check);
    // Some changes are not logged, such as the end of the rollback check.
    const poll = setInterval(check, 10);
    await promise.finally(() => {
      clearTimeout(timer);
      clearInterval(poll);
      this.#listeners.delete(check);
    });
  }

  /** Waits until each of these nodes votes, and knows that all members are admitted. */
  async admitted(...names: string[]): Promise<void> {
    const knows = (name: string) =>
      this.running.get(name)!.node.save().snapshot.members.members.every(({ memory }) => memory !== null);
    await this.until(
      `${names.join(", ")} know all members`,
      () => names.every((name) => knows(name) && this.running.get(name)!.node.membership.voter.hasVote),
    );
  }

  /** Stops a node, and returns its fatal error, if any. */
  async stop(name: string): Promise<Error | null> {
    const server = this.running.get(name)!;
    server.stop();
    return await server.finished;
  }

  stateFile(name: string): string {
    return statePath(this.directory, this.cluster, name);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    measureBlockSizes();
    for (const client of this.#clients) client.close();
    await Promise.all([...this.running.keys()].map((name) => this.stop(name)));
    Deno.removeSync(this.directory, { recursive: true });
  }
}
