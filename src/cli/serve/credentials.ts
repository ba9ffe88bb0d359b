import { MIN_RELOAD_INTERVAL_MS } from "../../security/polled_file.ts";
import type { Token, TokenSource } from "../../security/token.ts";
import { counted } from "../shared/counted.ts";
import { readSingleToken } from "../token/single_token.ts";
import { hashOf, parseTokens, readTokensText } from "../token/token_file.ts";
import { CredentialFile, type CredentialFormat, type ReloadLog } from "./credential_file.ts";
import type { AccessOptions } from "./http_address.ts";

type TokensByHash = ReadonlyMap<string, Token>;

/** The tokens that the flags of `paxos serve` name, kept up to date. */
export class Credentials {
  readonly tokens: TokenSource | undefined;
  readonly #tokenFiles: readonly CredentialFile<TokensByHash>[];

  /** Throws a `ConfigurationError` if a file is unusable. */
  constructor(given: AccessOptions, log: ReloadLog, now?: () => number) {
    const { "http-tokens": named, "http-token": single } = given;
    // A token that is in both files gets the narrower rights.
    const formats = [
      ...named === undefined ? [] : [namedTokens(named)],
      ...single === undefined ? [] : [singleToken(single)],
    ];
    this.#tokenFiles = formats.map((format) => new CredentialFile(format, log, now));
    this.tokens = formats.length === 0 ? undefined : {
      find: (secret) => this.#find(hashOf(secret)),
      onChange: (listener) => this.#tokenFiles.forEach(({ listeners }) => listeners.push(listener)),
    };
  }

  poll(): void {
    for (const file of this.#tokenFiles) file.poll();
  }

  /** Only hashes are compared, so the time taken reveals nothing about a token. */
  #find(hash: string, mayReload: boolean = true): Token | null {
    for (const { content } of this.#tokenFiles) {
      const token = content.get(hash);
      if (token !== undefined) return token;
    }
    if (!mayReload) return null;
    // The token may be newer than the last poll. A broken file waits for the next, or each guess would parse it again.
    for (const file of this.#tokenFiles) if (file.problem === null) file.reload(MIN_RELOAD_INTERVAL_MS);
    return this.#find(hash, false);
  }
}

function namedTokens(path: string): CredentialFormat<TokensByHash> {
  return {
    name: "tokens",
    paths: [path],
    read: readTokensText,
    parse: ([text]) =>
      new Map(parseTokens(text!, path).flatMap(({ sha256, ...token }) => sha256.map((hash) => [hash, token]))),
    describe: (tokens) => `${counted(tokens.size, "token")} of ${counted(new Set(tokens.values()).size, "name")}`,
  };
}

function singleToken(path: string): CredentialFormat<TokensByHash> {
  return {
    name: "token",
    paths: [path],
    read: readSingleToken,
    parse: ([token]) => new Map([[hashOf(token!), { name: null, read: [], write: [""] }]]),
    describe: () => "the previous one is refused",
  };
}
