// Sends a list that is too large for one read. Consul's clients know no pages, so they get one JSON array, written in
// slices.
import type { KvReadOutcome } from "../../client/client.ts";
import { ListPacer } from "../http/list_pacer.ts";
import { RequestError } from "../http/requests.ts";
import { SLICE_ITEMS, yieldToSockets } from "../http/slices.ts";
import { failureOf, respond } from "./protocol.ts";
import type { Access } from "../http/access/access.ts";
import type { HttpResponse } from "../http/responses.ts";

/** A stream is aborted if its client reads nothing for this long. */
const IDLE_MS = 60_000;

const encoder = new TextEncoder();

/** An array, or a list that decodes its items on demand. A slice of that may leave items out. */
export interface Items<Item> {
  readonly length: number;
  slice(start: number, end: number): Item[];
}

export interface Source<Page, Item> {
  readonly pages: AsyncGenerator<KvReadOutcome<Page>, void, void>;
  readonly itemsOf: (page: Page) => Items<Item>;
  /** Converts consecutive items to elements of the array. By default, they are sent as they are. */
  readonly show?: (items: Item[]) => unknown[];
  /**
   * Returns the index to report for the list. Every change made after the first page was read must have a higher one.
   */
  readonly indexOf: (first: Page & { readonly revision: number }) => number;
}

/** If a later page fails, the connection breaks before the array ends, so no client takes a part for the whole. */
export async function streamList<Page, Item>(
  access: Access,
  { pages, itemsOf, show = (items) => items, indexOf }: Source<Page, Item>,
): Promise<HttpResponse> {
  const options = access.cluster();
  const { lists } = options.shares;
  let abort = () => {};
  const holder = { idleSinceMs: Infinity, evict: () => abort() };
  const releaseShare = lists.take(access.user, holder);
  if (releaseShare === null) {
    throw new RequestError(`this node is sending ${lists.limit} large lists, which is the limit: try again later`, 500);
  }
  const pacer = new ListPacer(options.arrivals);
  const next = async () => {
    pacer.expectAnswers();
    const { done, value } = await pages.next();
    if (done) return null;
    if (value.outcome !== "value") throw failureOf(value as Parameters<typeof failureOf>[0]);
    return value as Page & { readonly revision: number };
  };
  let page = await yieldToSockets().then(next).catch((error) => {
    releaseShare();
    throw error;
  });
  const index = indexOf(page!);
  let items = itemsOf(page!);
  let sent = 0;
  let opening = "[";
  let isOpen = true;
  let idleTimer: ReturnType<typeof setTimeout> | undefined;
  const awaitClient = () => {
    holder.idleSinceMs = performance.now();
    idleTimer = setTimeout(abort, IDLE_MS);
  };
  const stopWatching = access.onRevoked(() => abort());
  const release = () => {
    stopWatching();
    clearTimeout(idleTimer);
    options.stopping.removeEventListener("abort", abort);
    releaseShare();
    isOpen = false;
  };
  const body = new ReadableStream<Uint8Array>({
    start(stream) {
      abort = () => {
        release();
        stream.error(new Error("the list is incomplete"));
      };
      options.stopping.addEventListener("abort", abort);
      awaitClient();
    },
    async pull(stream) {
      clearTimeout(idleTimer);
      holder.idleSinceMs = Infinity;
      let elements = "";
      while (elements === "") {
        await pacer.giveWay();
        if (sent < items.length) elements = JSON.stringify(show(items.slice(sent, sent += SLICE_ITEMS))).slice(1, -1);
        else if (isOpen) {
          page = await next().catch(abort) ?? null;
          items = page ? itemsOf(page) : [];
          sent = 0;
        }
        if (!isOpen) return;
        if (!page) {
          release();
          stream.enqueue(encoder.encode(opening === "[" ? "[]" : "]"));
          return stream.close();
        }
      }
      stream.enqueue(encoder.encode(opening + elements));
      opening = ",";
      awaitClient();
    },
    cancel: release,
  }, { highWaterMark: 0 });
  return respond({ status: 200, body }, index);
}
