// Parses, formats and resolves node addresses.
import { ConfigurationError, osCode, osReason } from "../platform/errors.ts";
import { platform } from "../platform/platform.ts";

/** Returns all IP addresses of a host name. Rejects if there are none. */
export type Lookup = (host: string) => Promise<readonly string[]>;

/** The address of a node, as written in the configuration. */
export interface NodeAddress {
  /** An IP address or a host name, without port and brackets. */
  readonly host: string;
  /** The UDP port, 1 to 65535. */
  readonly port: number;
}

/** Formats an address, such as `127.0.0.1:1234` or `[::1]:1234`. */
export function formatAddress({ hostname, port }: Pick<Deno.NetAddr, "hostname" | "port">): string {
  return isIpv6(hostname) ? `[${hostname}]:${port}` : `${hostname}:${port}`;
}

/** Formats an address from the configuration. */
export function writeAddress({ host, port }: NodeAddress): string {
  return formatAddress({ hostname: host, port });
}

/** Parses an address; `null` if the text is not valid. */
export function parseAddress(text: string): NodeAddress | null {
  const [, ipv6, name, port] = /^(?:\[([^\]]+)\]|([^:]+)):(\d{1,5})$/.exec(text) ?? [];
  const host = ipv6 ?? name;
  return host === undefined || Number(port) > 65_535 ? null : { host, port: Number(port) };
}

export function isLoopback(ip: string): boolean {
  return ip === "::1" || ip.startsWith("127.") || ip.startsWith("::ffff:127.");
}

/** Returns whether the host is loopback whatever a resolver says. */
export function isLoopbackHost(host: string): boolean {
  return literal(host)?.every(isLoopback) ?? /(^|\.)localhost$/i.test(host);
}

export function isIpv6(ip: string): boolean {
  return ip.includes(":");
}

/**
 * Returns whether listening on every address has failed because the kernel has no IPv6, so that 0.0.0.0 is every
 * address.
 */
export function lacksIpv6(hostname: string, error: unknown): boolean {
  return hostname === "::" && osCode(error) === "EAFNOSUPPORT";
}

/** Returns a warning if `option` asks for every address, but gets only those of IPv6; otherwise `null`. */
export function ipv6OnlyWarning(option: string, host: string): string | null {
  if (platform.hasDualStack || literal(host)?.[0] !== "::") return null;
  return `on Windows, :: accepts only IPv6: if any node or client connects over IPv4, give ${option} the address 0.0.0.0`;
}

/** Resolves all IP addresses of a node, IPv4 first. Throws a `ConfigurationError` on failure. */
export async function resolveAddresses(
  { host, port }: NodeAddress,
  lookup: Lookup = systemLookup,
): Promise<readonly [Deno.NetAddr, ...Deno.NetAddr[]]> {
  const ips = literal(host) ?? await lookup(host).catch((error: unknown) => {
    const problem = `Cannot find the address of host ${JSON.stringify(host)}: ${osReason(error)}`;
    throw new ConfigurationError(`${problem}. ${adviceOnName(host, error)}.`, { cause: error });
  });
  const [first = host, ...others] = [...new Set(ips)].sort((a, b) => Number(isIpv6(a)) - Number(isIpv6(b)));
  const at = (hostname: string): Deno.NetAddr => ({ transport: "udp", hostname, port });
  return [at(first), ...others.map(at)];
}

/**
 * By default, Kubernetes gives a pod its name and starts the next one only when it is ready, which a node without peers
 * never is. The pods of a StatefulSet are called SET-NUMBER.SERVICE, followed by any part of .NAMESPACE.svc.DOMAIN.
 */
function adviceOnName(host: string, error: unknown): string {
  const mayBePod = /^[\w-]+-\d+\.[\w-]+(\.[\w-]+(\.svc(\..*)?)?)?$/.test(host);
  const ofName = mayBePod ? "Check the name" : "Correct the name, or write its IP address into the configuration";
  const advice = osCode(error) === "EAI_AGAIN"
    ? "The name may resolve later: try again, or check the name server"
    : ofName;
  return mayBePod
    ? `${advice}. If the name is a pod's, its StatefulSet needs podManagementPolicy: Parallel, ` +
      "and its Service needs publishNotReadyAddresses: true"
    : advice;
}

/** Resolves one IP address of a node, preferring IPv4. Throws a `ConfigurationError` on failure. */
export async function resolveAddress(address: NodeAddress, lookup?: Lookup): Promise<Deno.NetAddr> {
  return (await resolveAddresses(address, lookup))[0];
}

/** Returns the canonical form of an IP literal, or `null` for a host name. */
export function literal(host: string): readonly string[] | null {
  if (/^((25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(\.(?=\d)|$)){4}$/.test(host)) return [host];
  if (!isIpv6(host)) return null;
  const url = `http://[${host}]`;
  return [URL.canParse(url) ? new URL(url).hostname.slice(1, -1) : host];
}

/** Uses the OS resolver, which honours the hosts file. Imported lazily, because most clusters use IP addresses. */
async function systemLookup(host: string): Promise<readonly string[]> {
  if (platform.lookUpHost !== undefined) return await platform.lookUpHost(host);
  const { lookup } = await import("node:dns/promises");
  const addresses = await lookup(host, { all: true });
  return addresses.map(({ address }) => address);
}

const ALLOW_TCP = "allow TCP to that port in every firewall and port mapping";

/** Formats the reason why a large message cannot travel to or from a node that answers datagrams. */
export function noTcp(addresses: readonly Deno.NetAddr[]): string {
  return `${addresses.map(formatAddress).join(" or ")} accepts no TCP connection from this host: ${ALLOW_TCP}`;
}
