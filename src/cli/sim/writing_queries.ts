import { ignoreErrors } from "../../system/platform/errors.ts";
import type { Diagnosis } from "./diagnosis.ts";
import { NO_RESTORE, type Replica } from "./replica.ts";

/** Looks for a query that changes the replica's `state`, which is given as JSON. */
export function writingQuery(
  replica: Replica,
  queries: readonly string[],
  state: string,
  instanceNumber: number,
): Diagnosis | null {
  // A keyed machine's queries get read-only collections, and so cannot change the state.
  if (replica.runner.isKeyed()) return null;
  for (const key of ["", ...queries]) {
    // Ignore errors, because the query may need an argument.
    ignoreErrors(() => replica.read(key, { instanceNumber, position: 0, now: 0 }));
    if (JSON.stringify(replica.save(NO_RESTORE)) === state) continue;
    const what = key === "" ? "read" : `the query ${key}`;
    return {
      what: `then ${what} changes the state`,
      why: "Only commands may change the state: copy an array before you sort or splice it",
    };
  }
  return null;
}
