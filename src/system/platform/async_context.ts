// A node runs the calls of many requests in one callback, which inherits the `AsyncLocalStorage` of the first.
import { AsyncResource } from "node:async_hooks";
import { serverPlatform } from "./server_platform.ts";

/**
 * Captures the context of this module. That is empty, unless a request has imported the module. No runtime documents a
 * way to leave all stores, so tests pin these. If one is missing, all calls still see the same context.
 */
function emptyScope(): AsyncResource {
  const restore = serverPlatform.leaveAsyncContext?.();
  const scope = new AsyncResource("paxos");
  restore?.();
  for (const key of Object.getOwnPropertySymbols(scope)) {
    // Node.js 22 has one of the first for each store, and Node.js 24 has the second.
    if (key.description === "kResourceStore" || key.description === "context_frame") Reflect.set(scope, key, undefined);
  }
  return scope;
}

const scope = emptyScope();

/** Runs code, and whatever it schedules, outside every `AsyncLocalStorage`. */
export function withoutContext<T>(run: () => T): T {
  return scope.runInAsyncScope(run);
}
