// The options of the client and its calls.
import type { NodeAddress } from "../net/addresses.ts";

export const DEFAULT_TIMEOUT_MS = 5000;

/** The options of a client. */
export interface ClientOptions {
  /** The name of the cluster, as in `paxos.json`. */
  readonly cluster: string;
  /** The addresses of the nodes, as in `paxos.json`. Members that joined later are found automatically. */
  readonly nodes: Readonly<Record<string, NodeAddress>>;
  /** The shared secret's file, relative to the current directory. The client reloads it when it changes. */
  readonly secretFile?: string | undefined;
  /** Returns the current `nodes`. It is called while the cluster cannot be reached, and its errors are ignored. */
  readonly locate?: () => Readonly<Record<string, NodeAddress>>;
  /**
   * Watches, `acquire` and `terms` fail once they have waited this many milliseconds without a quorum. They check every
   * five seconds. By default they outlast any outage.
   */
  readonly maxOutageMs?: number;
}

/** The options of every call. */
export interface CallOptions {
  /** Contact only this node, and follow its redirects. By default any node may answer. */
  readonly node?: string;
  /** How long to wait for the outcome, in milliseconds, up to 86,400,000 (a day). The default is 5000. */
  readonly timeoutMs?: number;
}

/**
 * Options for setting a value. `expect: null` makes it a lock: the first client to set its name holds the lock until it deletes the name.
 * The instance number grows from holder to holder, so it can serve as a fencing token.
 */
export interface ProposeOptions extends CallOptions {
  /** The key to set. Defaults to the empty key. */
  readonly key?: string;
  /** Set it only if this is the current value. `null` means that there must be no value. */
  readonly expect?: string | null;
  /** Set it only if this instance set the current value. */
  readonly expectInstance?: number;
  /** Whether a `not_chosen` outcome includes the current value, at the cost of one read. */
  readonly current?: boolean;
}

/** Options for changing a value. `timeoutMs` is the time for all attempts together. */
export interface UpdateOptions extends CallOptions {
  /** The key to update. Defaults to the empty key. */
  readonly key?: string;
}

/** Options for reading a value. */
export interface GetOptions extends CallOptions {
  /** The key to read. Defaults to the empty key. */
  readonly key?: string;
  /** Read the node's local value, which may be stale. By default reads are linearizable. */
  readonly local?: boolean;
}

/** Options for asking a node about its status. */
export interface StatusOptions {
  /** How long to wait, in milliseconds. The default is 5000. */
  readonly timeoutMs?: number;
  /** Whether the node should first check which peers answer. This takes up to 0.4 s longer if one of them is down. */
  readonly reach?: boolean;
}

/** Options for watching a value. */
export interface WatchOptions {
  /** Watch on this node only. By default any node may answer. */
  readonly node?: string;
  /** The key to watch. Defaults to the empty key. */
  readonly key?: string;
  /** Report each instance that changes a key beginning with `key`, without values. `kv.watch` also returns those. */
  readonly prefix?: boolean;
  /** The first instance of interest. By default this is the current instance of the first node that answers. */
  readonly from?: number;
  /** Cancels the watch. */
  readonly signal?: AbortSignal;
}

/** Names of conditions, expiry and filters. Other unknown options are harmless, and have always been ignored. */
const MEANINGFUL = /^(if[A-Z_]|ttl|TTL|expir|expect|(cas|condition|revision|lease|prefix)$)/;

/** Throws a `TypeError` if a method would ignore an option that the caller relies on. JavaScript callers get no type error. */
export function refuseIgnored(method: string, options: object, advice: string, ...supported: string[]): void {
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || supported.includes(name) || !MEANINGFUL.test(name)) continue;
    throw new TypeError(`${method} does not support the option ${name}: ${advice}`);
  }
}
