// Without flow control, as on a custom host, nothing holds back the repetitions of a large accept. So timeouts allow
// for its size.
import { MAX_ENTRY_BYTES, USUAL_BYTES_PER_MS } from "../../store/limits.ts";
import type { Context } from "../context.ts";
import type { Entry } from "../../store/entry.ts";
import { operationBytes } from "../../store/sizes.ts";

/**
 * How fast a quorum on a slow link receives and saves an update. A large message travels over TCP and is seldom lost,
 * so the long timeout seldom costs anything.
 */
export const SLOWEST_BYTES_PER_MS = 1000;

const sizes = new WeakMap<Entry, number>();

/** Returns how much longer than a small update the current one usually takes to reach a quorum. */
export function usualDelayMs(node: Context): number {
  return wholeUpdateBytes(node) / USUAL_BYTES_PER_MS;
}

/** Returns the same delay for a slow link. */
export function longestDelayMs(node: Context): number {
  return wholeUpdateBytes(node) / SLOWEST_BYTES_PER_MS;
}

/**
 * Returns the size of the update that the current instance is about, if it is large and the node has no flow control;
 * otherwise 0.
 */
function wholeUpdateBytes(node: Context): number {
  const { paxos, replication: { proposals } } = node;
  if (node.links?.coversAllPeers) return 0;
  const entry = paxos.proposer.accept?.value ?? paxos.acceptor.acceptedValue;
  const bytes = entry === null ? proposals.nextBytes : bytesOf(entry);
  return bytes > MAX_ENTRY_BYTES ? bytes : 0;
}

function bytesOf(entry: Entry): number {
  const { operations = [] } = entry;
  const last = operations.at(-1);
  // A large update travels alone, and only the last commit of an entry can be large.
  if (last === undefined || (operations.length > 1 && last.kind !== "commit")) return 0;
  if (last.kind === "put") return (last.value?.length ?? 0) + (last.expect?.length ?? 0);
  // Measuring a commit or a long transaction takes time.
  if (!sizes.has(entry)) sizes.set(entry, operationBytes(last));
  return sizes.get(entry)!;
}
