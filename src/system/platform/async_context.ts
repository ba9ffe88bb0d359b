// A node runs the calls of many requests in one callback, which inherits the `AsyncLocalStorage` of the first.
import { AsyncResource } from "node:async_hooks";
import { serverPlatform } from "./server_platform.ts";

/** No runtime documents a way to leave all stores, so tests pin these. */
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

/** Runs code, and whatever it schedules, outside every `AsyncLocalStorage`. */
export function withoutContext<T>(run: () => T): T {
  // A shared scope would keep a store that an interrupted call has entered.
  return emptyScope().runInAsyncScope(run);
}
