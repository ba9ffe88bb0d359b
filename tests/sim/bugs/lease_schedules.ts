// Minimal scripted schedules that expose the planted lease bugs.
import { elects, restarts, syncsAndElects, takesOver, tells } from "./lease_steps.ts";
import { type Step, write } from "../shrink/schedule_builder.ts";
import { LEASE_STORM_SETTINGS } from "../../../src/sim/faults/fault_profile.ts";

const WINDOW_MS = LEASE_STORM_SETTINGS.leaseWindowMs;

const reads = (client: number, node: string): Step => ({ kind: "call", client, node, operation: { type: "read" } });

/** Master A is isolated. Once its lease expires at B, C elects B. */
const MASTER_REPLACED: readonly Step[] = [
  ...elects("A", "B"),
  ...tells("A", "B"),
  WINDOW_MS,
  "B:lease",
  ...syncsAndElects("B", "C"),
];

/** B acknowledges a write of x, then the old master A serves a read locally. */
export const STALE_READ: readonly Step[] = [
  ...MASTER_REPLACED,
  write(0, "B", "x"),
  "B>C accept",
  "C>B accepted",
  reads(1, "A"),
];

/** A reconnects and catches up. */
export const RECONNECT: readonly Step[] = ["A>B sync", "B>A snapshot"];

// A node saves a decision only before its next send. Some schedules force that with a sync whose reply is lost.
export const LEASE_SCHEDULES: Readonly<Record<string, readonly Step[]>> = {
  "clocks-beyond-bound": MASTER_REPLACED,
  "lease-outlives-master": MASTER_REPLACED,
  "master-counts-from-learning": [
    ...elects("A", "B").slice(0, -1),
    ...takesOver("B", "C"),
    ...tells("B", "C"),
    // B takes over after 1.7 windows, and A hears of its vote 0.6 windows later.
    2.3 * WINDOW_MS,
    "B>A accepted",
    "B:lease",
    ...elects("B", "C"),
  ],
  "snapshot-makes-master": [
    ...elects("A", "B"),
    0.6 * WINDOW_MS,
    ...tells("A", "B"),
    ...restarts("A"),
    0.9 * WINDOW_MS,
    "A>B sync",
    "B>A snapshot",
    "B:lease",
    ...syncsAndElects("B", "C"),
  ],
  "restart-forgets-lease": [
    ...elects("A", "B"),
    ...tells("A", "B"),
    "C>B sync",
    ...restarts("B"),
    ...syncsAndElects("B", "C"),
  ],
  "catchup-forgets-lease": [
    ...elects("A", "B"),
    "B>A sync",
    "A>B snapshot",
    ...syncsAndElects("B", "C"),
  ],
  "leader-reads-early": [
    ...elects("A", "B"),
    ...tells("A", "B"),
    write(0, "A", "x"),
    "A>B accept",
    "B>A accepted",
    { kind: "crash", node: "A" },
    WINDOW_MS,
    "B:lease",
    ...syncsAndElects("B", "C").slice(0, -2),
    reads(1, "B"),
  ],
  "adopts-own-grant": [
    ...elects("C", "B").slice(0, -1),
    ...takesOver("B", "A"),
    ...restarts("C"),
    2.6 * WINDOW_MS,
    ...elects("C", "A"),
    "B:lease",
    ...syncsAndElects("B", "A"),
  ],
  "never-voted-need-not-wait": [
    ...elects("A", "B"),
    "C>A sync",
    "A>C snapshot",
    "B>C sync",
    ...restarts("C"),
    ...syncsAndElects("C", "B"),
  ],
  "old-view": [
    ...elects("A", "B"),
    ...tells("A", "B"),
    1.5 * WINDOW_MS,
    "C:election",
    "C>B prepare",
    "B>C snapshot again",
    "A:lease",
    ...elects("A", "C"),
    ...tells("A", "C"),
    "A>C sync",
    ...restarts("C"),
    "B>C snapshot",
    ...syncsAndElects("C", "B"),
  ],
  "master-without-margin": [
    ...elects("A", "B"),
    "A>C accept",
    // The accept of x tells B and C at once that A is master.
    write(0, "A", "x"),
    "A>B accept",
    "A>C accept",
    WINDOW_MS,
    "B:lease",
    // B must first complete the instance of x.
    ...elects("B", "C"),
    ...tells("B", "C"),
    ...elects("B", "C").slice(1),
  ],
  "view-while-waiting": [
    ...elects("A", "B"),
    ...tells("A", "B"),
    "C>B sync",
    ...restarts("B"),
    "C:election",
    "C>B prepare",
    "B>C snapshot",
    // Two syncs from B arrive. C answers the older one with a snapshot.
    "B>C sync",
    "B>C sync",
    "C>B snapshot",
    ...elects("B", "C"),
  ],
};
