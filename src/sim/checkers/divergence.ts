// Corrupts a replica on purpose, and checks that intact replicas are never declared wrong.
import type { PeerMessage } from "../../protocol/messages.ts";
import { isSync } from "../../protocol/sync.ts";
import type { Snapshot } from "../../store/chain_state.ts";
import type { MemberList } from "../../store/members.ts";
import type { Violation } from "../world/events.ts";
import type { Checker } from "./checker.ts";

/** Damage that no client can see and no entry repairs: the record of a removed member that never existed. */
const DAMAGE = { name: "corrupt", address: "", memory: "corrupt", since: 0 };

export function isCorrupt(members: MemberList | undefined): boolean {
  return members?.removed[0]?.name === DAMAGE.name;
}

export function corrupted(snapshot: Snapshot): Snapshot {
  return { ...snapshot, members: { ...snapshot.members, removed: [DAMAGE, ...snapshot.members.removed] } };
}

export function repaired(snapshot: Snapshot): Snapshot {
  if (!isCorrupt(snapshot.members)) return snapshot;
  return { ...snapshot, members: { ...snapshot.members, removed: snapshot.members.removed.slice(1) } };
}

/**
 * Checks that intact replicas have equal checksums, so that none is reported as different. Heartbeats of corrupt
 * replicas are not passed to it.
 */
export class ChecksumChecker implements Checker {
  readonly #first = new Map<number, { readonly name: string; readonly sum: number }>();

  sent(name: string, message: PeerMessage): Violation | null {
    if (!isSync(message, "heartbeat") || message.hello.checksum === undefined) return null;
    const { checksum, earlierChecksums = [] } = message.hello;
    for (const [instanceNumber, sum] of [...earlierChecksums, [checksum.instanceNumber, checksum.sum] as const]) {
      const first = this.#first.get(instanceNumber) ?? { name, sum };
      this.#first.set(instanceNumber, first);
      if (first.sum === sum) continue;
      const message = `nodes ${first.name} and ${name} have different checksums after instance ${instanceNumber}`;
      return { kind: "chain", message, rule: "replicas with the same state have the same checksum" };
    }
    return null;
  }
}
