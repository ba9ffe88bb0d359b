import type { HttpAddress, HttpOptions } from "../../http/http_service.ts";
import { UsageError } from "../../platform/errors.ts";

/** Parses `--http` or `--metrics`. A bare port means loopback. Throws a `UsageError` if the value is invalid. */
export function parseHttpAddress(text: string, flag: string = "--http"): HttpAddress {
  const match = /^(?:(\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9_.-]+):)?(\d{1,5})$/.exec(text);
  const port = Number(match?.[2]);
  if (match === null || port > 65_535) {
    throw new UsageError(`${flag} is ${JSON.stringify(text)}: use a port, or HOST:PORT, as in 127.0.0.1:9090`);
  }
  return { host: (match[1] ?? "127.0.0.1").replace(/^\[|\]$/g, ""), port };
}

const ACCESS_FLAGS = ["http-token", "http-tokens", "http-cert", "http-key", "http-host"] as const;

/** The `paxos serve` flags for HTTP access control. */
export type AccessOptions = { readonly [Flag in "http" | typeof ACCESS_FLAGS[number]]?: string | undefined };

/** Validates the flags. */
export function httpAccess(given: AccessOptions): Pick<HttpOptions, "hosts"> {
  const { "http-cert": cert, "http-key": key, "http-host": hosts } = given;
  const first = ACCESS_FLAGS.find((name) => given[name]);
  if (first !== undefined && given.http === undefined) throw new UsageError(`--${first} needs --http ADDRESS`);
  if ((cert === undefined) !== (key === undefined)) {
    throw new UsageError("--http-cert and --http-key go together: name the certificate and its private key");
  }
  return hosts === undefined ? {} : { hosts: hosts.split(",").map((name) => name.trim()) };
}
