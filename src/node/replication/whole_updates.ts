// Without flow control, as on a custom host, a large update travels in the accept.
// Timeouts allow for that.
import { MAX_ENTRY_BYTES } from "../../store/limits.ts";
import type { Context } from "../context.ts";
import type { Entry } from "../../store/entry.ts";
import { outputBytes, updateBytes } from "../../store/sizes.ts";

/**
 * How fast a quorum on a slow link receives and saves an update. A large message travels over TCP and is seldom lost,
 * so the long timeout seldom costs anything.
 */
export const SLOWEST_BYTES_PER_MS = 1000;

const sizes = new WeakMap<Entry, number>();

/** Returns the size of the update that the current instance is about, if it is large and travels whole; otherwise 0. */
export function wholeUpdateBytes(node: Context): number {
  const { paxos, replication: { proposals } } = node;
  const entry = paxos.proposer.accept?.value ?? paxos.acceptor.acceptedValue;
  const bytes = entry === null ? proposals.nextBytes : bytesOf(entry);
  return bytes > MAX_ENTRY_BYTES && !node.links?.entryBytes ? bytes : 0;
}

function bytesOf(entry: Entry): number {
  // Only the last command of an entry can have a large output.
  const output = entry.outputs?.at(-1);
  const update = entry.updates?.at(-1);
  if (!output && entry.updates?.length !== 1) return 0;
  const valueLength = update?.value?.length ?? 0;
  if (!output && update!.steps === undefined) return valueLength + (update!.expect?.length ?? 0);
  // Measuring an output or a long transaction takes time.
  if (!sizes.has(entry)) sizes.set(entry, output ? outputBytes(output) + valueLength : updateBytes(update!));
  return sizes.get(entry)!;
}
