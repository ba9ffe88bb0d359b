import { Access } from "../../../src/server/http/access/access.ts";
import { Gate } from "../../../src/server/http/access/gate.ts";
import type { StoreOptions } from "../../../src/server/http/store.ts";
import type { NamedToken, Token, TokenSource } from "../../../src/system/security/token.ts";

/** For a test that calls a route directly. */
export function fullAccess(store: StoreOptions): Access {
  const gate = new Gate(store, { isLocal: true, isEncrypted: false });
  return new Access(gate, { secret: null, from: null, path: "", mayBeStale: false });
}

/** Tokens by their secrets, which are also their default names. */
export class TestTokens implements TokenSource {
  lookups = 0;
  #listeners: (() => void)[] = [];

  constructor(private tokens: Record<string, Partial<Token>>) {}

  /** Like `--http-token`. */
  static only(secret: string) {
    return new TestTokens({ [secret]: { name: null, write: [""] } });
  }

  find(secret: string) {
    this.lookups++;
    return Object.hasOwn(this.tokens, secret) ? { name: secret, read: [], write: [], ...this.tokens[secret] } : null;
  }

  named(): NamedToken[] {
    const all = Object.entries(this.tokens).map(([name, token]): Token => ({ name, read: [], write: [], ...token }));
    const named = all.filter((token): token is NamedToken => token.name !== null);
    return [...new Map(named.map((token) => [token.name, token])).values()];
  }

  onChange(listener: () => void) {
    this.#listeners.push(listener);
  }

  replace(tokens: Record<string, Partial<Token>>) {
    this.tokens = tokens;
    for (const listener of this.#listeners) listener();
  }
}
