// Builds a server's parts from its configuration.
import type { PeerMessage } from "../../protocol/messages.ts";
import type { NodeState, Owner } from "../../node/node_state.ts";
import { listsOnlyItself } from "../../node/membership/bootstrap.ts";
import type { NodeOptions } from "../../node/ports.ts";
import type { ReplicatedValue } from "../../node/replicated_value.ts";
import type { Replicable } from "../../machine/program.ts";
import { AddressBook } from "../../system/net/address_book.ts";
import { isLoopbackHost, type Lookup, writeAddress } from "../../system/net/addresses.ts";
import type { Machine } from "../../system/storage/atomic_file.ts";
import { StepClocks, systemEnv } from "../../system/platform/clock.ts";
import { survive } from "../../system/platform/survivable_errors.ts";
import { describeWithoutValues } from "../../machine/run/machine_errors.ts";
import { type ClusterConfiguration, nodeAddress } from "../../system/config/configuration.ts";
import { bindSocket, type DatagramSocket } from "../../system/net/datagram_socket.ts";
import { Drops } from "./drops.ts";
import { ConfigurationError } from "../../system/platform/errors.ts";
import { findStateFile, openStateStore, readCheckpoint } from "../../system/storage/legacy/border.ts";
import { Listener } from "../../system/net/listener.ts";
import type { NodeLog } from "./log.ts";
import { Messenger } from "./messenger.ts";
import { MessageSecurity } from "../../system/security/message_security.ts";
import { NONE } from "../../system/security/secret.ts";
import { SecretFile } from "../../system/security/secret_file.ts";
import { keepOwedState, keptStateTroubles } from "../../system/storage/kept_state.ts";
import { claimState } from "./project_file.ts";
import { createSiblingFiles } from "../../system/storage/sibling_files.ts";
import { statePath, type StateStore } from "../../system/storage/state_store.ts";
import type { FatalCalls } from "./fatal_calls.ts";
import type { StatusResult } from "../../protocol/requests.ts";
import { isFlowMessage } from "../../protocol/chunks.ts";
import { VERSION } from "../../version.ts";
import { Timers } from "../../system/platform/timers.ts";
import { loadSavedState } from "./state_loader.ts";
import { StateSaver } from "./state_saver.ts";
import { recordExhausted } from "../../node/status/recent_refusals.ts";
import { CapacityMonitor } from "./capacity_monitor.ts";
import { HealthMonitor } from "./health_monitor.ts";
import { HostGauge, volatileFileSystemOf } from "./host_gauge.ts";
import { DEFAULT_SIZES } from "../../node/sizes.ts";
import { acquire } from "../../system/platform/resources.ts";
import { sourceHash } from "./source_hash.ts";
import process from "node:process";

/** The node class and the state machine that a server runs. */
export interface Composition {
  readonly nodeClass: new (options: NodeOptions) => ReplicatedValue;
  /** Creates the state machine. Without one, the node replicates only the key-value store. */
  readonly createMachine?: () => Replicable;
}

export interface ServerOptions {
  readonly name: string;
  readonly configuration: ClusterConfiguration;
  readonly stateDir: string;
  /** See `projectOf`. */
  readonly project?: string | undefined;
  /** Whether the state is not meant to last. */
  readonly isTemporary?: boolean;
  /** See `NodeOptions.showsErrors`. */
  readonly showsErrors?: boolean;
  /** Whether the node shares its process with an application. */
  readonly isEmbedded?: boolean;
  /** Wraps each step of the node, and must call it at once. */
  readonly aroundStep?: (step: () => void) => void;
  /** Whether the node only joins an existing cluster. The configuration can also say so. */
  readonly join?: boolean;
  /** Whether to allow a non-loopback address without a secret. */
  readonly insecure?: boolean;
  /** Where to listen, as `HOST` or `HOST:PORT`, if that is not the address in the configuration. */
  readonly listenOn?: string | undefined;
  readonly composition: Composition;
  /** The file that defines or imports the state machine. The default is the program's main module. */
  readonly sourcePath?: string | undefined;
  readonly log: NodeLog;
  /** Overrides the file system, for fault injection. */
  readonly machine?: Machine;
  /** Overrides how the UDP socket is opened. */
  readonly listen?: (address: Deno.NetAddr) => DatagramSocket;
  readonly withoutTcp?: boolean;
  /** Overrides DNS resolution. */
  readonly lookup?: Lookup;
  /** Describes the tokens and the certificate of the HTTP service, for the status. */
  readonly credentials?: (() => StatusResult["credentials"]) | undefined;
}

