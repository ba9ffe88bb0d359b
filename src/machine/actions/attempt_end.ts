import { type AttemptEnd, MAX_ACTION_ERROR } from "../../node/state/actions.ts";
import { markOf } from "../../node/state/refusals.ts";

/** Returns how an attempt ends if its handler throws this. Only a `Refusal` has data. */
export function endAfterError(thrown: unknown): AttemptEnd {
  const { data } = markOf(thrown);
  // `fetch` gives its reason only as the cause.
  const parts = [thrown, Object(thrown).cause].map((error) => Object(error).message ?? error);
  const text = [...parts, data].filter((part) => typeof part === "string" && part !== "").join(": ");
  return {
    error: text.slice(0, MAX_ACTION_ERROR).toWellFormed() || "the handler gave no reason",
    retry: data === undefined,
  };
}
