// Lets a node's HTTP service say for which token it calls. The option is a symbol, because it is not part of the API.
const TOKEN: unique symbol = Symbol("token");
/** The option with a function to call when a call starts to wait for the state machine. */
export const ON_PAUSE: unique symbol = Symbol("on pause");
/** The option with a function to call after each such pause. If it throws, the call rejects and has had no effect. */
export const BEFORE_RETRY: unique symbol = Symbol("before retry");
/** The option of a request that completes earlier work, and is therefore sent even while the client's node stops. */
export const COMPLETES: unique symbol = Symbol("completes");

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
