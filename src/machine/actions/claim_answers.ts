// The answer to a shared claim would repeat rows that every node has, in the entry and again among the results that are
// kept for retries. So the replicated answer only names the claim, and the node that responds adds the actions.
import type { Rows } from "../run/workspace.ts";
import { fromJson } from "../../common/json.ts";
import { type Action, ACTION_PREFIX, parseAction } from "./rows.ts";
import { isUntried, parseShared, sharedKey } from "./shared_claims.ts";
import type { Claim, ClaimAnswer } from "./worker_protocol.ts";

type Reference = ClaimAnswer & { readonly shared: readonly [name: string, token: string, version: number] };

/** Returns whether the stored call is meant for this version, so that a worker needs no conversion. */
export function isStoredFor({ call }: Action, version: number): boolean {
  return Object(call[2]).version === version;
}

export function storedArgument({ call }: Action): unknown {
  return Object(call[2]).omitted ? undefined : call[1];
}

export function byReference(answer: ClaimAnswer, ...shared: Reference["shared"]): Reference {
  return { shared, ...answer, actions: [] };
}

/**
 * Returns the result of `.actions.claim` as its worker gets it. A late response leaves out the actions that have since
 * been cancelled, taken over or migrated.
 */
export function withActions(rows: Rows, result: string): string {
  if (!result.startsWith('{"shared":')) return result;
  const { shared: [name, token, version], ...answer } = fromJson<Reference>(result);
  const key = sharedKey(name, token);
  const actions: Claim[] = [];
  for (const id of parseShared(key, rows.get(key)?.[1] ?? "").ids) {
    const action = parseAction(id, rows.get(ACTION_PREFIX + id)?.[1] ?? null);
    if (action?.call[0] !== name || !isUntried(action) || !isStoredFor(action, version)) continue;
    const { attempts } = action;
    actions.push({ claim: `${id}.${token}.${version}`, id, argument: storedArgument(action), attempt: 1, attempts });
  }
  return JSON.stringify({ ...answer, actions });
}
