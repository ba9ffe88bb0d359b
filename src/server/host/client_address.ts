// A client's reply address, "[NAME PROTECTION ]HOST:PORT[ tcp]". The node treats it as opaque.
import type { ClientAddress } from "../../node/ports.ts";
import { formatAddress } from "../../system/net/addresses.ts";
import { PLAIN, type Protection } from "../../system/security/message_security.ts";

const TCP_SUFFIX = " tcp";

export function formatClient(
  name: string | null,
  protection: Protection,
  from: Deno.NetAddr,
  isConnected: boolean,
): ClientAddress {
  const address = name === null ? formatAddress(from) : `${name} ${protection} ${formatAddress(from)}`;
  return isConnected ? address + TCP_SUFFIX : address;
}

interface Client {
  /** Empty if the client is unauthenticated. */
  readonly name: string;
  readonly protection: Protection;
  readonly address: Deno.NetAddr;
  readonly isConnected: boolean;
}

export function parseClient(client: ClientAddress): Client {
  if (last?.client !== client) last = { client, parts: split(client) };
  return last.parts;
}

/** Caches the last result, because each response parses its address twice. */
let last: { readonly client: ClientAddress; readonly parts: Client } | null = null;

function split(client: ClientAddress): Client {
  const isConnected = client.endsWith(TCP_SUFFIX);
  const text = isConnected ? client.slice(0, -TCP_SUFFIX.length) : client;
  const start = text.lastIndexOf(" ") + 1;
  const colon = text.lastIndexOf(":");
  const [name = "", protection = PLAIN] = start === 0 ? [] : text.split(" ");
  const hostname = text[start] === "[" ? text.slice(start + 1, colon - 1) : text.slice(start, colon);
  const port = Number(text.slice(colon + 1));
  return { name, protection, address: { transport: "udp", hostname, port }, isConnected };
}
