// Deterministic storage IDs, values and lease length for the models.

/** A node's storage ID after this many disk losses. Node A starts with `a0`. */
export function storageIdOf(node: string, losses: number): string {
  return `${node.toLowerCase()}${losses}`;
}

export function nodeOf(storageId: string): string {
  return storageId.charAt(0).toUpperCase();
}

/** The value that the node with this storage ID proposes in an instance, such as `a0@1`. */
export function valueOf(storageId: string, instanceNumber: number): string {
  return `${storageId}@${instanceNumber}`;
}

/** The length of a lease, in milliseconds. It is far longer than any path, so only ticks can end it. */
export const WINDOW_MS = 1_000_000_000;
