import { isIpv6 } from "../../system/net/addresses.ts";
import { UsageError } from "../../system/platform/errors.ts";

export interface HttpAddress {
  /** An IP address or a host name, without brackets. */
  readonly host: string;
  /** The port. 0 means any free port. */
  readonly port: number;
}

/** Parses `--http` or `--metrics`. A bare port means loopback. Throws a `UsageError` if the value is invalid. */
export function parseHttpAddress(text: string, flag: string = "--http"): HttpAddress {
  const match = /^(?:(\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9_.-]+):)?(\d{1,5})$/.exec(text);
  const port = Number(match?.[2]);
  if (match === null || port > 65_535) {
    throw new UsageError(`${flag} is ${JSON.stringify(text)}: use a port, or HOST:PORT, as in 127.0.0.1:9090`);
  }
  return { host: (match[1] ?? "127.0.0.1").replace(/^\[|\]$/g, ""), port };
}

export function urlOf({ hostname, port }: Pick<Deno.NetAddr, "hostname" | "port">, isEncrypted: boolean): string {
  return `${isEncrypted ? "https" : "http"}://${isIpv6(hostname) ? `[${hostname}]` : hostname}:${port}`;
}
