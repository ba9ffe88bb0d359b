// The options of the client and its calls. Those with a symbol as their key are not part of the API.
import type { HttpAccess } from "../../system/config/configuration.ts";
import type { NodeAddress } from "../../system/net/addresses.ts";
import type { LocalNode } from "./local_node.ts";
import { MAX_TIMEOUT_MS } from "../../store/limits.ts";

const TOKEN: unique symbol = Symbol("token");
/** The option with a function to call when a call starts to wait for the state machine. */
export const ON_PAUSE: unique symbol = Symbol("on pause");
/** The option with a function to call after each such pause. If it throws, the call rejects and has had no effect. */
export const BEFORE_RETRY: unique symbol = Symbol("before retry");
/** The option of a request that completes earlier work, and is therefore sent even while the client's node stops. */
export const COMPLETES: unique symbol = Symbol("completes");
/** The option of a request that has only the rest of its call's time: the timeout of the whole call. */
export const CALL_TIMEOUT: unique symbol = Symbol("call timeout");

/** The option of a read that any node may answer once it has applied this instance. */
export const AT_LEAST: unique symbol = Symbol("at least");

/** Returns the options for a request that has `leftMs` of its call's `timeoutMs`. Calls may be nested. */
export function withTimeLeft<Options extends object>(
  options: Options,
  timeoutMs: number,
  leftMs: number,
): Options & { readonly timeoutMs: number } {
  return { [CALL_TIMEOUT]: timeoutMs, ...options, timeoutMs: leftMs };
}

/** Returns the timeout to report if a request with this one gets no answer. */
export function callTimeoutOf(options: object, timeoutMs: number): number {
  return Reflect.get(options, CALL_TIMEOUT) ?? timeoutMs;
}

/** Runs a write of several requests, each of which must get the options that `write` receives. */
export type CompoundWrite = <Options extends object, T>(
  options: Options,
  write: (options: Options) => Promise<T>,
) => Promise<T>;

/** The key of a client's router. It is a symbol, because it is not part of the API. */
// Registered, because the npm package has this module in both the bundle of the client and that of the server.
export const ROUTER: unique symbol = Symbol.for("paxos.router");

/** Returns the options of a call for this token. */
export function onBehalfOf(token: string | undefined): object {
  return token === undefined ? {} : { [TOKEN]: token };
}

/** Returns what such options add to a request. */
export function tokenIn(options: object): { readonly token: string } | null {
  return TOKEN in options ? { token: options[TOKEN] as string } : null;
}

export const DEFAULT_TIMEOUT_MS = 5000;
/** The share of the timeout that is left for the last attempt. A timeout would make a definite refusal `unknown`. */
export const RESERVE_SHARE = 1 / 5;

/** Explains why a call cannot have its `timeoutMs`; `null` if it can. A deadline that has passed makes it negative. */
export function timeoutError(options: CallOptions): string | null {
  const { timeoutMs: own = 0 } = options;
  const timeoutMs = callTimeoutOf(options, own);
  if (typeof timeoutMs === "number" && timeoutMs <= MAX_TIMEOUT_MS) return null;
  return `the option timeoutMs is invalid: give a number of milliseconds up to ${MAX_TIMEOUT_MS}, which is a day`;
}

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
  /**
   * The one of `nodes` that runs in this process.
   *
   * @internal
   */
  readonly localNode?: LocalNode;
  /**
   * The timeout of a command that consists of many requests. Calls then outlast their own: see `LongTask`.
   *
   * @internal
   */
  readonly taskTimeoutMs?: number;
  /**
   * Whether the client acts for many callers, whose writes need no order among themselves.
   *
   * @internal
   */
  readonly isShared?: boolean;
}

/** The options of a client that uses the nodes' HTTP addresses. */
export type UrlOptions = HttpAccess & Pick<ClientOptions, "maxOutageMs" | "taskTimeoutMs">;

