// The HTTP flags of `paxos serve`.
import { UsageError } from "../../system/platform/errors.ts";
import type { Given } from "../shared/arguments.ts";

export const HTTP_OPTIONS = {
  "http ADDRESS":
    "also serve values, status, metrics and events over HTTP on PORT, or on HOST:PORT (default host: 127.0.0.1); with a secret, only metrics and health checks need no token",
  "http-token FILE": "accept the one token in this file, which may read and write every key",
  "http-tokens FILE": "accept the named tokens in this file, which `paxos token` writes",
  "http-cert FILE": "serve HTTPS with this certificate; with a token, other hosts can then use the values",
  "http-key FILE": "the private key of the certificate",
  "http-fixed-cert": "never reload the certificate; a connection then takes less memory on a small host",
  "http-host NAMES": "other host names under which clients reach the service, separated by commas",
  "http-audit":
    "log each HTTP write and refusal with its token, keys and revision; implies --quiet, unless --verbose is given",
  "http-relative-links": "send relative links, for a proxy that adds a path and sends no X-Forwarded-Prefix",
  "metrics ADDRESS": "serve only /metrics and the health checks on PORT or HOST:PORT, without TLS or a token",
} as const;

export type HttpFlags = Given<{ options: typeof HTTP_OPTIONS }>;

export function checkCombination(given: HttpFlags): void {
  for (const flag of ["token", "tokens", "cert", "key", "host", "audit", "relative-links"] as const) {
    if (given[`http-${flag}`] && given.http === undefined) throw new UsageError(`--http-${flag} needs --http ADDRESS`);
  }
  if ((given["http-cert"] === undefined) !== (given["http-key"] === undefined)) {
    throw new UsageError("--http-cert and --http-key go together: name the certificate and its private key");
  }
  if (given["http-fixed-cert"] && !given["http-cert"]) throw new UsageError("--http-fixed-cert needs --http-cert FILE");
}
