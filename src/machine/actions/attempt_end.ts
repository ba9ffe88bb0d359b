import { type AttemptEnd, MAX_ACTION_ERROR } from "./worker_protocol.ts";
import { explain } from "../../common/error_text.ts";
import { markOf } from "../../store/refusals.ts";

/** Returns how an attempt ends if its handler throws this. Only a `Refusal` has data. */
export function endAfterError(thrown: unknown): AttemptEnd {
  const { data } = markOf(thrown);
  const text = [explain(thrown, MAX_ACTION_ERROR), data].filter(Boolean).join(": ");
  return {
    error: text.slice(0, MAX_ACTION_ERROR).toWellFormed() || "the handler gave no reason",
    retry: data === undefined,
  };
}
