// Refuses query parameters that a route would ignore, because the client may rely on a condition, an expiry or a
// filter.
import { MAX_KEY_UNITS } from "../../store/limits.ts";
import { RequestError } from "./requests.ts";

/**
 * The names that ask for each of our features: ours, those of other APIs, and misspellings that mean nothing else. They
 * are in lower case without punctuation.
 */
const NAMES = {
  prefix: /^(prefix|prefx|perfix|recurse|recursive|keys(only)?|filter|match|pattern|startswith)$/,
  after: /^(afer|aftr)$/,
  cas:
    /^(cas|if(not|none)?(revision|value|exists?|absent|lease|match)|expect.*|prev(value|exist|index)|rev(ision)?|[nx]x|acquire)$/,
  ttl: /^(ttl.*|tll|expir.*|maxage|[ep]x)$/,
  lease: /^(lease|laese|lesae)$/,
};
/**
 * The features that must not be ignored, because they change the result. On a read, `revision` or `ttl` can only be
 * meant for a cache.
 */
const RELIED_ON = { read: ["prefix", "after"], write: ["cas", "ttl", "lease", "prefix"] } as const;

/** Throws if the query has any other parameter, or repeats one. */
export function allowOnly(query: URLSearchParams, ...allowed: string[]): void {
  for (const name of query.keys()) {
    if (!allowed.includes(name)) refuse(name, allowed);
    if (query.getAll(name).length > 1) throw new RequestError(`?${name} is repeated: give it once`);
  }
}

/**
 * Refuses only what asks for a feature that the route lacks. Any other parameter, such as a cache buster, is ignored.
 */
export function allowHarmless(query: URLSearchParams, access: "read" | "write", ...allowed: string[]): void {
  // This shortcut matters, because iterating over the parameters is slow even if there are none.
  if (query.size === 0) return;
  for (const [name, value] of query) {
    const word = name.toLowerCase().replace(/[-_]/g, "");
    const meant = RELIED_ON[access].find((feature) => NAMES[feature].test(word));
    if (meant === undefined) continue;
    if (allowed.includes(name)) {
      if (value !== query.get(name)) throw new RequestError(`?${name} is repeated: give it once`);
    } else if (meant !== "prefix" || value !== "false") refuse(name, allowed, meant);
  }
}

function refuse(name: string, allowed: readonly string[], meant?: string): never {
  const advice = /^keys[-_]?(only)?$/i.test(name) && meant === "prefix"
    ? "to list only the keys, use /values?keys&prefix=PREFIX, with an empty prefix for all"
    : meant === "prefix" && !allowed.includes(meant)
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

/** Returns the key or prefix, unless no key can be that long. */
export function checkedKey(key: string): string {
  if (key.length > MAX_KEY_UNITS) throw new RequestError(`no key is longer than ${MAX_KEY_UNITS} UTF-16 code units`);
  return key;
}
