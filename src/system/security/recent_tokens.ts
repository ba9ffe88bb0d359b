import type { Token, TokenSource } from "./token.ts";

/** Maximum number of cached tokens. Comparing a secret with this many is still cheaper than hashing it. */
const MAX_TOKENS = 8;
/** A longer secret bypasses the cache, which bounds the time that comparisons take. */
const MAX_SECRET_UNITS = 256;

/** Remembers the last accepted tokens until the source changes, which saves a hash for each request. */
export function withRecentTokens(source: TokenSource): TokenSource {
  let recent: { readonly secret: string; readonly token: Token }[] = [];
  // This listener comes first, so the others never find a revoked token.
  source.onChange(() => recent = []);
  const find = (secret: string): Token | null => {
    if (secret.length > MAX_SECRET_UNITS) return source.find(secret);
    for (const known of recent) if (equalsInConstantTime(secret, known.secret)) return known.token;
    const token = source.find(secret);
    if (token !== null && recent.unshift({ secret, token }) > MAX_TOKENS) recent.pop();
    return token;
  };
  return { find, named: () => source.named?.() ?? [], onChange: (listener) => source.onChange(listener) };
}

/** The number of steps depends only on the length of the guess. */
function equalsInConstantTime(guess: string, secret: string): boolean {
  let difference = guess.length ^ secret.length;
  for (let index = 0; index < guess.length; index++) {
    difference |= guess.charCodeAt(index) ^ secret.charCodeAt(index % secret.length);
  }
  return difference === 0;
}
