import { readText } from "../../system/config/text_file.ts";
import { ConfigurationError } from "../../system/platform/errors.ts";
import { platform } from "../../system/platform/platform.ts";
import { MAX_SECRET_BYTES, MIN_SECRET_BYTES, privacyProblem, variableAt } from "../../system/security/secret.ts";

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
