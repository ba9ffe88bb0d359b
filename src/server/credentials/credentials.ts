import type { StatusResult } from "../../protocol/requests.ts";
import { readText } from "../../system/config/text_file.ts";
import { type Clocks, SYSTEM_CLOCKS } from "../../system/platform/clock.ts";
import { counted } from "../../system/platform/counted.ts";
import { ConfigurationError } from "../../system/platform/errors.ts";
import { platform } from "../../system/platform/platform.ts";
import { MIN_RELOAD_INTERVAL_MS } from "../../system/security/polled_file.ts";
import { withRecentTokens } from "../../system/security/recent_tokens.ts";
import { MAX_SECRET_BYTES, MIN_SECRET_BYTES, privacyProblem, variableAt } from "../../system/security/secret.ts";
import type { NamedToken, Token, TokenSource } from "../../system/security/token.ts";
import type { Certificate } from "../http/connections/exchange.ts";
import { parseHttpAddress } from "../http/http_address.ts";
import { certificateFormat, type DatedCertificate, expiryWarning } from "./certificate.ts";
import { CredentialFile, type CredentialFormat, type ReloadLog } from "./credential_file.ts";
import { hashOf, parseTokens, readTokensText } from "./token_file.ts";

type CredentialFlags =
  & Readonly<Partial<Record<"http" | `http-${"token" | "tokens" | "cert" | "key"}`, string | undefined>>>
  & { readonly "http-fixed-cert"?: boolean; readonly hasSecret?: boolean };

type TokensByHash = ReadonlyMap<string, Token>;

const RENEW = "replace the files of --http-cert and --http-key";

/** The tokens and the certificate that the flags of `paxos serve` or the options of `runNode` name, kept up to date. */
export class Credentials {
  readonly tokens: TokenSource | undefined;
  readonly certificate: Certificate | undefined;
  readonly #certificateFile: CredentialFile<DatedCertificate> | undefined;
  readonly #tokenFiles: readonly CredentialFile<TokensByHash>[];
  #fingerprint: string | null = null;
  #expiry: string | null = null;

  /** Throws a `ConfigurationError` if a file is unusable, or if there are tokens without a secret. */
  constructor(
    given: CredentialFlags,
    private readonly log: ReloadLog,
    private readonly clocks: Clocks = SYSTEM_CLOCKS,
  ) {
    const { "http-tokens": named, "http-token": single, "http-cert": cert, "http-key": key, http = "0" } = given;
    if ((named ?? single) !== undefined && !given.hasSecret) {
      throw new ConfigurationError(
        "Tokens need a cluster with a secret, or whoever reaches a node's own port could bypass them. " +
          "Leave them out, or add a secret: see paxos secret --help.",
      );
    }
    const now = () => clocks.monotonicMs();
    // Named tokens come first, so that a token that is in both files gets the narrower rights.
    const formats = [
      ...named === undefined ? [] : [namedTokens(named)],
      ...single === undefined ? [] : [singleToken(single)],
    ];
    this.#tokenFiles = formats.map((format) => new CredentialFile(format, log, now));
    this.tokens = formats.length === 0 ? undefined : withRecentTokens({
      find: (secret) => this.#find(hashOf(secret)),
      named: () =>
        [...new Set(this.#tokenFiles[0]!.content.values())].filter((one): one is NamedToken => one.name !== null),
      onChange: (listener) => this.#tokenFiles.forEach(({ listeners }) => listeners.push(listener)),
    });
    this.tokens?.onChange(() => this.#fingerprint = null);
    if (cert === undefined || key === undefined) return;
    const isFixed = given["http-fixed-cert"] === true;
    const format = certificateFormat(cert, key, parseHttpAddress(http).host, isFixed, () => clocks.wallMs());
    const file = this.#certificateFile = new CredentialFile(format, log, now);
    const certificate = this.certificate = { ...file.content };
    file.listeners.push(() => Object.assign(certificate, file.content));
  }

  poll(): void {
    for (const file of [...this.#tokenFiles, this.#certificateFile]) file?.poll();
    const expiry = this.#certificateFile ? expiryWarning(this.#certificateFile.content, this.clocks.wallMs()) : null;
    if (expiry !== null && expiry !== this.#expiry) this.log.warn(`${expiry}; ${RENEW}`);
    this.#expiry = expiry;
  }

  /**
   * Returns the credentials' part of the status. Every token may see it, so it leaves out the errors, which can quote
   * the files.
   */
  report(name: string): NonNullable<StatusResult["credentials"]> {
    const warnings = [...this.#tokenFiles, this.#certificateFile].filter((file) => file?.problem).map((file) => ({
      text: `node ${name} keeps its previous ${file!.format.name}, because it cannot use the new file`,
      next: "do what the node's log says; it cannot start with a broken file",
    }));
    if (this.#expiry !== null) warnings.push({ text: `node ${name} ${this.#expiry}`, next: RENEW });
    return {
      tokens: this.tokens ? this.#fingerprint ??= fingerprintOf(this.#tokenFiles[0]!.content) : null,
      certificateExpiresMs: this.#certificateFile ? Math.max(this.#certificateFile.content.untilMs, 0) : null,
      warnings,
    };
  }

  /** Only hashes are compared, so the time taken reveals nothing about a token. */
  #find(hash: string, mayReload: boolean = true): Token | null {
    for (const { content } of this.#tokenFiles) {
      const token = content.get(hash);
      if (token !== undefined) return token;
    }
    if (!mayReload) return null;
    // The token may be newer than the last poll, so reload. A broken file is skipped, or every guessed token would
    // cause it to be parsed again.
    for (const file of this.#tokenFiles) if (file.problem === null) file.reload(MIN_RELOAD_INTERVAL_MS);
    return this.#find(hash, false);
  }
}

/** Ignores the order of the file, and the token of `--http-token`, which may be guessable or differ between nodes. */
function fingerprintOf(tokens: TokensByHash): string {
  const lines = [...tokens].filter(([, { name }]) => name !== null)
    .map(([hash, { name, read, write, maxBytes, maxLeases }]) => {
      const limits = (maxBytes ?? maxLeases) === undefined ? [] : [maxBytes, maxLeases];
      return JSON.stringify([hash, name, read.toSorted(), write.toSorted(), ...limits]);
    });
  return lines.length === 0 ? "none" : hashOf(lines.sort().join()).slice(0, 8);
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

/** Reads the file of `--http-token`, which holds the token itself. */
export function readSingleToken(path: string): string {
  const advice = "Name a readable file with a random token, such as the output of `openssl rand -hex 32`";
  const value = variableAt(path);
  const token = (value ?? readText(path, "the token file", advice)).trim();
  const isToken = token.length >= MIN_SECRET_BYTES && token.length <= MAX_SECRET_BYTES &&
    /^[\t -~\xa0-\xff]+$/.test(token) && !/\s(#|\/\/)\s/.test(token);
  if (isToken && value !== undefined && !token.includes('"sha256"')) return token;
  const problem = /^\{\s*"tokens"|"sha256"/.test(token)
    ? "it holds the hashes of named tokens, so pass it as --http-tokens"
    : isToken
    ? privacyProblem(path, platform.statSync(path), "read and write every key")
    : `write one line of ${MIN_SECRET_BYTES} to ${MAX_SECRET_BYTES} ASCII characters, without comments`;
  if (problem === null) return token;
  throw new ConfigurationError(`Cannot use the token ${value === undefined ? "file" : "in"} ${path}: ${problem}.`);
}
