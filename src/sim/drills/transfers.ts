// A drill of catching up under continuous writes. The liveness phase cannot test that, because any transfer outlasts
// its few writes.
import type { Step } from "../../store/steps.ts";
import type { Drill } from "./drill.ts";
import { isSync } from "../../protocol/sync.ts";

/** An upper bound on the weight of a short new key, including its share of an instance's overhead. */
const KEY_WEIGHT = 200;
const MISSED_WRITES = 6;
/**
 * A page holds 1.5 times as many keys as a write adds, so a correct node needs about a third of this number of pages.
 */
const MAX_PAGES = 40;
const PAGE_LIMIT_MS = 10_000;

/**
 * Restarts a node that has missed some writes. With each page that it gets, one write appends nearly a slice of new
 * keys.
 */
export function catchUpUnderLoad(drill: Drill): void {
  const { names } = drill;
  const writer = names[0]!;
  const late = names.at(-1)!;
  const { sizes, state: { contents } } = drill.node(writer)!;
  const count = Math.floor(sizes.slice / KEY_WEIGHT);
  // If a slice holds fewer than two keys, the changes of any write fill it, so no node could catch up.
  if (names.length < 3 || contents === null || count < 2) return;
  let keys = 0;
  const newKey = (): Step => ({ op: "set", key: `~${String(keys++).padStart(3, "0")}`, value: "" });
  const append = () => drill.transact(writer, ...Array.from({ length: count }, newKey));

  drill.step({ kind: "crash", node: late });
  for (let write = 0; write < MISSED_WRITES; write++) append();
  const missed = drill.node(writer)!.instanceNumber;
  const hasCaughtUp = () => drill.node(late)!.instanceNumber >= missed;
  let isPageSent = false;
  drill.inspect = ({ to, content }) => {
    if (to !== late || content.kind !== "peer" || !isSync(content.message, "piece")) return;
    isPageSent ||= content.message.piece.slice.page !== undefined;
  };
  drill.step({ kind: "restart", node: late });
  for (let pages = 0; pages < MAX_PAGES; pages++) {
    drill.until(() => isPageSent || hasCaughtUp(), PAGE_LIMIT_MS);
    if (hasCaughtUp()) return;
    // The pause makes a round trip last exactly one write, which even the shortest history spans.
    drill.step({ kind: "pause", node: late });
    append();
    isPageSent = false;
    drill.step({ kind: "resume", node: late });
  }
  drill.fail(
    "a transfer ends under steady writes, if one slice holds the changes of a round trip",
    `node ${late} has not caught up after ${MAX_PAGES} pages, with one write of ${count} keys for each`,
  );
}
