// A drill of disks that are smaller than the quota needs.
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
  const disks = names.map((name) => world.hosts.get(name)!.segments);
  for (const disk of disks) disk.capacity = 2 * disk.bytes + FREE_BYTES;
  drill.wait(SETTLE_INTERVALS * settings.syncIntervalMs);
  const add = (count: number) =>
    drill.transact(names[count % names.length]!, { op: "set", key: `fill/${count}`, value: VALUE });
  for (let count = 0;; count++) {
    const result = add(count);
    const full = names.filter((_, index) => disks[index]!.bytes > disks[index]!.capacity);
    if (2 * full.length >= names.length) return drill.fail(RULE, `new keys fill the disks of ${full.join(", ")}`);
    if (result?.cause === "no_room") break;
    if (result?.outcome !== "chosen") return drill.fail(RULE, "a write is neither chosen nor refused for lack of room");
  }
  drill.transact(first, { op: "delete", key: "fill/", prefix: true });
  if (add(0)?.outcome !== "chosen") drill.fail(RULE, "growth is still refused after the keys were deleted");
}
