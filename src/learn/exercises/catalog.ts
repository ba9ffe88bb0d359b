// The exercises. Their numbers are part of the names of the answers' files, so a new one goes last.
import type { Goal } from "./goal.ts";
import { ACCEPTOR_GOALS } from "./goals/acceptor.ts";
import { COUNTING_GOALS } from "./goals/counting.ts";
import { LEASE_GOALS } from "./goals/lease.ts";
import { RESOLUTION_GOALS } from "./goals/resolution.ts";
import { safe } from "./goals/shared.ts";
import { SKIPPING_GOALS } from "./goals/skipping.ts";
import { SYNCHRONIZATION_GOALS } from "./goals/synchronization.ts";
import { type PartName, WITH_SKIPPING } from "./parts.ts";

export interface Exercise {
  readonly number: number;
  readonly name: PartName;
  readonly summary: string;
  readonly goals: readonly Goal[];
}

export const EXERCISES: readonly Exercise[] = [
  { number: 1, name: "acceptor", summary: "promise, accept, and choose a safe value", goals: ACCEPTOR_GOALS },
  { number: 2, name: "resolution", summary: "retransmit, back off and take over", goals: RESOLUTION_GOALS },
  { number: 3, name: "synchronization", summary: "catch up on missed instances", goals: SYNCHRONIZATION_GOALS },
  { number: 4, name: "skipping", summary: "skip phase 1 with earlier promises", goals: SKIPPING_GOALS },
  { number: 5, name: "lease", summary: "elect one master although clocks drift", goals: LEASE_GOALS },
  { number: 6, name: "counting", summary: "count promises and votes to a quorum", goals: COUNTING_GOALS },
];

/**
 * The goals for all answers together. Answers that each pass alone can disturb each other, such as by sharing a timer's
 * name.
 */
export const COMBINED_GOALS: readonly Goal[] = [
  // Three nodes, because the answers to exercises 2, 3 and 5 may rely on their names.
  { ...safe(1500, ""), parts: WITH_SKIPPING },
  ...SKIPPING_GOALS.filter(({ name }) => ["finishes", "one round trip", "survives a duel"].includes(name)),
  ...LEASE_GOALS.filter(({ name }) => ["one master", "recovers in time"].includes(name)),
].map((goal) => ({
  ...goal,
  hint: "Does each answer meet its goals alone? Then do two share a timer's name, or does one omit a call of super?",
}));
