// Refuses query parameters that a route would ignore, because the client may rely on a condition, an expiry or a filter.
import { editDistance } from "../platform/spelling.ts";
import { RequestError } from "./requests.ts";

const STORE_PARAMETERS = ["prefix", "cas", "ttl", "lease", "binary", "json", "recurse"];

/** What other APIs call our parameters, in lower case without punctuation. On reads, `revision` or `expires` may be cache busters. */
const READ_SYNONYMS = {
  prefix: /^(keys(only)?|recursive|filter|match|pattern|startswith)$/,
  after: /^(wait(index)?|watch)$/,
};
const WRITE_SYNONYMS = {
  cas:
    /^(if(not|none)?(revision|value|exists?|absent|lease|match)|expect.*|prev(value|exist|index)|rev(ision)?|[nx]x|acquire)$/,
  ttl: /^(ttl.*|expir.*|maxage|[ep]x)$/,
  prefix: READ_SYNONYMS.prefix,
};

/** Throws if the query has any other parameter, or repeats one. */
export function allowOnly(query: URLSearchParams, ...allowed: string[]): void {
  for (const name of query.keys()) {
    if (!allowed.includes(name)) refuse(name, allowed);
    if (query.getAll(name).length > 1) throw new RequestError(`?${name} is repeated: give it once`);
  }
}

/** Like `allowOnly`, but ignores parameters that resemble none of ours. Released programs may send cache busters. */
export function allowHarmless(query: URLSearchParams, access: "read" | "write", ...allowed: string[]): void {
  const synonyms = Object.entries(access === "read" ? READ_SYNONYMS : WRITE_SYNONYMS);
  for (const name of query.keys()) {
    const word = name.toLowerCase().replace(/[-_]/g, "");
    const meant = synonyms.find(([known, pattern]) => pattern.test(word) || isTypo(word, known))?.[0] ??
      STORE_PARAMETERS.find((known) => known === word || (allowed.includes(known) && isTypo(word, known)));
    if (meant !== undefined && !allowed.includes(name)) refuse(name, allowed, meant);
  }
  allowOnly(new URLSearchParams([...query].filter(([name]) => STORE_PARAMETERS.includes(name))), ...allowed);
}

/** One wrong letter, or the right ones in another order. */
function isTypo(word: string, known: string): boolean {
  if (Math.abs(word.length - known.length) > 1) return false;
  return editDistance(word, known) <= 1 || [...word].sort().join() === [...known].sort().join();
}

function refuse(name: string, allowed: readonly string[], meant?: string): never {
  const advice = meant === "prefix" && !allowed.includes(meant)
    ? "for several keys, use /values?prefix=PREFIX"
    : meant === "cas" && allowed.includes(meant)
    ? "for a condition, use ?cas=REVISION, If-Match or /txn"
    : meant !== undefined && allowed.includes(meant)
    ? `did you mean ?${meant}?`
    : allowed.length === 0
    ? "remove it"
    : `it takes ${allowed.map((name) => `?${name}`).join(", ")}`;
  throw new RequestError(`this request does not support ?${name}: ${advice}`);
}
