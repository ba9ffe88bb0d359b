// Lets a node's HTTP service say for which token it calls. The option is a symbol, because it is not part of the API.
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
