import { BEFORE_RETRY, ON_PAUSE } from "../../../client/api/options.ts";
import type { Release } from "../pool.ts";
import type { Requester } from "../requests.ts";
import { NotSent } from "./token_limits.ts";

/** Returns the options that end the retries of a call once its client has disconnected, or `authorize` throws. */
export function pauseOptions(authorize: () => void, requester?: Requester, endTurn?: Release): object {
  let signal: AbortSignal | undefined;
  return {
    [ON_PAUSE]: (): void => {
      // A command that kept its turn would block writes of keys.
      endTurn?.();
      // An HTTP/1 connection is watched only once its signal has been asked for.
      signal = requester?.signal;
    },
    [BEFORE_RETRY]: (): void => {
      authorize();
      if (signal?.aborted) throw new NotSent("the client disconnected", 503);
    },
  };
}
