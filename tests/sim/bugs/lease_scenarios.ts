// Scenarios for the planted lease bugs that few storms show.
import { LEASE_STORM_SETTINGS } from "../../../src/sim/faults/fault_profile.ts";
import type { Scenario, Step } from "./scenario.ts";
import {
  drives,
  elects,
  hasAccepted,
  hasCaughtUp,
  isAnswered,
  knowsMaster,
  reads,
  restarts,
  tells,
  writes,
} from "./steps.ts";

const WINDOW_MS = LEASE_STORM_SETTINGS.leaseWindowMs;

/** The maximum allowed drift, with A slow and the others fast. */
const SLOW_A = [0.975, 1.025, 1.025];

/** Master A is isolated. Once its lease expires at B, C elects B. */
const MASTER_REPLACED: readonly Step[] = [elects("A", "B"), tells("A", "B"), elects("B", "C")];

/** A node saves a decision only before it next sends. The peer's first sync request makes it reply. */
const savesAndRestarts = (node: string, peer: string): Step[] => [`${peer}>${node} sync`, ...restarts(node)];

export const LEASE_SCENARIOS: Readonly<Record<string, Scenario>> = {
  "adopts-own-grant": {
    steps: [
      drives("C", "B", hasAccepted("B", "C")),
      drives("B", "A", knowsMaster("B", "C")),
      ...restarts("C"),
      0.6 * WINDOW_MS,
      drives("C", "A", knowsMaster("C", "C"), "A>C snapshot"),
      elects("B", "A"),
    ],
  },
  "clocks-beyond-bound": { rates: SLOW_A, steps: MASTER_REPLACED },
  "leader-reads-early": {
    steps: [
      elects("A", "B"),
      writes(0, "A", "x"),
      drives("A", "B", isAnswered(0)),
      drives("B", "C", hasAccepted("B", "B")),
      reads(1, "B"),
    ],
  },
  "master-counts-from-learning": {
    steps: [
      drives("A", "B", hasAccepted("B", "A")),
      drives("B", "C", knowsMaster("C", "A")),
      0.6 * WINDOW_MS,
      "B>A accepted",
      elects("B", "C"),
    ],
  },
  "master-without-margin": {
    rates: SLOW_A,
    steps: [elects("A", "B"), tells("A", "B"), "A>C", elects("B", "C")],
  },
  "never-voted-need-not-wait": {
    steps: [elects("A", "B"), "C>A sync", "A>C snapshot", ...savesAndRestarts("C", "B"), elects("C", "B")],
  },
  "old-view": {
    steps: [
      elects("A", "B"),
      tells("A", "B"),
      // The lease has expired, so B's snapshot reports no master. It is delayed.
      1.5 * WINDOW_MS,
      "C>B sync",
      elects("A", "C"),
      tells("A", "C"),
      ...savesAndRestarts("C", "B"),
      "B>C snapshot",
      elects("C", "B"),
    ],
  },
  "restart-forgets-lease": {
    steps: [elects("A", "B"), tells("A", "B"), ...savesAndRestarts("B", "C"), elects("B", "C")],
  },
  "snapshot-makes-master": {
    steps: [
      elects("A", "B"),
      tells("A", "B"),
      ...restarts("A"),
      0.6 * WINDOW_MS,
      "A>B sync",
      "B>A snapshot",
      elects("B", "C"),
    ],
  },
  "successor-counts-from-learning": {
    steps: [
      elects("A", "B"),
      tells("A", "B"),
      { kind: "leave", node: "A" },
      drives("A", "B", hasAccepted("B", "A")),
      drives("A", "C", knowsMaster("C", "B")),
      // B forgets its ticket.
      ...restarts("B"),
      0.6 * WINDOW_MS,
      "A>B sync",
      elects("C", "A"),
    ],
  },
  "view-while-waiting": {
    steps: [
      elects("A", "B"),
      tells("A", "B"),
      ...savesAndRestarts("B", "C"),
      // B tells C that there is no master, and then hears the same from C.
      drives("C", "B", hasCaughtUp("C", "B"), "B>C sync"),
      "B>C sync",
      "C>B snapshot",
      elects("B", "C"),
    ],
  },
};

/** B acknowledges a write of x. Then the old master A serves a read locally, and catches up. */
export const STALE_READ: Scenario = {
  rates: SLOW_A,
  steps: [
    ...MASTER_REPLACED,
    writes(0, "B", "x"),
    drives("B", "C", isAnswered(0)),
    reads(1, "A"),
    drives("A", "B", hasCaughtUp("A", "B")),
  ],
};
