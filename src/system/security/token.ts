// What the HTTP service needs to know about bearer tokens.

export const UNKNOWN_TOKEN = "the token is unknown: it is wrong or was removed, or the node's token file is outdated";

/** The rights of a token. The empty prefix covers every key. */
export interface Token {
  /** It owns the token's leases, and stays the same when the token is rotated. `null` for `--http-token`. */
  readonly name: string | null;
  /** The prefixes that it may only read. */
  readonly read: readonly string[];
  /** The prefixes that it may write, and so also read: a conditional write reveals the value. */
  readonly write: readonly string[];
  /** The size up to which the keys that it may write can grow through it. */
  readonly maxBytes?: number;
  /** How many leases it may have. */
  readonly maxLeases?: number;
}

export type NamedToken = Token & { readonly name: string };

export interface TokenSource {
  /** Returns the token that a client has sent; `null` if there is no such token. */
  find(secret: string): Token | null;
  /** Returns one token for each name. */
  named?(): readonly NamedToken[];
  /** Calls the listener whenever `find` may give other results. */
  onChange(listener: () => void): void;
}
