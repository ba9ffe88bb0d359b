// Where to send to: a host name is looked up again while its node is silent, so that a new address is noticed.
import { formatAddress, isIpv6, literal, type Lookup, parseAddress, resolveAddresses } from "./addresses.ts";

/** How long the result of a lookup is valid, in milliseconds. */
const LOOKUP_MS = 5000;
/** How long to use only the addresses from which a node was heard, in milliseconds. */
const HEARD_MS = 3000;
/** How many of them to use. While a node moves to another machine, both have its name. */
const MAX_HEARD = 2;

interface Heard {
  readonly address: Deno.NetAddr;
  atMs: number;
}

/** Knows where to send messages: to the address from which a node was last heard, and otherwise to its listed addresses. */
export class AddressBook {
  /** The latest address of each node is the first. */
  #heard = new Map<string, readonly Heard[]>();
  #found = new Map<string, { addresses: readonly Deno.NetAddr[]; atMs: number }>();
  #lookups = new Set<Promise<void>>();
  /** The address of the socket. It cannot reach addresses of the other IP version. */
  from = "::";

  /**
   * `written` returns the addresses of a node in the configuration and in the list of members. `notFound` is called for each lookup that
   * fails; the name is looked up again while its node is silent.
   */
  constructor(
    readonly written: (name: string) => Iterable<string>,
    readonly now: () => number = () => performance.now(),
    readonly lookup?: Lookup,
    readonly notFound: (name: string, error: Error) => void = () => {},
  ) {}

  /** Call this when a datagram of the node has arrived. Returns since when the node was silent; `null` if it was not. */
  heard(name: string, address: Deno.NetAddr): number | null {
    const before = this.#heard.get(name) ?? [];
    const atMs = this.now();
    const last = before[0];
    const silentSinceMs = last === undefined || atMs - last.atMs < HEARD_MS ? null : last.atMs;
    if (last !== undefined && isSame(last.address, address)) last.atMs = atMs;
    else {
      const others = before.filter((heard) => !isSame(heard.address, address));
      this.#heard.set(name, [{ address, atMs }, ...others].slice(0, MAX_HEARD));
    }
    return silentSinceMs;
  }

  /** Returns whether a datagram of the node has arrived recently. */
  isHeard(name: string): boolean {
    const [last] = this.#heard.get(name) ?? [];
    return last !== undefined && this.now() - last.atMs < HEARD_MS;
  }

  /** Returns the addresses to which datagrams go. There may be none while a host name is being looked up. */
  addressesOf(name: string): readonly Deno.NetAddr[] {
    const heard = this.#heard.get(name) ?? [];
    if (heard.length === 1 && this.now() - heard[0]!.atMs < HEARD_MS) return [heard[0]!.address];
    const recent = heard.filter(({ atMs }) => this.now() - atMs < HEARD_MS);
    if (recent.length > 0) return recent.map(({ address }) => address);
    return this.allAddressesOf(name).filter(({ hostname }) =>
      this.from === "::" || isIpv6(this.from) === isIpv6(hostname)
    );
  }

  /** Returns all known addresses. Connections do not leave from the socket, so they can also use the other IP version. */
  allAddressesOf(name: string): readonly Deno.NetAddr[] {
    const heard = this.#heard.get(name) ?? [];
    const addresses = new Map<string, Deno.NetAddr>();
    if (heard[0] !== undefined) addresses.set(formatAddress(heard[0].address), heard[0].address);
    for (const text of this.written(name)) {
      for (const address of this.#find(name, text)) addresses.set(formatAddress(address), address);
    }
    return [...addresses.values()];
  }

  /** Waits for all lookups. */
  async settled(): Promise<void> {
    await Promise.all(this.#lookups);
  }

  #find(name: string, text: string): readonly Deno.NetAddr[] {
    const known = this.#found.get(text);
    const nowMs = this.now();
    if (known !== undefined && nowMs - known.atMs < LOOKUP_MS) return known.addresses;
    const entry = { addresses: known?.addresses ?? [], atMs: nowMs };
    this.#found.set(text, entry);
    const written = parseAddress(text);
    if (written === null) return [];
    const [ip] = literal(written.host) ?? [];
    if (ip !== undefined) entry.addresses = [{ transport: "udp", hostname: ip, port: written.port }];
    else {
      const lookup = resolveAddresses(written, this.lookup)
        .then((addresses) => void (entry.addresses = addresses), (error) => this.notFound(name, error))
        .finally(() => this.#lookups.delete(lookup));
      this.#lookups.add(lookup);
    }
    return entry.addresses;
  }
}

function isSame(a: Deno.NetAddr, b: Deno.NetAddr): boolean {
  return a.port === b.port && a.hostname === b.hostname;
}
