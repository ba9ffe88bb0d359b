// One node in a process. It connects the classes of the node to a real socket, file and clock.
import { EffectLoop } from "../node/effect_loop.ts";
import { encodeState, type Owner } from "../node/node_state.ts";
import type { PeerMessage } from "../node/messages.ts";
import type { Announcement, ClientAddress, NodeOptions, Outside, Store } from "../node/ports.ts";
import { rulesOf } from "../node/versions/rules.ts";
import type { ReplicatedValue } from "../service/replicated_value.ts";
import type { ClientResponse, PeerReport, StatusResult } from "../node/requests.ts";
import type { StateMachine } from "../node/state/state_machine.ts";
import { AddressBook } from "../net/address_book.ts";
import { formatAddress, type Lookup, writeAddress } from "../net/addresses.ts";
import type { Machine } from "../storage/atomic_file.ts";
import { StepClocks, systemEnv } from "../platform/clock.ts";
import { type ClusterConfiguration, nodeAddress } from "../config/configuration.ts";
import { type DatagramSocket, openSocket } from "../net/datagram_socket.ts";
import { Drops } from "./drops.ts";
import { ConfigurationError } from "../platform/errors.ts";
import { upgradeFormat1 } from "../storage/format_1.ts";
import { Listener, LOOK_AGAIN_MS } from "../net/listener.ts";
import type { NodeLog } from "./log.ts";
import { Messenger, type Traffic } from "./messenger.ts";
import { MessageSecurity } from "../security/message_security.ts";
import { NONE } from "../security/secret.ts";
import { SecretFile, URGENT_LOOK_MS } from "../security/secret_file.ts";
import { savedState } from "../storage/saved_state.ts";
import { adviceFor, statePath, StateStore } from "../storage/state_store.ts";
import { LEAVE } from "../strategies/lease/leadership_transfer.ts";
import { VERSION } from "../version.ts";
import { Timers } from "../platform/timers.ts";
import { HealthMonitor, type SilentPeer, WATCH_INTERVAL_MS } from "./health_monitor.ts";

/** A class of nodes with its state machine. */
export interface Composition {
  readonly nodeClass: new (options: NodeOptions) => ReplicatedValue;
  /** Creates the state machine. The default is `Values`. */
  readonly createMachine?: () => StateMachine;
}

export interface ServerOptions {
  /** Which node of the cluster it runs. */
  readonly name: string;
  readonly configuration: ClusterConfiguration;
  /** The directory of the state files. */
  readonly stateDir: string;
  /** Whether the node only joins an existing cluster. The configuration can also say so. */
  readonly join?: boolean;
  /** Whether to allow an address that other machines can reach without a secret. */
  readonly insecure?: boolean;
  /** Where to listen, as `HOST` or `HOST:PORT`, if that is not the address in the configuration. */
  readonly listenOn?: string | undefined;
  /** The class and the state machine to run. */
  readonly composition: Composition;
  /** Receives events and messages. */
  readonly log: NodeLog;
  /** The file system. Tests use one that fails. */
  readonly machine?: Machine;
  /** Opens the socket. Tests use their own network. */
  readonly listen?: (address: Deno.NetAddr) => DatagramSocket;
  /** Whether to leave the TCP port to somebody else. */
  readonly withoutConnections?: boolean;
  /** Finds host names. Tests use their own. */
  readonly lookup?: Lookup;
}

/** How long a master that stops tries to hand its lease over, in milliseconds. It also gets three round trips: for the open instance, a ticket and the lease. */
const HAND_OVER_MS = 200;
/** How often it looks whether that is done, in milliseconds. */
const LOOK_MS = 2;
/** After how long without a message a peer is silent, in units of `syncIntervalMs`. Peers introduce themselves more often. */
const SILENT_INTERVALS = 4;

/** The parts of a server. */
interface Parts {
  readonly owner: Owner;
  readonly node: ReplicatedValue;
  readonly store: StateStore;
  readonly messenger: Messenger;
  readonly listener: Listener;
  readonly drops: Drops;
  readonly timers: Timers;
  readonly clocks: StepClocks;
  readonly watchman: HealthMonitor;
  readonly log: NodeLog;
}

/** A running node. */
export class Server {
  /** Resolves when the node has ended: with `null` after `stop`, and otherwise with the error. */
  readonly finished: Promise<Error | null>;
  readonly #finish: (error: Error | null) => void;
  readonly #parts: Parts;
  readonly #loop: EffectLoop;
  #receiving: Promise<void> = Promise.resolve();
  #ended = false;
  #leaves = false;

