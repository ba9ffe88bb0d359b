/**
 * Runs a durable node inside your own program, with its socket and state file, like `paxos serve`.
 *
 * This example runs two nodes in one program. Usually each has its own host:
 *
 * ```ts
 * import { runNode } from "@paxos/paxos/server";
 * import { PaxosClient } from "@paxos/paxos/client";
 *
 * const at = (port: number) => ({ host: "127.0.0.1", port });
 * const config = { cluster: "embedded", nodes: { A: at(23451), B: at(23452) } };
 * const stateDir = await Deno.makeTempDir();
 * const nodes = await Promise.all(["A", "B"].map((name) => runNode({ name, config, stateDir })));
 *
 * const client = await PaxosClient.open(config);
 * console.log((await client.propose("hello")).outcome); // chosen
 *
 * client.close();
 * await Promise.all(nodes.map((node) => node.stop()));
 * await Deno.remove(stateDir, { recursive: true });
 * ```
 *
 * @module
 */
import { FollowingNode, MasterNode } from "../mod.ts";
import type { Settings } from "../node/ports.ts";
import type { StateMachine } from "../state/state_machine.ts";
import type { NodeAddress } from "../net/addresses.ts";
import { defaultStateDir, loadConfiguration, parseConfiguration } from "../config/configuration.ts";
import { ConfigurationError } from "../platform/errors.ts";
import type { NodeEvent } from "./log.ts";
import { platform } from "../platform/platform.ts";
import { Server } from "./server.ts";

export type * from "../mod.ts";
export type { Message, NodeEvent, NodeLog } from "./log.ts";
export type { NodeAddress } from "../net/addresses.ts";

/** The description of a cluster. It has the same keys as `paxos.json`. */
export interface ClusterDescription extends Partial<Settings> {
  /** The name of the cluster. It must be unique. */
  readonly cluster: string;
  /** The addresses of the initial members. */
  readonly nodes: Readonly<Record<string, NodeAddress>>;
  /** Whether the nodes only join an existing cluster. */
  readonly join?: boolean;
  /** The directory of the state files. */
  readonly stateDir?: string;
  /** The file with the shared secret. */
  readonly secretFile?: string;
}

/** The options of `runNode`. */
export interface RunOptions {
  /** The name of the node to run. */
  readonly name: string;
  /** The cluster, or the path of its file. The default is the file that `paxos serve` would use. */
  readonly config?: string | ClusterDescription;
  /** The directory of the state files. The default comes from the configuration or the platform. */
  readonly stateDir?: string;
  /** The state machine, as a class or as an instance that no other node uses. The default is the key-value store. */
  readonly machine?: StateMachine | (new () => StateMachine);
  /** Whether the cluster elects a master. It must be the same on all nodes. */
  readonly master?: boolean;
  /** Whether the node only joins an existing cluster. */
  readonly join?: boolean;
  /** Where to listen, as `HOST` or `HOST:PORT`, if that is not the address in the configuration. */
  readonly listen?: string;
  /** Whether to allow a non-loopback address without a secret. */
  readonly insecure?: boolean;
  /** Called for each event of the node. */
  readonly log?: (event: NodeEvent) => void;
}

/** A running node. */
export interface RunningNode {
  /**
   * Resolves once the node has exited: with `null` if it was stopped or removed, otherwise with the error. If the program neither reads
   * this property nor passes `log`, an error or removal is printed to stderr.
   */
  readonly finished: Promise<Error | null>;
  /** A readable reason for the exit: stop, removal or an error message. `null` while the node is running. */
  readonly endReason?: string | null;
  /** Stops the node. */
  stop(): Promise<Error | null>;
}

/** The state machines of running nodes. If two nodes shared one, it would apply every command twice. */
const used = new WeakSet<StateMachine>();

/** Starts a node. Rejects with an error that says what to do if that fails. */
export async function runNode(options: RunOptions): Promise<RunningNode> {
  const { name, config, master = false, log = () => {} } = options;
  const configuration = typeof config === "object"
    ? parseConfiguration(JSON.stringify(config), "the given configuration")
    : loadConfiguration({ configFile: config });
  const machine = typeof options.machine === "function" ? new options.machine() : options.machine;
  if (machine === undefined && configuration.node !== undefined) {
    throw new ConfigurationError(
      `${configuration.source} names the state machine ${configuration.node}, and runNode loads no code: ` +
        "import that file, and pass its class as the option machine.",
    );
  }
  if (machine !== undefined && used.has(machine)) {
    throw new ConfigurationError(
      `Another node of this program uses the state machine that node ${name} was given: ` +
        "give each node its own object, or give them the class.",
    );
  }
  if (machine !== undefined) used.add(machine);
  const release = () => machine !== undefined && used.delete(machine);
  let removal: string | null = null;
  const event = (event: NodeEvent) => {
    if (event.kind === "retired") removal = event.text;
    // A copy evaluates what the event computes on demand.
    options.log?.({ ...event });
  };
  const server = await Server.start({
    name,
    configuration,
    stateDir: options.stateDir ?? configuration.stateDir ?? defaultStateDir(platform.os, platform.env),
    join: options.join ?? false,
    listenOn: options.listen,
    insecure: options.insecure ?? false,
    composition: { nodeClass: master ? MasterNode : FollowingNode, ...(machine && { createMachine: () => machine }) },
    log: { showsMessages: false, sent: () => {}, received: () => {}, event },
  }).catch((error) => {
    release();
    throw error;
  });
  let isObserved = options.log !== undefined;
  let endReason: string | null = null;
  server.finished.then((error) => {
    release();
    const unexpected = error?.message ?? removal;
    endReason = unexpected ?? "it was stopped";
    if (error !== null) log({ kind: "trouble", text: `node ${name} has ended: ${error.message}` });
    if (unexpected !== null && !isObserved) console.error(`Node ${name} has ended: ${unexpected}`);
  });
  return {
    get finished() {
      isObserved = true;
      return server.finished;
    },
    get endReason() {
      return endReason;
    },
    stop() {
      server.stop();
      return server.finished;
    },
  };
}
