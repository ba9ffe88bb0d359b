import { formatAddress, isIpv6, literal, type Lookup, parseAddress, resolveAddresses } from "./addresses.ts";
import { platform } from "../platform/platform.ts";
import { within } from "../platform/within.ts";

const DNS_TTL_MS = 5000;
/** How long a client waits for the remaining names once a majority is known. */
const STRAGGLER_MS = 250;
/** How long a peer's observed source address takes precedence over its configured ones. */
const SOURCE_TTL_MS = 3000;
/** While a node migrates, the old and the new host both send under its name. */
const MAX_SOURCES = 2;

interface Source {
  readonly address: Deno.NetAddr;
  atMs: number;
}

/**
 * Routes to a peer's most recent source address. While the peer is silent, also resolves and tries its configured
 * addresses.
 */
export class AddressBook {
  /** Observed source addresses by node, newest first. */
  #sources = new Map<string, readonly Source[]>();
  #dnsCache = new Map<string, { addresses: readonly Deno.NetAddr[]; atMs: number }>();
  /** The lookups in progress, by configured address. Each resolves with its error, if it has one. */
  #lookups = new Map<string, Promise<Error | undefined>>();
  /** The local socket's IP address, which determines the reachable address family. */
  from = "::";

  /** `configured` returns a node's addresses from the configuration and the member list. */
  constructor(
    readonly configured: (name: string) => Iterable<string>,
    readonly now: () => number = () => performance.now(),
    readonly lookup?: Lookup,
    readonly onLookupFailure: (name: string, error: Error) => void = () => {},
  ) {}

  /** Records a datagram's source address. If it ends a silence, returns when the silence began; otherwise `null`. */
  heard(name: string, address: Deno.NetAddr): number | null {
    const before = this.#sources.get(name) ?? [];
    const atMs = this.now();
    const last = before[0];
    const silentSinceMs = last === undefined || atMs - last.atMs < SOURCE_TTL_MS ? null : last.atMs;
    if (last !== undefined && isSameAddress(last.address, address)) last.atMs = atMs;
    else {
      const others = before.filter((heard) => !isSameAddress(heard.address, address));
      this.#sources.set(name, [{ address, atMs }, ...others].slice(0, MAX_SOURCES));
    }
    return silentSinceMs;
  }

  /** Drops the observed addresses of a node that is known to have moved. */
  forget(name: string): void {
    this.#sources.delete(name);
  }

  /** Returns whether a datagram from the node arrived recently. */
  isHeard(name: string): boolean {
    const [last] = this.#sources.get(name) ?? [];
    return last !== undefined && this.now() - last.atMs < SOURCE_TTL_MS;
  }

  /** Returns the UDP destinations for a node. May be empty while DNS resolution is pending. */
  addressesOf(name: string): readonly Deno.NetAddr[] {
    const heard = this.#sources.get(name) ?? [];
    if (heard.length === 1 && this.now() - heard[0]!.atMs < SOURCE_TTL_MS) return [heard[0]!.address];
    const recent = heard.filter(({ atMs }) => this.now() - atMs < SOURCE_TTL_MS);
    // A source in each family is one host with both. Sending to both would double the traffic with every reply.
    if (recent.length > 1 && isOverIpv4(recent[0]!) !== isOverIpv4(recent[1]!)) return [recent[0]!.address];
    if (recent.length > 0) return recent.map(({ address }) => address);
    return this.allAddressesOf(name).filter(({ hostname }) =>
      (this.from === "::" && platform.hasDualStack) || isIpv6(this.from) === isIpv6(hostname)
    );
  }

  /** Returns the known addresses of both families, since TCP is not tied to the UDP socket's. */
  allAddressesOf(name: string): readonly Deno.NetAddr[] {
    const heard = this.#sources.get(name) ?? [];
    const addresses = new Map<string, Deno.NetAddr>();
    if (heard[0] !== undefined) addresses.set(formatAddress(heard[0].address), heard[0].address);
    for (const text of this.configured(name)) {
      for (const address of this.#resolve(name, text)) addresses.set(formatAddress(address), address);
    }
    return [...addresses.values()];
  }

  /** Returns whether the node has a configured address, but none that has resolved. */
  isUnresolved(name: string): boolean {
    return [...this.configured(name)].length > 0 && this.allAddressesOf(name).length === 0;
  }

  /** Waits for the lookup of one node, and returns whether it has an address. */
  async find(name: string): Promise<boolean> {
    await this.findMajority([name]).catch(() => {});
    return !this.isUnresolved(name);
  }

  async settled(): Promise<void> {
    await Promise.all(this.#lookups.values());
  }

  /**
   * Looks up these nodes, and waits until a majority has an address, because every quorum includes one of those. The
   * others count as down until theirs is known. Throws the first error if no node has an address.
   */
  async findMajority(names: readonly string[]): Promise<void> {
    const countFound = (): number => names.filter((name) => this.allAddressesOf(name).length > 0).length;
    if (countFound() === names.length) return;
    const lookups = names.flatMap((name) => [...this.configured(name)]).flatMap((text) =>
      this.#lookups.get(text) ?? []
    );
    const all = Promise.all(lookups);
    const majority = new Promise<void>((resolve) => {
      for (const lookup of lookups) lookup.then(() => 2 * countFound() > names.length && resolve());
      if (2 * countFound() > names.length) resolve();
    });
    await Promise.race([all, majority]);
    const [error] = await within(STRAGGLER_MS, all) ?? [];
    if (error !== undefined && countFound() === 0) throw error;
  }

  #resolve(name: string, text: string): readonly Deno.NetAddr[] {
    const known = this.#dnsCache.get(text);
    const nowMs = this.now();
    if (known !== undefined && (nowMs - known.atMs < DNS_TTL_MS || this.#lookups.has(text))) return known.addresses;
    const entry = { addresses: known?.addresses ?? [], atMs: nowMs };
    this.#dnsCache.set(text, entry);
    const configured = parseAddress(text);
    if (configured === null) return [];
    const [ip] = literal(configured.host) ?? [];
    if (ip !== undefined) entry.addresses = [{ transport: "udp", hostname: ip, port: configured.port }];
    else {
      const lookup = resolveAddresses(configured, this.lookup)
        .then((addresses) => void (entry.addresses = addresses), (error: Error) => {
          this.onLookupFailure(name, error);
          return error;
        })
        .finally(() => {
          entry.atMs = this.now();
          this.#lookups.delete(text);
        });
      this.#lookups.set(text, lookup);
    }
    return entry.addresses;
  }
}

function isOverIpv4({ address }: Source): boolean {
  return address.hostname.includes(".");
}

function isSameAddress(a: Deno.NetAddr, b: Deno.NetAddr): boolean {
  return a.port === b.port && a.hostname === b.hostname;
}