export interface ServerParts extends Pick<ServerOptions, "credentials"> {
  readonly owner: Owner;
  readonly node: ReplicatedValue;
  readonly store: StateStore;
  readonly saver: StateSaver;
  readonly callGuard: FatalCalls | undefined;
  readonly messenger: Messenger;
  readonly listener: Listener;
  readonly drops: Drops;
  readonly timers: Timers;
  readonly clocks: StepClocks;
  readonly monitor: HealthMonitor;
  readonly capacity: CapacityMonitor;
  readonly gauge: HostGauge;
  readonly log: NodeLog;
}

/** Restores the node from its state file and opens its sockets. Releases both on failure. */
export function assemble(options: ServerOptions): Promise<ServerParts> {
  return acquire((resources) => build(options, resources));
}

async function build(options: ServerOptions, resources: AsyncDisposableStack): Promise<ServerParts> {
  const { name, configuration, log, composition, lookup, listenOn, listen = bindSocket } = options;
  const { cluster, nodes, secretFile, settings } = configuration;
  let address = nodeAddress(configuration, name);
  const warn = (text: string) => log.event({ kind: "trouble", text });
  const security = secretFile === undefined ? null : await loadSecurity(name, secretFile);
  const isSingleHost = [...nodes.values()].every(({ host }) => host === address.host);
  const listener = new Listener({
    ...{ name, address, listenOn, open: listen, warn, lookup },
    mayBeExposed: security?.isOpen === false || options.insecure === true,
    isSingleHost,
  });
  const found = await listener.find();

  const adopt = (socket: DatagramSocket) => resources.adopt(socket, () => socket.close());
  // The node must know its address, so port 0 is bound before the state is loaded.
  const early = address.port === 0 ? adopt(await listener.openAnyPort(found)) : null;
  if (early !== null) address = { ...address, port: (early.addr as Deno.NetAddr).port };
  const owner: Owner = { name, cluster };
  const path = statePath(options.stateDir, cluster, name);
  const founders = new Map([...nodes].map(([node, at]) => [node, writeAddress(node === name ? address : at)]));
  const { createMachine } = composition;
  const clocks = new StepClocks();
  const sizes = { ...DEFAULT_SIZES };
  const isApart = [...nodes.values()].some(({ host }) => !isLoopbackHost(host));
  const isLocal = isSingleHost || !isApart;
  const join = options.join || configuration.join;
  const callGuard = createMachine && new (await import("./fatal_calls.ts")).FatalCalls(name, path);
  const sourcePath = options.sourcePath ?? process.argv[1] ?? "";
  // Imported lazily, so that a node without a state machine spends no memory on it.
  const timeLimit = createMachine && await import("../../system/platform/run_within.ts");
  const runtimeWarning = timeLimit?.interruptionWarning();
  if (runtimeWarning) warn(runtimeWarning);
  const withOtherProtocol = new Set<string>();
  const node = new composition.nodeClass({
    name,
    founders,
    address: writeAddress(address),
    join,
    waitForAll: configuration.waitForAll ?? isLocal,
    startsAtClock: isApart,
    env: systemEnv(clocks),
    settings: { ...settings, followersCountVotes: true, keepsLeader: isApart },
    pid: process.pid,
    program: VERSION,
    recalls: true,
    logsChanges: true,
    datesChanges: true,
    showsErrors: options.showsErrors === true,
    hasSecret: secretFile !== undefined,
    sizes,
    measureSpace: () => gauge.freeSpace(),
    hasMemoryForIndexes: () => gauge.hasMemoryForIndexes(),
    hasHeardOtherProtocol: () => withOtherProtocol.size > 0,
    ...(callGuard && { callGuard }),
    ...(timeLimit && { createMachine, sourceHash: sourceHash(sourcePath), runWithin: timeLimit.runWithin }),
  });
  const { program } = node.state;
  if (program !== null) {
    // A client can send the same command to every node, so ending the process would end the cluster.
    program.onLateUse = (error) => {
      survive(error);
      log.event({ kind: "trouble", code: "late_use", text: describeWithoutValues(error) });
    };
  }
  const hasOldFile = (name: string) =>
    findStateFile(options.stateDir, { name, cluster }, options.machine) !== statePath(options.stateDir, cluster, name);
  if (isLocal && nodes.size > 1 && !join && !configuration.waitForAll && !nodes.keys().some(hasOldFile)) {
    const empty = { ...node.save(), snapshot: node.state.save() };
    createSiblingFiles({ stateDir: options.stateDir, cluster, founders, empty, machine: options.machine });
  }
  const store = openStateStore(options.stateDir, owner, options.machine);
  const saver = resources.adopt(new StateSaver(node, store, owner, warn), (saver) => saver.close());
  if (options.project !== undefined) claimState(path, options.project);
  const read = (): NodeState | null => readCheckpoint(store, owner);
  const state = await loadSavedState({ node, saver, log, readCheckpoint: read, joins: options.join === true });
  const refusal = state && node.membership.machines.refusalOf(state.snapshot);
  if (refusal) throw new ConfigurationError(`Node ${name} cannot use ${path}: ${refusal}.`);
  if (state !== null) keepOwedState(store, saver.journal.directory);
  if (state !== null) node.restore(state);
  if (listsOnlyItself(node.options) && node.peers.length > 0) {
    throw new ConfigurationError(
      `${configuration.source} lists only node ${name}, but its cluster also has ${node.peers.join(", ")}. ` +
        "After losing its disk, the node would start an empty cluster. Add the other members to the configuration.",
    );
  }
  const gauge: HostGauge = new HostGauge(node.state, sizes, saver.files, saver.journal);
  // The first save may begin a checkpoint, which must fit on the disk.
  gauge.limits();
  // Saving at startup verifies that the disk is writable and makes a new node's storage ID durable.
  await saver.saveAtStartup();
  for (const text of saver.notices()) log.event({ kind: "notice", text });
  const monitor = new HealthMonitor(name, warn);
  monitor.isEmbedded = options.isEmbedded === true;
  monitor.withOtherProtocol = withOtherProtocol;
  const capacity = new CapacityMonitor(name, () => gauge.limits(), (event) => log.event(event));
  capacity.volatileFileSystem = options.isTemporary ? undefined : volatileFileSystemOf(path);
  for (const { text } of keptStateTroubles(name, store)) warn(text);
  if (callGuard !== undefined) {
    // An embedded node must not kill its application, whose own code may be what blocks the event loop.
    const watchdog = options.isEmbedded ? null : new (await import("./watchdog.ts")).Watchdog();
    resources.adopt(callGuard, () => callGuard.close()).open(sourcePath, watchdog);
  }
  const timers = new Timers();
  const drops = new Drops((counts, routine) => log.event({ kind: "dropped", counts, routine }), timers);
  const listed = (peer: string) => [
    node.state.members.find(peer)?.address,
    founders.get(peer),
    node.replication.transfer.addressOf(peer),
  ];
  const book = new AddressBook(
    (peer) => listed(peer).filter((text) => text !== undefined),
    undefined,
    lookup,
    (peer, error) => monitor.onLookupFailure(peer, error.message),
  );
  const socket = early ?? adopt(await listener.open(found));
  const leaseWindowMs = node.leaseStatus().mode === "master" ? settings.leaseWindowMs : 0;
  const sender = { cluster, from: name, leaseWindowMs };
  const allowsMixedMode = (peer: string, message: PeerMessage) =>
    node.membership.heartbeats.mixesWith(peer) ||
    // A node's heartbeats count only once it has the cluster ID, so let through the messages by which it gets that ID.
    (message.clusterId !== node.state.clusterId &&
      (["join", "snapshot", "fetch", "slice"].includes(message.type) || isFlowMessage(message))) ||
    // Heartbeats always pass: they are how two nodes learn whether their modes are compatible. So does the news of a
    // recovery.
    (message.type === "hello" && message.hello.follows === true) ||
    (message.type === "conflict" && !!message.successor);
  const disconnected = (client: string) => node.execution.watchers.release(client);
  const messenger = new Messenger({
    socket,
    sender,
    book,
    drops,
    monitor,
    log,
    security,
    allowsMixedMode,
    clusterId: () => node.state.clusterId,
    foreignReply: () => node.membership.identity.reply(),
    isMember: (peer) => node.state.members.find(peer) !== undefined,
    disconnected,
  });
  messenger.transport.onFull = () => recordExhausted(node, "tcp_connections");
  const tcpWarning = options.withoutTcp ? null : await messenger.transport.listen();
  if (tcpWarning !== null) warn(tcpWarning);
  const observers = { monitor, capacity, gauge, log, credentials: options.credentials };
  return { owner, node, store, saver, callGuard, messenger, listener, drops, timers, clocks, ...observers };
}

/**
 * Loads the secret file. Reloads may not re-enable unauthenticated access, so restoring an old copy cannot expose the
 * node.
 */
async function loadSecurity(name: string, path: string): Promise<MessageSecurity> {
  const file: SecretFile = await SecretFile.open(path, ({ ring }) => {
    if (!ring.includes(null) || file.secrets.ring.includes(null)) return;
    throw new ConfigurationError(
      `Cannot use the secret file ${path}: its line "${NONE}" lets everybody in; remove the line, or start the node again.`,
    );
  });
  return await MessageSecurity.create(name, file);
}
