// A node runs the calls of many requests in one callback, which inherits the `AsyncLocalStorage` of the first.
import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";
import { serverPlatform } from "./server_platform.ts";

/**
 * The context in which this module was loaded, which precedes all requests. But a request may import the library, or an
 * earlier module may call `enterWith`, so the context is emptied too.
 */
const cleanScope = emptyScope();

/** No runtime documents a way to leave all stores, so `contextWarning` tests this one. */
function emptyScope(): AsyncResource {
  const restore = serverPlatform.leaveAsyncContext?.();
  const scope = new AsyncResource("paxos");
  restore?.();
  // Node.js keeps the stores under symbols whose names change between releases. The scope needs only its IDs.
  const ids = (): string => `${scope.asyncId()} ${scope.triggerAsyncId?.()}`;
  const before = ids();
  for (const key of Object.getOwnPropertySymbols(scope)) {
    const value: unknown = Reflect.get(scope, key);
    Reflect.deleteProperty(scope, key);
    if (ids() !== before) Reflect.set(scope, key, value);
  }
  return scope;
}

/** Runs code, and whatever it schedules, outside every `AsyncLocalStorage`. */
export function withoutContext<T>(run: () => T): T {
  // A shared scope would keep a store that a call has entered.
  return cleanScope.runInAsyncScope(() => new AsyncResource("paxos").runInAsyncScope(run));
}

/** Returns a warning if this runtime does not let `emptyScope` leave a store; otherwise `null`. */
export function contextWarning(): string | null {
  const probe = new AsyncLocalStorage<boolean>();
  const isKept = withoutContext(() => probe.run(true, emptyScope)).runInAsyncScope(() => probe.getStore());
  // With --no-async-context-frame, a storage slows down all promises until it is disabled.
  probe.disable();
  if (isKept === undefined) return null;
  return "this runtime cannot leave an AsyncLocalStorage, so the state machine sees the stores that were active when " +
    "paxos was imported: import it before you enter one, and report the runtime's version as a bug of paxos";
}
