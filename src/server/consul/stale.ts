// `?stale`: linearizable while the node has a quorum, and from its own copy otherwise.
import { hasCopy } from "../http/node_view.ts";
import { RequestError } from "../http/requests.ts";
import type { StoreOptions, Wait } from "../http/store.ts";
import type { HttpResponse } from "../http/responses.ts";

/** With `local`, it reads this node's copy. */
export type Read = (wait: Wait | null, local: boolean) => Promise<HttpResponse>;

/** Reads in the consistency mode that the query asks for. */
export function readAs(
  options: StoreOptions,
  query: URLSearchParams,
  wait: Wait | null,
  read: Read,
): Promise<HttpResponse> {
  const mayBeStale = query.has("stale") && !query.has("consistent") && hasCopy(options.node);
  return mayBeStale ? readStale(options, wait, read) : read(wait, false);
}

async function readStale(options: StoreOptions, wait: Wait | null, read: Read): Promise<HttpResponse> {
  const deadlineMs = performance.now() + (wait?.timeoutMs ?? 0);
  const abandoned = wait && new AbortController();
  const firstWait = wait && { ...wait, signal: AbortSignal.any([wait.signal, abandoned!.signal]) };
  const current = await whileInTouch(options, () => read(firstWait, false));
  if (current !== null) return current;
  abandoned?.abort();
  const remaining = () => wait && { ...wait, timeoutMs: Math.max(deadlineMs - performance.now(), 0) };
  // The node may have been outvoted during the read above, or may be during the next. Its copy is then wrong and must
  // not be used.
  if (!hasCopy(options.node)) return await read(remaining(), false);
  const response = await read(remaining(), true);
  // If the wait has ended because the quorum is back, read again, so that the answer is linearizable.
  if (!hasCopy(options.node) || (wait !== null && options.node.execution.health.isInTouch)) {
    response.discard();
    return await (hasCopy(options.node) ? readStale(options, null, read) : read(null, false));
  }
  response.headers.set("x-consul-knownleader", "false");
  response.headers.set("x-consul-lastcontact", `${lastContactMs(options)}`);
  return response;
}

/** Runs a read that needs a quorum. Returns `null` as soon as the node has none, instead of waiting for the timeout. */
export async function whileInTouch(
  { node: { execution: { health } }, quorum }: StoreOptions,
  read: () => Promise<HttpResponse>,
): Promise<HttpResponse | null> {
  if (!health.isInTouch) return null;
  const { promise: lost, resolve } = Promise.withResolvers<null>();
  const unsubscribe = quorum.subscribe(() => health.isInTouch || resolve(null));
  const reading = read();
  try {
    const response = await Promise.race([reading, lost]);
    // Discard a late response, or a streamed list would count towards the limit until it times out.
    if (response === null) reading.then((late) => late.discard()).catch(() => {});
    return response;
  } catch (error) {
    if (error instanceof RequestError && error.status === 500 && !health.isInTouch) return null;
    throw error;
  } finally {
    unsubscribe();
  }
}

/** The time since the node has heard from a majority, or since it started. */
function lastContactMs({ node }: StoreOptions): number {
  const { peers, uptimeMs } = node.execution.health.status(null);
  const silences = [0, ...peers.map(({ heardMs }) => heardMs ?? uptimeMs)].sort((a, b) => a - b);
  return Math.ceil(silences[node.state.members.quorumSize - 1] ?? uptimeMs);
}
