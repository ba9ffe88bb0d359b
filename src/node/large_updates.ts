// Round trips are measured on small messages. A large update takes much longer, and repeating or preempting it early only adds to the load.
import type { Entry, Update } from "../state/entry.ts";
import { MAX_ENTRY_BYTES } from "../state/limits.ts";
import { updateBytes } from "../state/sizes.ts";
import type { Context } from "./context.ts";

/** How fast a quorum on a local network receives and saves an update. */
export const USUAL_BYTES_PER_MS = 20_000;

/** The same on a slow link. A large message travels over TCP, so waiting that long for a reply seldom costs anything. */
export const SLOWEST_BYTES_PER_MS = 1000;

const sizes = new WeakMap<Update, number>();

/** Returns the size of the update that the current instance is about, if it needs an entry of its own; otherwise 0. */
export function largeUpdateBytes({ paxos, proposals }: Pick<Context, "paxos" | "proposals">): number {
  const entry = paxos.proposer.accept?.value ?? paxos.acceptor.acceptedValue;
  const bytes = entry === null ? proposals.nextBytes : soleUpdateBytes(entry);
  return bytes > MAX_ENTRY_BYTES ? bytes : 0;
}

function soleUpdateBytes({ updates }: Entry): number {
  if (updates?.length !== 1) return 0;
  const update = updates[0]!;
  if (update.steps === undefined) return (update.value?.length ?? 0) + (update.expect?.length ?? 0);
  // Measuring a long transaction takes time.
  if (!sizes.has(update)) sizes.set(update, updateBytes(update));
  return sizes.get(update)!;
}