  /** Loads the state, opens the socket and starts the node. Rejects with a `ReportedError` if that fails. */
  static async start(options: ServerOptions): Promise<Server> {
    const { name, configuration, log, composition, lookup, listenOn, listen = openSocket } = options;
    const { cluster, nodes, secretFile, settings } = configuration;
    const address = nodeAddress(configuration, name);
    const tell = (text: string) => log.event({ kind: "trouble", text });
    const seal = secretFile === undefined ? null : await sealOf(name, secretFile);
    const listener = new Listener({
      ...{ name, address, listenOn, open: listen, tell, lookup },
      mayBeExposed: seal?.isOpen === false || options.insecure === true,
      isAlone: [...nodes.values()].every(({ host }) => host === address.host),
    });
    const found = await listener.find();

    using undo = new DisposableStack();
    const owner: Owner = { name, cluster };
    const path = statePath(options.stateDir, cluster, name);
    const founders = new Map([...nodes].map(([node, at]) => [node, writeAddress(at)]));
    const { createMachine } = composition;
    const clocks = new StepClocks();
    const node = new composition.nodeClass({
      name,
      founders,
      address: writeAddress(address),
      join: options.join || configuration.join,
      env: systemEnv(clocks),
      settings,
      pid: Deno.pid,
      program: VERSION,
      recalls: true,
      ...(createMachine && { createMachine }),
    });
    const unused = upgradeFormat1(options.stateDir, path, owner, node.save(), options.machine);
    if (unused !== null) tell(unused);
    const store = undo.adopt(StateStore.open(path, options.machine), (store) => store.close());
    const state = savedState(store, owner, options.join === true);
    const refusal = state && node.machines.refusalOf(state.snapshot);
    if (refusal) throw new ConfigurationError(`Node ${name} cannot use ${path}: ${refusal}.`);
    if (state !== null) node.restore(state);
    const watchman = new HealthMonitor(name, tell);
    const timers = new Timers();
    const drops = new Drops((counts) => log.event({ kind: "dropped", counts }), timers);
    const listed = (peer: string) => [node.state.members.find(peer)?.address, founders.get(peer)];
    const book = new AddressBook(
      (peer) => listed(peer).filter((text) => text !== undefined),
      undefined,
      lookup,
      (peer, error) => watchman.notFound(peer, error.message),
    );
    const socket = undo.adopt(listener.open(found), (socket) => socket.close());
    const leaseWindowMs = node.leaseStatus().mode === "master" ? settings.leaseWindowMs : 0;
    const sender = { cluster, from: name, leaseWindowMs };
    const mixes = (peer: string, message: PeerMessage) =>
      node.introductions.mixesWith(peer) ||
      // Two nodes that have introduced themselves know whether they can work together.
      (message.type === "sync" && message.hello?.follows !== undefined);
    const allSeal = () => rulesOf(node.state.version).sealsMessages;
    const messenger = new Messenger({ socket, sender, book, drops, watchman, log, seal, mixes, allSeal });
    // Save now, even if nothing has changed. This shows whether the disk works, and makes the memory of a new node durable.
    store.save(encodeState(node.save(), owner));
    const noConnections = options.withoutConnections ? null : messenger.transport.listen();
    if (noConnections !== null) tell(noConnections);
    undo.move();
    return new Server({ owner, node, store, messenger, listener, drops, timers, clocks, watchman, log });
  }

  private constructor(parts: Parts) {
    const { node, messenger } = parts;
    this.#parts = parts;
    this.#loop = new EffectLoop(node, this.#durable(), this.#outside());
    ({ promise: this.finished, resolve: this.#finish } = Promise.withResolvers<Error | null>());
    this.#announceAddress();
    this.#guard(() => this.#loop.push({ kind: "start" }));
    this.#watch();
    this.#lookAgain();
    this.#receiving = messenger.run((inputs) => this.#guard(() => this.#loop.push(...inputs)))
      .catch((error) => this.#end(asError(error)));
  }

  /** Stops the node. Clients without an answer will ask another node. A master hands its lease over first, unless you call this twice. */
  stop(): void {
    const { node, timers } = this.#parts;
    if (this.#ended || this.#leaves || !node.isMaster || node.peers.length === 0) return this.#end(null);
    this.#leaves = true;
    const lastMs = performance.now() + HAND_OVER_MS + 3 * node.introductions.roundTrips.quorumMs;
    const wait = () => {
      if (node.isMaster && performance.now() <= lastMs) return timers.set("stop", LOOK_MS, wait);
      // Peers that have missed its last decision could not tell it after the restart that it still has the lease.
      this.#guard(() => this.#loop.push({ kind: "timer", name: "tell" }));
      this.#end(null);
    };
    this.#guard(() => this.#loop.push({ kind: "timer", name: LEAVE }));
    wait();
  }

  get node(): ReplicatedValue {
    return this.#parts.node;
  }

  /** The traffic so far. */
  get traffic(): Readonly<Traffic> {
    return this.#parts.messenger.traffic;
  }

  #respond(to: ClientAddress, response: ClientResponse): void {
    this.#parts.messenger.respond(to, response.result === "status" ? this.#completed(response) : response);
  }

  /** Adds what only the server can see. */
  #completed(status: ClientResponse & StatusResult): ClientResponse {
    const { messenger: { stragglers }, watchman } = this.#parts;
    // Somebody who has just copied the file wants to know whether it has arrived.
    this.#readSecrets();
    const troubles = [...status.troubles, ...watchman.troubles(this.#silentPeers(status))];
    if (stragglers === null) return { ...status, troubles };
    const { fingerprints, allowsSigned } = stragglers.seal;
    return { ...status, troubles, secrets: { fingerprints, allowsSigned, stragglers: stragglers.report() } };
  }

  #readSecrets(): void {
    const { messenger: { options: { seal } }, watchman } = this.#parts;
    seal?.refresh(URGENT_LOOK_MS);
    watchman.readSecrets(seal?.file?.trouble ?? null);
  }

  #silentPeers({ peers }: StatusResult): SilentPeer[] {
    const { node: { settings: { syncIntervalMs } }, messenger: { options: { book } } } = this.#parts;
    const isSilent = ({ answers, heardMs }: PeerReport) =>
      answers === null ? (heardMs ?? Infinity) > SILENT_INTERVALS * syncIntervalMs : !answers;
    return peers.filter(isSilent).map(({ name }) => ({
      name,
      addresses: book.allAddressesOf(name).map(formatAddress),
    }));
  }

  #watch(): void {
    this.#parts.timers.set("watch", WATCH_INTERVAL_MS, () => {
      this.#parts.watchman.look();
      this.#readSecrets();
      this.#parts.messenger.transport.look();
      this.#guard(() => this.#parts.store.verify());
      if (!this.#ended) this.#watch();
    });
  }

