// The file of named tokens. It is one JSON document, so that a partial copy is invalid rather than a shorter list.
import { createHash } from "node:crypto";
import { fieldsOf, parseJson, refuse } from "../../system/config/json_document.ts";
import { readText } from "../../system/config/text_file.ts";
import { ConfigurationError } from "../../system/platform/errors.ts";
import { platform } from "../../system/platform/platform.ts";
import { quoted } from "../../system/platform/shell.ts";
import type { Token } from "../../system/security/token.ts";

export const TOKEN_NAME = /^[A-Za-z0-9][\w.-]{0,31}$/;
export const NAME_ADVICE = 'use up to 32 letters, digits, "_", "." and "-", beginning with a letter or digit';
export const MAX_TOKEN_FILE_BYTES = 1_000_000;
const ENTRY_KEYS = ["name", "read", "write", "maxBytes", "maxLeases", "sha256"] as const;

export interface TokenEntry extends Token {
  readonly name: string;
  /** The hashes of its tokens, oldest first. There are several during a rotation. */
  readonly sha256: readonly string[];
}

/** Tokens are 256 random bits, so neither a salt nor a slow hash would add anything. */
export function hashOf(token: string): string {
  return createHash("sha256").update(token).digest("hex");
}

export function encodeTokens(tokens: readonly TokenEntry[]): string {
  return `${JSON.stringify({ tokens }, null, 2)}\n`;
}

export function readTokensText(path: string): string {
  const advice = "Name a readable file that `paxos token add` has written";
  const text = readText(path, "the token file", advice, MAX_TOKEN_FILE_BYTES);
  if (platform.os === "windows" || !(platform.statSync(path).mode! & 0o002)) return text;
  throw new ConfigurationError(`Every user can add tokens to ${path}. Run: chmod o-w ${quoted(path)}`);
}

/** Throws a `ConfigurationError` unless the whole text is valid. */
export function parseTokens(text: string, path: string): TokenEntry[] {
  try {
    // Check with `JSON.parse` first: `parseJson` would quote the text, which may be a token, and accept comments, which
    // an edit would drop.
    if (typeof JSON.parse(text) !== "object") throw new TypeError();
  } catch {
    throw new ConfigurationError(
      /^\s*[^\s{]+\s*$/.test(text)
        ? `${path} seems to hold a token, not the hashes that \`paxos token add\` writes. For one token with all rights, use serve --http-token.`
        : `The token file ${path} is incomplete or not valid JSON. Correct it or copy it again.`,
    );
  }
  const document = parseJson(text, path);
  const fail = (key: string, why: string): never => {
    throw new ConfigurationError(`${document.locate(key)}: ${key} ${why}.`);
  };
  for (const key of document.repeated) fail(key, "is given twice: keep one");
  const { tokens } = fieldsOf(document, "", document.value, ["tokens"]);
  if (!Array.isArray(tokens)) return fail("tokens", "must be a list");
  const seen = new Set<string>();
  return tokens.map((entry, index) => {
    const key = `tokens.${index}`;
    const { name, ...fields } = fieldsOf(document, key, entry, ENTRY_KEYS);
    if (typeof name !== "string" || !TOKEN_NAME.test(name)) return refuse(document, `${key}.name`, name, NAME_ADVICE);
    const list = (field: string, what: string, isValid: (item: string) => boolean): string[] => {
      const items = fields[field];
      const isList = Array.isArray(items) && items.every((item) => typeof item === "string" && isValid(item));
      return isList ? items : fail(`${key}.${field}`, `must be a list of ${what}`);
    };
    const prefixes = (field: string) => list(field, "prefixes", (prefix) => prefix.isWellFormed());
    const sha256 = list("sha256", "hashes in lowercase hexadecimal", (item) => /^[0-9a-f]{64}$/.test(item));
    // A script that hashes an unset variable would let everybody in.
    if (sha256.includes(hashOf(""))) fail(`${key}.sha256`, "has the hash of an empty token: remove it");
    for (const unique of [name, ...sha256]) {
      if (seen.has(unique)) fail(`${key}.${unique === name ? "name" : "sha256"}`, "repeats an earlier one: keep one");
      seen.add(unique);
    }
    const limits = ["maxBytes", "maxLeases"].filter((field) => field in fields).map((field) => {
      const limit = fields[field];
      const isValid = Number.isSafeInteger(limit) && limit as number >= 0;
      return isValid ? [field, limit] : fail(`${key}.${field}`, "must be a whole number, or be left out");
    });
    return { name, read: prefixes("read"), write: prefixes("write"), ...Object.fromEntries(limits), sha256 };
  });
}
