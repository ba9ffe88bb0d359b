// The checksum that replicas compare. Its result is part of the protocol, so it may change only with a new protocol version.
import type { Snapshot } from "../../state/chain_state.ts";
import type { Rules } from "../../state/rules.ts";

/** Returns the text to hash. Before protocol version 4, peers hash only the state machine. */
export function checksumText({ machine, ...rest }: Snapshot, { checksumsWholeState }: Rules): string {
  // A state machine can observe the order of its keys. Elsewhere it depends on whether the node built or received a record.
  return JSON.stringify(checksumsWholeState ? [machine, withSortedKeys(rest)] : machine);
}

function withSortedKeys(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(withSortedKeys);
  const fields = Object.entries(value).sort(([a], [b]) => a < b ? -1 : 1);
  return Object.fromEntries(fields.map(([key, field]) => [key, withSortedKeys(field)]));
}

/** FNV-1a, because this layer has no access to the runtime's hash functions. */
export function fnv1a(text: string): number {
  let sum = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) sum = Math.imul(sum ^ text.charCodeAt(i), 0x01000193);
  return sum >>> 0;
}
