// Drills that fill the disks, the transfers and the session table.
import type { ClientUpdate } from "../../protocol/requests.ts";
import type { Step } from "../../store/steps.ts";
import type { Drill } from "./drill.ts";

const RULE = "growth is refused before the disks are full, and accepted again after a deletion";
const FREE_BYTES = 200_000;
const VALUE = "x".repeat(2000);
/** Long enough for the heartbeats to report the new disks, in units of `syncIntervalMs`. */
const SETTLE_INTERVALS = 6;

/** Adds keys through all nodes in turn until one is refused, and then deletes them. */
export function fillDisks(drill: Drill): void {
  const { names, world } = drill;
  const first = names[0]!;
  const { state, settings } = drill.node(first)!;
  if (state.quota < FREE_BYTES) return;
  // First delete the large value of the fault `links`. It and its segments would not fit on the small disks of this
  // drill.
  drill.transact(first, { op: "delete", key: "large" });
  drill.wait(settings.syncIntervalMs);
  const disks = names.map((name) => world.hosts.get(name)!.files);
  for (const disk of disks) disk.capacity = 2 * disk.bytes + FREE_BYTES;
  drill.wait(SETTLE_INTERVALS * settings.syncIntervalMs);
  const add = (count: number) =>
    drill.transact(names[count % names.length]!, { op: "set", key: `fill/${count}`, value: VALUE });
  for (let count = 0;; count++) {
    const result = add(count);
    const full = names.filter((_, index) => disks[index]!.bytes > disks[index]!.capacity);
    if (2 * full.length >= names.length) return drill.fail(RULE, `new keys fill the disks of ${full.join(", ")}`);
    if (result?.cause === "no_room") break;
    if (result?.outcome !== "chosen") {
      return drill.fail(RULE, "a write is neither chosen nor refused for lack of space");
    }
  }
  drill.transact(first, { op: "delete", key: "fill/", prefix: true });
  if (add(0)?.outcome !== "chosen") drill.fail(RULE, "growth is still refused after the keys were deleted");
}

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
 * keys. The liveness phase cannot test this, because any transfer outlasts its few writes.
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
    if (to !== late || content.kind !== "peer" || content.message.type !== "slice") return;
    isPageSent ||= content.message.slice.page !== undefined;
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

/** More than a crowded table holds. */
const MAX_SESSIONS = 20;

/**
 * Fills the session table, brings a session in through the reserve for renewals, and reuses it for a write. The client
 * also asks a node that has missed the renewal. `OutcomeChecker` judges the answers.
 */
export function reuseRenewalSession(drill: Drill): void {
  const { names } = drill;
  const first = names[0]!;
  const lagging = names.at(-1)!;
  const openedAt = drill.node(first)!.instanceNumber;
  for (let count = 0; count < MAX_SESSIONS; count++) {
    if (drill.transact(first, { op: "check", key: "load" })?.outcome !== "chosen") break;
  }
  drill.wait(50);
  const request = (sequence: number, command: Omit<ClientUpdate, "session">) =>
    ({
      operation: "propose",
      update: { ...command, session: [openedAt, "reused", sequence] },
      timeoutMs: 1000,
    }) as const;
  const write = request(2, { key: "reused", value: "reused" });
  drill.isolate(lagging, () => {
    drill.decide(first, () => request(1, { value: null, steps: [{ op: "renew", lease: "none" }] }));
    drill.decide(first, () => write);
    drill.send(lagging, write);
    drill.wait(10);
  });
}
