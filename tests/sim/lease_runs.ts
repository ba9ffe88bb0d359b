// Runs made by hand that show the bugs of the lease, each with what happens in it and nothing else.
import { bringsAndElects, elects, restarts, takesOver, tells } from "./lease_steps.ts";
import { type Step, write } from "./by_hand.ts";
import { AIMED_SETTINGS } from "../../src/sim/faults/fault_profile.ts";

const WINDOW_MS = AIMED_SETTINGS.leaseWindowMs;

const reads = (client: number, node: string): Step => ({ kind: "call", client, node, operation: { type: "read" } });

/** A is master, and hears of nothing any more; when B's window is over, it is elected by C. */
const OUTLIVED: readonly Step[] = [
  ...elects("A", "B"),
  ...tells("A", "B"),
  WINDOW_MS,
  "B:lease",
  ...bringsAndElects("B", "C"),
];

/** B gets x chosen, its client hears of it, and A answers a read with what it has. */
export const STALE_READ: readonly Step[] = [
  ...OUTLIVED,
  write(0, "B", "x"),
  "B>C accept",
  "C>B accepted",
  reads(1, "A"),
];

/** A hears of the others again, and is brought to where they are. */
export const HEARS_AGAIN: readonly Step[] = ["A>B sync", "B>A snapshot"];

// A node that has learned an instance saves that when it next says something: here the answer to a sync, which is lost.
export const LEASE_RUNS: Readonly<Record<string, readonly Step[]>> = {
  "clocks-beyond-bound": OUTLIVED,
  "lease-outlives-master": OUTLIVED,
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
    ...bringsAndElects("B", "C"),
  ],
  "restart-forgets-lease": [
    ...elects("A", "B"),
    ...tells("A", "B"),
    "C>B sync",
    ...restarts("B"),
    ...bringsAndElects("B", "C"),
  ],
  "catchup-forgets-lease": [
    ...elects("A", "B"),
    "B>A sync",
    "A>B snapshot",
    ...bringsAndElects("B", "C"),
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
    ...bringsAndElects("B", "C").slice(0, -2),
    reads(1, "B"),
  ],
  "adopts-own-grant": [
    ...elects("C", "B").slice(0, -1),
    ...takesOver("B", "A"),
    ...restarts("C"),
    2.6 * WINDOW_MS,
    ...elects("C", "A"),
    "B:lease",
    ...bringsAndElects("B", "A"),
  ],
  "never-voted-need-not-wait": [
    ...elects("A", "B"),
    "C>A sync",
    "A>C snapshot",
    "B>C sync",
    ...restarts("C"),
    ...bringsAndElects("C", "B"),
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
    ...bringsAndElects("C", "B"),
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
    // First B has to bring x to its end.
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
    // B asks where C is, and an older question of B arrives, which C answers.
    "B>C sync",
    "B>C sync",
    "C>B snapshot",
    ...elects("B", "C"),
  ],
};
