// The runs of exercise 5 into which outages are inserted. Each brings a master to its lease in a different way.
import { LEASE_MS, NODES } from "../exercise_chain.ts";
import { after, crash, isolate, MASTER, type OutageStep, type Plan, request, type Step } from "../plan.ts";
import { ELECTED_MS, withSlowMaster } from "./lease_gaps.ts";

/** The ways in which a master is lost before a failover. */
const FAILURES = ["isolate", "pause", "crash"] as const;
/** When a successor stands for election. By then every wait for the previous master has ended. */
const FAILOVER_MS = ELECTED_MS + 1.5 * LEASE_MS;
/** A rival's prepare then crosses the successor's accept, so the successor may propose again before it has learned. */
const RIVAL_AFTER_MS = 2.5;

/**
 * A run in which `master` has the slow clock. The outages disturb the first two leases that it gets from `fromMs` on.
 */
export interface Baseline {
  readonly master: string;
  readonly fromMs: number;
  readonly plan: Plan;
}

/** The nodes take turns as master. Giving each node every role would change only the names. */
export const BASELINES: readonly Baseline[] = [
  ...NODES.map((master, turn) => baselineOf(master, 0, turn, [])),
  ...NODES.map(failover),
  refusedRenewal(),
];

/** Another node is master first, fails, and is back as a follower when `master` succeeds it against a rival. */
function failover(master: string, turn: number): Baseline {
  // The old master's promise arrives last, so `master` does not adopt a renewal that only the old one has accepted.
  const [follower, old] = NODES.filter((name) => name !== master) as [string, string];
  const backMs = FAILOVER_MS - 10;
  // Held timers decide who wins each election, however an answer staggers its nodes. They run again before a wait for
  // the successor's lease can end.
  return baselineOf(master, FAILOVER_MS, turn, [
    holdTimers(master, 0, FAILOVER_MS),
    holdTimers(follower, 0, FAILOVER_MS + RIVAL_AFTER_MS),
    holdTimers(old, backMs, LEASE_MS / 4),
    { kind: FAILURES[turn]!, node: old, atMs: ELECTED_MS, forMs: backMs - ELECTED_MS },
  ]);
}

/**
 * B learns a renewal, but its vote is lost. C refuses the renewal, because it promised its own higher ID while it was
 * cut off. So A proposes the renewal again, well after B has begun to wait.
 */
function refusedRenewal(): Baseline {
  return baselineOf("A", ELECTED_MS, 0, [
    isolate("C", 0, ELECTED_MS),
    // If the nodes stand for election as they start, B wins. Then A must succeed it, and C needs one more ID.
    holdTimers("B", 0, ELECTED_MS),
    crash("C", LEASE_MS / 5, 1),
    after("accept", 0.5, isolate("B", ELECTED_MS, LEASE_MS / 2)),
    after("accept", 0.5, holdTimers("A", ELECTED_MS, LEASE_MS / 10)),
  ]);
}

function baselineOf(master: string, fromMs: number, turn: number, steps: readonly Step[]): Baseline {
  const write = after("accept", LEASE_MS / 10, request(0, MASTER, fromMs));
  const plan = withSlowMaster(master, [...steps, write]);
  return { master, fromMs, plan: { ...plan, seed: turn + 1, untilMs: fromMs + plan.untilMs, hasOverlaps: true } };
}

function holdTimers(node: string, atMs: number, forMs: number): OutageStep {
  return { kind: "late timers", node, atMs, forMs };
}
