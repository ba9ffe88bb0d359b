import { formatAddress } from "../net/addresses.ts";

export const ALLOW_TCP = "allow TCP to that port in every firewall and port mapping";

/** Formats the reason why a large message cannot travel to or from a node that answers datagrams. */
export function noTcp(addresses: readonly Deno.NetAddr[]): string {
  return `${addresses.map(formatAddress).join(" or ")} accepts no TCP connection from this host: ${ALLOW_TCP}`;
}
