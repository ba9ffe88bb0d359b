// Workarounds for peers of 0.1, which only speak protocol version 1. They send no `hello`, and log and drop every one they receive.
import type { PeerMessage } from "../../protocol/messages.ts";

/** Version 1 peers never answer a rollback check, so it times out after this multiple of `foundingMs`. */
export const ROLLBACK_CHECK_TIMEOUT = 5;

/** Heartbeats to a silent peer back off to this multiple of `syncIntervalMs`, so that they do not flood a version 1 log. */
export const MAX_PAUSE_INTERVALS = 64;

/** Removes the presumed version 1 nodes from the peers that have ignored a rollback check: those that send other messages. */
export function withoutV1Peers(silent: string[], heardFrom: ReadonlySet<string>, chainVersion: number): string[] {
  return chainVersion > 1 ? silent : silent.filter((name) => !heardFrom.has(name));
}

/** Version 1 peers push snapshots before they know the lease. Applying one would suspend voting for a full lease window. */
export function isPrematureSnapshot(message: PeerMessage): boolean {
  return message.type === "snapshot" && message.lease === "unknown" && message.answers === null;
}