  /** Moves to another address when the host has one. */
  #lookAgain(): void {
    const { listener, messenger, timers } = this.#parts;
    timers.set("look again", LOOK_AGAIN_MS, async () => {
      const socket = await listener.moved();
      if (this.#ended) return socket?.close();
      if (socket !== null) {
        messenger.transport.move(socket);
        this.#announceAddress();
      }
      this.#lookAgain();
    });
  }

  #announceAddress(): void {
    const { owner: { name }, node: { instanceNumber }, messenger, store: { path: statePath }, log } = this.#parts;
    log.event({
      kind: "listening",
      name,
      address: formatAddress(messenger.transport.address),
      statePath,
      instanceNumber,
    });
  }

  #outside(): Outside {
    const { messenger, timers } = this.#parts;
    return {
      send: (to, message) => messenger.send(to, message),
      respond: (to, response) => this.#respond(to, response),
      setTimer: (name, delayMs, fire) => timers.set(name, delayMs, () => this.#guard(fire)),
      cancelTimer: (name) => timers.cancel(name),
      announce: (event) => this.#announce(event),
      stopped: (error) => this.#end(error),
    };
  }

  #announce(event: Announcement): void {
    const { drops, log } = this.#parts;
    if (event.kind === "dropped") return drops.count(event.reason);
    log.event(event);
    if (event.kind !== "retired") return;
    const advice = event.isOldCopy ? ` ${adviceFor(this.#parts.store.path)}` : "";
    this.#end(event.isReplaced ? new ConfigurationError(`${event.text}.${advice}`) : null);
  }

  /** The storage for the effect loop. It encodes the state, and returns errors instead of throwing them. */
  #durable(): Store {
    const { store, owner, messenger, watchman, log } = this.#parts;
    return {
      save: (state, done) => {
        messenger.beforeSave();
        const beganMs = performance.now();
        try {
          store.save(encodeState(state, owner));
        } catch (error) {
          return done(asError(error));
        }
        const saveMs = performance.now() - beganMs;
        watchman.saved(saveMs);
        log.event({ kind: "saved", state, saveMs });
        done(null);
        // The messages of this step have left, so there is time for the copy. The first release needs it, and opens no later version.
        if (!this.#ended && state.snapshot.version === undefined) this.#guard(() => store.copy());
      },
    };
  }

  /** After an exception the node must not continue. It stops, and can restart from its saved state. */
  #guard(run: () => void): void {
    try {
      this.#parts.clocks.hold(run);
    } catch (error) {
      this.#end(asError(error));
    }
  }

  #end(error: Error | null): void {
    if (this.#ended) return;
    this.#ended = true;
    const { owner, node, store, messenger, drops, timers, log } = this.#parts;
    this.#loop.stop();
    messenger.close();
    drops.flush();
    timers.clear();
    // Save what the node has learned but told nobody. Otherwise it would have to learn it again.
    if (error === null) {
      this.#guard(() => {
        store.save(encodeState(node.save(), owner));
        store.copy();
      });
    }
    log.event({ kind: "stopped", name: owner.name });
    store.close();
    // Only now is the address free for the next start.
    this.#receiving.then(() => this.#finish(error));
  }
}

/** Returns a seal that follows the file. Once the node keeps strangers out, no old copy of the file lets them in again. */
async function sealOf(name: string, path: string): Promise<MessageSecurity> {
  const file: SecretFile = await SecretFile.open(path, ({ ring }) => {
    if (!ring.includes(null) || file.secrets.ring.includes(null)) return;
    throw new ConfigurationError(
      `Cannot use the secret file ${path}: its line "${NONE}" lets everybody in; remove the line, or start the node again.`,
    );
  });
  return await MessageSecurity.create(name, file);
}

function asError(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}
