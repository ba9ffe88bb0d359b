import type { HttpAddress, HttpOptions } from "../../http/http_service.ts";
import { ConfigurationError, UsageError } from "../../platform/errors.ts";
import { MIN_SECRET_BYTES, readPrivateFile } from "../../security/secret.ts";
import { decodeText, readText } from "../../config/text_file.ts";

/** Parses `--http` or `--metrics`. A bare port means loopback. Throws a `UsageError` if the value is invalid. */
export function parseHttpAddress(text: string, flag: string = "--http"): HttpAddress {
  const match = /^(?:(\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9_.-]+):)?(\d{1,5})$/.exec(text);
  const port = Number(match?.[2]);
  if (match === null || port > 65_535) {
    throw new UsageError(`${flag} is ${JSON.stringify(text)}: use a port, or HOST:PORT, as in 127.0.0.1:9090`);
  }
  return { host: (match[1] ?? "127.0.0.1").replace(/^\[|\]$/g, ""), port };
}

/** The `paxos serve` flags for HTTP access control. */
export type AccessOptions = Readonly<
  Record<"http" | "http-token" | "http-cert" | "http-key" | "http-host", string | undefined>
>;

/** Validates the flags and loads the token and certificate files. */
export function httpAccess(given: AccessOptions): Pick<HttpOptions, "tokens" | "certificate" | "hosts"> {
  const { "http-token": token, "http-cert": cert, "http-key": key, "http-host": hosts } = given;
  const [first] = (["http-token", "http-cert", "http-key", "http-host"] as const).filter((name) => given[name]);
  if (first !== undefined && given.http === undefined) throw new UsageError(`--${first} needs --http ADDRESS`);
  if ((cert === undefined) !== (key === undefined)) {
    throw new UsageError("--http-cert and --http-key go together: name the certificate and its private key");
  }
  return {
    ...(token !== undefined && { tokens: onlyToken(readToken(token)) }),
    ...(cert !== undefined && key !== undefined && { certificate: { cert: readPem(cert), key: readPem(key) } }),
    ...(hosts !== undefined && { hosts: hosts.split(",").map((name) => name.trim()) }),
  };
}

/** Compares in constant time to avoid a timing side channel. */
function onlyToken(expected: string): NonNullable<HttpOptions["tokens"]> {
  const find = (given: string) => {
    let difference = given.length ^ expected.length;
    for (let i = 0; i < expected.length; i++) difference |= given.charCodeAt(i) ^ expected.charCodeAt(i);
    return difference === 0 ? { name: null, read: [], write: [""] } : null;
  };
  return { find, onChange: () => {} };
}

function readPem(path: string): string {
  return readText(path, "the file", "Name a file in PEM format");
}

function readToken(path: string): string {
  const token = decodeText(readPrivateFile(path), path).trim();
  if (token.length >= MIN_SECRET_BYTES && /^[\t -~\xa0-\xff]+$/.test(token) && !/\s(#|\/\/)\s/.test(token)) {
    return token;
  }
  throw new ConfigurationError(
    `Cannot use the token file ${path}: write one line of at least ${MIN_SECRET_BYTES} ASCII characters, without comments.`,
  );
}
