// Round trips are measured on small messages. A large update takes much longer, and repeating or preempting it early only adds to the load.
import type { Entry } from "../state/entry.ts";
import { MAX_ENTRY_BYTES } from "../state/limits.ts";
import { updateBytes } from "../state/sizes.ts";
import type { Context } from "./context.ts";
import { SLOW_LINK_MS } from "./peers/round_trips.ts";

/** How fast a quorum on a local network receives and saves an update. */
export const USUAL_BYTES_PER_MS = 20_000;

/** The same on a slow link. A large message travels over TCP, so waiting that long for a reply seldom costs anything. */
export const SLOWEST_BYTES_PER_MS = 1000;

const sizes = new WeakMap<Entry, number>();

/** Returns the size of the entry that the current instance is about, if it exceeds the usual limit; otherwise 0. */
export function largeEntryBytes({ paxos, proposals }: Pick<Context, "paxos" | "proposals">, quorumMs: number): number {
  const entry = paxos.proposer.accept?.value ?? paxos.acceptor.acceptedValue;
  // A batch grows only as far as it stays quick, so a node that just waits for the leader need not take over any later.
  const countsBatch = quorumMs >= SLOW_LINK_MS && paxos.proposer.proposalId !== null;
  const bytes = entry === null ? proposals.nextBytes : bytesOf(entry, countsBatch);
  return bytes > MAX_ENTRY_BYTES ? bytes : 0;
}

function bytesOf(entry: Entry, countsBatch: boolean): number {
  const { updates = [] } = entry;
  if (updates.length !== 1 && !countsBatch) return 0;
  const [first] = updates;
  if (updates.length === 1 && first!.steps === undefined) {
    return (first!.value?.length ?? 0) + (first!.expect?.length ?? 0);
  }
  // Measuring a long transaction or batch takes time.
  if (!sizes.has(entry)) sizes.set(entry, updates.reduce((sum, update) => sum + updateBytes(update), 0));
  return sizes.get(entry)!;
}
