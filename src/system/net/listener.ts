import {
  formatAddress,
  ipv6OnlyWarning,
  isLoopback,
  isLoopbackHost,
  lacksIpv6,
  literal,
  type Lookup,
  type NodeAddress,
  resolveAddresses,
} from "./addresses.ts";
import type { DatagramSocket } from "./datagram_socket.ts";
import { ConfigurationError, isNamed, UsageError } from "../platform/errors.ts";
import { serverPlatform } from "../platform/server_platform.ts";
import { sleep } from "../platform/steady_timers.ts";

/** Interval between DNS lookups of the node's own host name. */
export const RESOLVE_INTERVAL_MS = 2000;

export interface ListenerOptions {
  readonly name: string;
  /** The advertised address. */
  readonly address: NodeAddress;
  /** Where to listen instead, as `HOST` or `HOST:PORT`. */
  readonly listenOn?: string | undefined;
  /** Whether a non-loopback address is allowed. */
  readonly mayBeExposed: boolean;
  /** Whether all nodes share one host, so that loopback is sufficient. */
  readonly isSingleHost: boolean;
  readonly open: (address: Deno.NetAddr) => DatagramSocket | Promise<DatagramSocket>;
  readonly warn: (text: string) => void;
  readonly lookup?: Lookup | undefined;
  /** Overrides the delay between lookups. */
  readonly pause?: () => Promise<void>;
}

/** Binds a node's UDP socket, and rebinds it when the host's address changes. */
export class Listener {
  #bindAddress: NodeAddress;
  #hostname = "";
  #lastWarning = "";
  #isResolving = false;

  /** Throws a `UsageError` if `listenOn` is invalid. */
  constructor(readonly options: ListenerOptions) {
    const { address, listenOn } = options;
    this.#bindAddress = listenOn === undefined ? address : parseListenOn(listenOn, address.port);
  }

  /** Resolves the listen address, retrying indefinitely: services often start before the network is up. */
  async find(): Promise<readonly Deno.NetAddr[]> {
    const { name, pause = () => sleep(RESOLVE_INTERVAL_MS) } = this.options;
    while (true) {
      const found = await this.#lookUp();
      if (!(found instanceof Error)) return found;
      this.#warnOnce(`${found.message} Node ${name} starts as soon as the name is known.`);
      await pause();
    }
  }

  /** Binds the first of these addresses that is available on this host. */
  async open(addresses: readonly Deno.NetAddr[]): Promise<DatagramSocket> {
    let failure: unknown;
    for (const address of addresses) {
      try {
        const socket = await this.options.open(address);
        this.#hostname = address.hostname;
        this.#warnIfLoopback(address);
        const warning = ipv6OnlyWarning("--listen", address.hostname);
        if (warning !== null) this.#warnOnce(warning);
        return socket;
      } catch (error) {
        if (lacksIpv6(address.hostname, Object(error).cause)) return this.open([{ ...address, hostname: "0.0.0.0" }]);
        failure ??= error;
        if (!(error instanceof Error) || !isNamed(error.cause, "AddrNotAvailable")) break;
      }
    }
    throw failure;
  }

  /** Like `open`, for port 0. The system chooses a UDP port, whose number may be taken for TCP. */
  async openAnyPort(addresses: readonly Deno.NetAddr[], attempts = 10): Promise<DatagramSocket> {
    const socket = await this.open(addresses);
    try {
      const { hostname, port } = socket.addr as Deno.NetAddr;
      const probe = serverPlatform.listenTcp({ hostname, port }, 1);
      await probe.bound?.();
      probe.close();
      this.#bindAddress = { ...this.#bindAddress, port };
      return socket;
    } catch (error) {
      socket.close();
      if (attempts === 1 || !isNamed(error, "AddrInUse")) throw error;
      return this.openAnyPort(addresses, attempts - 1);
    }
  }

  /** Returns a new socket if the host name no longer resolves to the bound address; otherwise `null`. */
  async rebindIfMoved(): Promise<DatagramSocket | null> {
    if (this.#isResolving || literal(this.#bindAddress.host) !== null) return null;
    this.#isResolving = true;
    try {
      const found = await this.#lookUp();
      // Keep the current address during a DNS outage.
      if (found instanceof Error || found.some(({ hostname }) => hostname === this.#hostname)) return null;
      return await this.open(found);
    } catch (error) {
      this.#warnOnce(`node ${this.options.name} stays on ${this.#hostname}: ${(error as Error).message}`);
      return null;
    } finally {
      this.#isResolving = false;
    }
  }

  /** Returns an error if resolution fails, and throws if the resolved address is not allowed. */
  async #lookUp(): Promise<readonly Deno.NetAddr[] | Error> {
    const { name, mayBeExposed, lookup } = this.options;
    let addresses;
    try {
      addresses = await resolveAddresses(this.#bindAddress, lookup);
    } catch (error) {
      if (error instanceof ConfigurationError) return error;
      throw error;
    }
    const local = addresses.filter(({ hostname }) => isLoopback(hostname));
    const exposed = addresses.filter(({ hostname }) => !isLoopback(hostname));
    // Prefer addresses that other hosts can reach.
    if (mayBeExposed) return [...exposed, ...local];
    if (local.length === 0) refuseExposed(name, addresses[0]);
    return local;
  }

  /** Debian maps a host's own name to 127.0.1.1, which other hosts cannot reach. */
  #warnIfLoopback(address: Deno.NetAddr): void {
    const { name, isSingleHost } = this.options;
    const { host } = this.#bindAddress;
    if (isSingleHost || !isLoopback(address.hostname) || isLoopbackHost(host)) return;
    this.#warnOnce(
      `locally, host ${JSON.stringify(host)} is ${address.hostname}, so node ${name} cannot be reached from ` +
        `other hosts: write this host's network address into /etc/hosts, or start the node with --listen 0.0.0.0`,
    );
  }

  #warnOnce(text: string): void {
    if (text !== this.#lastWarning) this.options.warn(text);
    this.#lastWarning = text;
  }
}

function parseListenOn(text: string, port: number): NodeAddress {
  const address = /^(?:\[([0-9A-Fa-f:.]+)\]|([\w.-]+))(?::(\d{1,5}))?$|^((?=.*:.*:)[0-9A-Fa-f:.]+)$/.exec(text);
  const [, bracketed, name, ownPort, ipv6] = address ?? [];
  const host = bracketed ?? name ?? ipv6;
  if (host !== undefined && ownPort === undefined) return { host, port };
  if (host !== undefined && Number(ownPort) >= 1 && Number(ownPort) <= 65_535) return { host, port: Number(ownPort) };
  throw new UsageError(`--listen is ${JSON.stringify(text)}: use HOST or HOST:PORT, as in 0.0.0.0`);
}

/** Without a secret, anyone who can reach the address could impersonate a node. */
function refuseExposed(name: string, address: Deno.NetAddr): never {
  throw new ConfigurationError(
    `Node ${name} is at ${formatAddress(address)}, which other hosts can reach, but messages are not authenticated: ` +
      `anybody who can reach it can change the value and break agreement. ` +
      `Give all nodes a shared secret (paxos init --secret), use loopback addresses (127.0.0.1), ` +
      `or accept that on a network that you trust with --insecure.`,
  );
}
