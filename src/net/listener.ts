// Where a node listens: on the address of its host name, wherever that moves, or on the address that the user asks for.
import { formatAddress, isLoopback, literal, type Lookup, type NodeAddress, resolveAddresses } from "./addresses.ts";
import type { DatagramSocket } from "./datagram_socket.ts";
import { ConfigurationError, isNamed, UsageError } from "../platform/errors.ts";

/** How long to wait before a host name is looked up again, in milliseconds. */
export const LOOK_AGAIN_MS = 2000;

/** The parts of a listener. */
export interface ListenerOptions {
  /** The name of the node. */
  readonly name: string;
  /** The address under which other nodes and clients reach it. */
  readonly address: NodeAddress;
  /** Where to listen instead, as `HOST` or `HOST:PORT`. */
  readonly listenOn?: string | undefined;
  /** Whether other machines may reach the node. */
  readonly mayBeExposed: boolean;
  /** Whether all nodes have the same host. Then nobody else has to reach it. */
  readonly isAlone: boolean;
  readonly open: (address: Deno.NetAddr) => DatagramSocket;
  /** Receives problems that the user should know. */
  readonly tell: (text: string) => void;
  /** Finds host names. */
  readonly lookup?: Lookup | undefined;
  /** Waits until a name is looked up again. */
  readonly pause?: () => Promise<void>;
}

/** Opens the socket of a node, and another one when the address of its host has changed. */
export class Listener {
  readonly #at: NodeAddress;
  #hostname = "";
  #told = "";
  #isLooking = false;

  /** Opens nothing yet. Throws a `UsageError` if `listenOn` is not valid. */
  constructor(readonly options: ListenerOptions) {
    const { address, listenOn } = options;
    this.#at = listenOn === undefined ? address : parseListenOn(listenOn, address.port);
  }

  /** Returns the addresses of the host. Machines often start before their network, so this waits until the name is known. */
  async find(): Promise<readonly Deno.NetAddr[]> {
    const { name, pause = () => new Promise<void>((resolve) => setTimeout(resolve, LOOK_AGAIN_MS)) } = this.options;
    while (true) {
      const found = await this.#lookUp();
      if (!(found instanceof Error)) return found;
      this.#tell(`${found.message} Node ${name} starts as soon as the name is known.`);
      await pause();
    }
  }

  /** Listens on the first of these addresses that this machine has. */
  open(addresses: readonly Deno.NetAddr[]): DatagramSocket {
    let failure: unknown;
    for (const address of addresses) {
      try {
        const socket = this.options.open(address);
        this.#hostname = address.hostname;
        this.#warn(address);
        return socket;
      } catch (error) {
        failure ??= error;
        if (!(error instanceof Error) || !isNamed(error.cause, "AddrNotAvailable")) break;
      }
    }
    throw failure;
  }

  /** Looks the name up again. Returns a new socket if the host has moved to another address, and otherwise `null`. */
  async moved(): Promise<DatagramSocket | null> {
    if (this.#isLooking || literal(this.#at.host) !== null) return null;
    this.#isLooking = true;
    try {
      const found = await this.#lookUp();
      // The old address is right until there is a better one.
      if (found instanceof Error || found.some(({ hostname }) => hostname === this.#hostname)) return null;
      return this.open(found);
    } catch (error) {
      this.#tell(`node ${this.options.name} stays on ${this.#hostname}: ${(error as Error).message}`);
      return null;
    } finally {
      this.#isLooking = false;
    }
  }

  /** Returns an error if the name is not known, and throws one if the node must not listen there. */
  async #lookUp(): Promise<readonly Deno.NetAddr[] | Error> {
    const { name, mayBeExposed, lookup } = this.options;
    let addresses;
    try {
      addresses = await resolveAddresses(this.#at, lookup);
    } catch (error) {
      if (error instanceof ConfigurationError) return error;
      throw error;
    }
    const { true: local = [], false: exposed = [] } = Object.groupBy(
      addresses,
      ({ hostname }) => `${isLoopback(hostname)}` as const,
    );
    // Other machines need the address that is not loopback, if there is one.
    if (mayBeExposed) return [...exposed, ...local];
    if (local.length === 0) refuseExposed(name, addresses[0]);
    return local;
  }

  /** Debian gives a machine's own name the address 127.0.1.1, under which no other machine finds it. */
  #warn(address: Deno.NetAddr): void {
    const { name, isAlone } = this.options;
    const { host } = this.#at;
    if (isAlone || !isLoopback(address.hostname) || literal(host) !== null || /(^|\.)localhost$/i.test(host)) return;
    this.#tell(
      `on this machine, host ${JSON.stringify(host)} is ${address.hostname}, so node ${name} cannot be reached from ` +
        `other machines: write the machine's own address into /etc/hosts, or start the node with --listen 0.0.0.0`,
    );
  }

  #tell(text: string): void {
    if (text !== this.#told) this.options.tell(text);
    this.#told = text;
  }
}

function parseListenOn(text: string, port: number): NodeAddress {
  const address = /^(?:\[([0-9A-Fa-f:.]+)\]|([\w.-]+))(?::(\d{1,5}))?$|^((?=.*:.*:)[0-9A-Fa-f:.]+)$/.exec(text);
  const [, bracketed, name, ownPort = String(port), ipv6] = address ?? [];
  const host = bracketed ?? name ?? ipv6;
  if (host !== undefined && Number(ownPort) >= 1 && Number(ownPort) <= 65_535) return { host, port: Number(ownPort) };
  throw new UsageError(`--listen is ${JSON.stringify(text)}: use HOST or HOST:PORT, as in 0.0.0.0`);
}

/** Refuses an address where anybody could pretend to be another node. */
function refuseExposed(name: string, address: Deno.NetAddr): never {
  throw new ConfigurationError(
    `Node ${name} is at ${
      formatAddress(address)
    }, which other machines can reach, and nothing proves who sends a datagram: ` +
      `anybody who can reach it can change the value and break agreement. ` +
      `Give all nodes a shared secret (paxos init --secret), use addresses of this machine (127.0.0.1), ` +
      `or accept that on a network that you trust with --insecure.`,
  );
}