/** The options of every call. */
export interface CallOptions {
  /** Contact only this node, and follow its redirects. By default any node may answer. */
  readonly node?: string;
  /**
   * How long to wait for the outcome, in milliseconds, up to 86,400,000 (a day). The default is 5000, plus 1000 per 100
   * kB written.
   */
  readonly timeoutMs?: number;
}

/**
 * Options for setting a value. `expect: null` makes it a lock: the first client to set its name holds the lock until it
 * deletes the name. The instance number grows from holder to holder, so it can serve as a fencing token.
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
  /**
   * Whether the node should test TCP to its peers instead.
   *
   * @internal
   */
  readonly tcp?: boolean;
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

/** Returns the options for the read that accompanies a write. Only `node`, `key` and `local` are passed on. */
export function readOptions(options: GetOptions, timeoutMs: number): GetOptions {
  const { node, key, local } = options;
  return {
    timeoutMs,
    ...(node !== undefined && { node }),
    ...(key !== undefined && { key }),
    ...(local && { local }),
    ...(COMPLETES in options && { [COMPLETES]: true }),
    ...(CALL_TIMEOUT in options && { [CALL_TIMEOUT]: options[CALL_TIMEOUT] }),
  };
}

/**
 * Matches whole names only, because `cacheTtl` or `throttle` is the program's own setting. `lease` alone belongs to
 * other calls.
 */
const LOCK_EXPIRY =
  /^(?!leases?$)(lease|(lease|lock)?(ttl|expir(e|es|y|ation)))(at|in|after|ttl|time|duration)?(m?s|millis|(milli)?sec(ond)?s?|min(ute)?s?)?$/i;

/**
 * Returns whether the options select a prefix. If there is a `key` too, a string in `prefix` is taken to be the calling
 * program's own setting.
 */
export function asksForPrefix({ key, prefix }: { readonly key?: unknown; readonly prefix?: unknown }): boolean {
  return Boolean(prefix) && (typeof prefix !== "string" || key === undefined);
}

/** Throws a `TypeError` for a key or a node in place of the options. The call would otherwise use the empty key. */
export function requireOptions(method: string, options: unknown): void {
  if (typeof options === "object" && options !== null) return;
  throw new TypeError(`the options of ${method} must be an object: to name a key or a node, pass { key } or { node }`);
}

/**
 * Throws a `TypeError` for an option that is neither `known` nor one of `CallOptions`. It may be meant as a condition
 * or an expiry, so a write must not go ahead without it. JavaScript callers get no type error.
 */
export function refuseUnknown(method: string, options: object, known: readonly string[] = []): void {
  for (const name of Object.keys(options)) {
    if (name === "timeoutMs" || name === "node" || known.includes(name)) continue;
    if (Reflect.get(options, name) === undefined) continue;
    const names = [...known, "node", "timeoutMs"].join(", ");
    throw new TypeError(`${method} does not support the option ${name}: it takes only ${names}`);
  }
}

/** Throws a `TypeError` if the read of one key is asked for a prefix. */
export function refusePrefix(method: string, options: object): void {
  if (asksForPrefix(options)) throw new TypeError(`${method} does not support the option prefix: use kv.list`);
}

/** Throws a `TypeError` if a read is asked for a revision. A string is taken to be the program's own setting. */
export function refuseRevision(method: string, options: object): void {
  if (!("revision" in options) || typeof options.revision !== "number") return;
  throw new TypeError(`${method} does not support the option revision: for earlier changes, pass from to kv.watch`);
}

/**
 * Throws if an option of `acquire` or `terms` looks like a misspelt `ttlMs`. Beside `ttlMs`, it is assumed to be for
 * another call.
 */
export function refuseMisspeltTtl(method: string, options: { readonly ttlMs?: number }): void {
  if (options.ttlMs !== undefined) return;
  for (const [name, value] of Object.entries(options)) {
    if (!value || !LOCK_EXPIRY.test(name.replaceAll("_", ""))) continue;
    throw new TypeError(`${method} does not support the option ${name}: use ttlMs, in milliseconds`);
  }
}
