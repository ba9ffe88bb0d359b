// What a token may do with keys and leases. Whatever no prefix grants is denied.
import type { Token } from "../../../system/security/token.ts";
import { ALL_VALUES } from "../../../store/limits.ts";
import type { KeyLease } from "../../../store/steps.ts";
import type { Target } from "../node_view.ts";
import { splitNote } from "../../../system/security/lease_owner.ts";

export type Right = "read" | "write";
export type LeaseUse = "read" | "renew" | "attach keys to" | "end";

export const EVERY_KEY: Target = { key: "", prefix: true };

/**
 * Returns whether the token has the right on the key, or on all of the prefix. A program would take a filtered list for
 * complete.
 */
export function covers({ read, write }: Token, right: Right, { key, prefix }: Target): boolean {
  const start = key === ALL_VALUES && !prefix ? "" : key;
  const grants = (granted: string): boolean => start.startsWith(granted);
  return write.some(grants) || (right === "read" && read.some(grants));
}

/** `keys` are those attached to the lease. They may be out of date, so they never justify ending it. */
export function mayUseLease(token: Token, use: LeaseUse, lease: KeyLease, keys: ReadonlySet<string>): boolean {
  const right = use === "read" ? "read" : "write";
  const { owner } = splitNote(lease.note);
  if (covers(token, right, EVERY_KEY) || (owner !== null && owner === token.name)) return true;
  // A lease without an owner may be used, but not ended, so that an application keeps its session when it gets a named
  // token.
  const isOpen = use === "read" || (owner === null && use !== "end");
  return isOpen && keys.size > 0 && keys.values().every((key) => covers(token, right, { key }));
}

export function describeTarget({ key, prefix }: Target): string {
  if (key === (prefix ? "" : ALL_VALUES)) return "every key";
  if (key === "") return "the empty key, which is the default";
  return `the ${prefix ? "prefix" : "key"} ${JSON.stringify(key.slice(0, 200))}`;
}

export function describeRights(token: Token): string {
  const rights = (["write", "read"] as const).filter((right) => token[right].length > 0)
    .map((right) => `${right} ${token[right].map((key) => key === "" ? "every key" : JSON.stringify(key)).join(", ")}`);
  return rights.length === 0 ? "it has no rights on keys" : `it may ${rights.join(" and ")}`;
}
