// Scenarios for the planted bugs that storms take too long to find. These bugs have no pin.
import { DEFAULT_SIZES } from "../../../src/node/sizes.ts";
import type { Bug } from "../../../src/sim/bugs/bug.ts";
import { ACTION_SCENARIOS } from "./action_scenarios.ts";
import { LEASE_SCENARIOS } from "./lease_scenarios.ts";
import { play, type Scenario, type Step } from "./scenario.ts";
import {
  catchesUp,
  cuts,
  drives,
  hasAccepted,
  hasCaughtUp,
  hasPrepared,
  hasPromised,
  hasStaged,
  hasValue,
  hasVote,
  isAhead,
  isAnswered,
  losesDisk,
  reads,
  restarts,
  sets,
  writes,
} from "./steps.ts";

/** A and B choose x, and C hears nothing of it. */
const C_MISSES_X = [writes(0, "A", "x"), drives("A", "B", isAnswered(0))];

/** A becomes the leader, and acknowledges x. B and C have voted for it, and do not hear the decision. */
const ONLY_LEADER_LEARNS_X = [
  ...["1", "2", "3", "4", "5"].flatMap((value) => [writes(0, "A", value), drives("A", "BC", isAnswered(0))]),
  writes(0, "A", "x"),
  drives("A", "BC", isAnswered(0), "A>B sync", "A>C sync"),
];

/** The shop starts, and stores two items. */
const STOCKS = [
  drives("A", "BC", ({ hosts }) => !hosts.get("A")!.node!.state.dataVersion!.isEmpty),
  writes(0, "A", "stock"),
  drives("A", "BC", isAnswered(0)),
  // A decision is saved only with the next vote, and the items must outlast a restart.
  writes(2, "A", "unknown"),
  drives("A", "BC", isAnswered(2)),
];

const buildsIndex = (name: string): Step =>
  drives(name, "", ({ hosts }) => hosts.get(name)!.node!.state.indexes!.outage === null);

const deploys = (node: string, build: number): Step[] => [{ kind: "crash", node }, { kind: "deploy", node, build }];

const A_MIGRATES = drives("A", "BC", ({ hosts }) => {
  const { version, layout } = hosts.get("C")!.node!.state.dataVersion!;
  return version === 2 && layout.steps.length === 0;
});

/** A and B get the new build, and migrate two items in separate pages. */
const MIGRATION: Scenario = {
  logging: { sizes: { ...DEFAULT_SIZES, pageWrites: 1 } },
  steps: [...STOCKS, ...deploys("B", 1), ...deploys("A", 1), buildsIndex("B"), A_MIGRATES],
};

export const SCENARIOS: Readonly<Record<string, Scenario>> = {
  ...ACTION_SCENARIOS,
  ...LEASE_SCENARIOS,
  "double-conversion": MIGRATION,
  "unconverted-call": {
    ...MIGRATION,
    steps: [...MIGRATION.steps, writes(1, "A", '["reprice",1]@1'), drives("A", "B", isAnswered(1))],
  },
  "canary-migrates": {
    ...MIGRATION,
    steps: [...STOCKS, ...deploys("B", 2), ...deploys("A", 1), buildsIndex("B"), A_MIGRATES],
  },
  "stale-index": {
    ...MIGRATION,
    steps: [
      ...STOCKS,
      ...restarts("C"),
      drives("A", "BC", hasCaughtUp("C", "A")),
      // C's build passes the first item, which the next command deletes.
      { kind: "timer", node: "C", name: "index slice" },
      writes(1, "A", "stock"),
      drives("A", "BC", (world) => isAnswered(1)(world) && hasCaughtUp("C", "A")(world)),
      buildsIndex("C"),
    ],
  },
  "old-build-writes": {
    ...MIGRATION,
    steps: [...MIGRATION.steps, writes(1, "C", "stock"), drives("C", "B", isAnswered(1))],
  },
  "stale-forecast": {
    steps: [
      writes(0, "A", "x"),
      { kind: "call", client: 1, node: "A", operation: { type: "compareAndSet", value: "y", expected: "x" } },
      { kind: "call", client: 2, node: "A", operation: { type: "compareAndSet", value: "z", expected: "y" } },
      drives("A", "BC", isAnswered(2)),
    ],
  },
  "late-request-evicts": {
    holdsJoins: true,
    steps: [
      ...losesDisk("B"),
      drives("B", "AC", hasCaughtUp("B", "A"), "B>A join", "B>C join"),
      "B>C hello",
      ...losesDisk("B"),
      drives("B", "A", hasPrepared("A")),
      drives("A", "C", isAhead("A", "B")),
      drives("B", "A", hasVote("B")),
      "B>C join",
    ],
  },
  "learner-mixes-instances": {
    steps: [
      writes(0, "A", "x"),
      drives("A", "BC", hasValue("C", "x"), "B>A accepted", "C>A accepted"),
      catchesUp("A", "C"),
      writes(1, "A", "y"),
      drives("A", "C", hasAccepted("A", "A")),
      "B>A accepted",
      "C>A accepted",
    ],
  },
  "prepare-outlives-members": {
    holdsJoins: true,
    steps: [
      // One entry admits D and removes A. B takes no part, so its proposal ID stays below C's.
      drives("D", "C", hasPrepared("C")),
      { kind: "remove", node: "C", member: "A" },
      drives("C", "A", isAhead("C", "B")),
      catchesUp("B", "C"),
      catchesUp("D", "C"),
      writes(0, "B", "x"),
      drives("B", "D", hasAccepted("D", "B")),
      writes(1, "C", "y"),
      drives("C", "D", hasAccepted("D", "C")),
    ],
  },
  "read-counts-any-memory": {
    steps: [...C_MISSES_X, cuts("A", "B"), ...losesDisk("B"), reads(1, "C"), drives("C", "B", isAnswered(1))],
  },
  "read-counts-old-memory": {
    steps: [
      ...losesDisk("C"),
      drives("B", "A", isAhead("B", "C")),
      catchesUp("A", "B"),
      drives("C", "B", hasVote("C")),
      writes(0, "C", "x"),
      drives("C", "B", isAnswered(0)),
      reads(1, "A"),
      drives("A", "C", isAnswered(1), "C>A snapshot"),
    ],
  },
  "read-counts-strangers": {
    holdsJoins: true,
    // D is not a member yet, and counts its own answer.
    steps: [...C_MISSES_X, catchesUp("D", "C"), reads(1, "D"), drives("D", "C", isAnswered(1))],
  },
  "read-passes-counted-vote": {
    steps: [...ONLY_LEADER_LEARNS_X, reads(1, "B"), drives("B", "C", isAnswered(1))],
  },
  "read-trusts-restarted-leader": {
    steps: [...ONLY_LEADER_LEARNS_X, ...restarts("A"), reads(1, "B"), drives("B", "AC", isAnswered(1))],
  },
  "session-table-forgets": {
    maxSessions: 1,
    steps: [
      writes(0, "A", "x"),
      cuts("A", "client0"),
      drives("A", "B", hasValue("A", "x")),
      writes(1, "A", "y"),
      drives("A", "B", isAnswered(1)),
      { kind: "retry", client: 0, node: "A" },
      drives("A", "B", hasValue("A", "x")),
    ],
  },
  "stale-promise-counts": {
    steps: [
      writes(0, "A", "x"),
      drives("A", "B", hasPromised("B", "A")),
      writes(1, "C", "y"),
      drives("C", "B", hasAccepted("B", "C")),
      ...restarts("A"),
      writes(2, "A", "z"),
      "B>A promise",
      drives("A", "B", hasAccepted("B", "A")),
    ],
  },
  "takes-stale-slice": {
    // A slice has space for one key, or for the changes of one write.
    logging: { sizes: { ...DEFAULT_SIZES, slice: 200, unasked: 0 } },
    steps: [
      ...["a", "b", "c"].flatMap((key) => [sets(0, "A", key, `old ${key}`), drives("A", "B", isAnswered(0))]),
      ...losesDisk("C"),
      drives("C", "A", hasStaged("C", "a", "old a")),
      // The page with b is held back.
      "C>A fetch",
      sets(0, "A", "b", "new b"),
      drives("A", "B", isAnswered(0)),
      drives("C", "A", hasStaged("C", "b", "new b")),
      "A>C slice",
      catchesUp("C", "A"),
    ],
  },
};

/** The nodes' random delays may spoil a run, so each scenario is played with several seeds. */
const SEEDS = [0, 1, 2, 3, 4, 5, 6, 7];

/**
 * Returns what is wrong with the scenario; `null` if some seed shows the bug, and the correct node passes with
 * `controlRuns` seeds.
 */
export function faultOfScenario(
  { name, subject, control, kinds }: Bug,
  scenario = SCENARIOS[name]!,
  controlRuns = SEEDS.length,
): string | null {
  const judge = kinds[0]!;
  const detecting = SEEDS.find((seed) => play(scenario, subject, judge, seed).violation?.kind === judge);
  // The correct node must at least pass with the seed that shows the bug.
  for (const seed of new Set([detecting ?? SEEDS[0]!, ...SEEDS]).values().take(controlRuns)) {
    const { violation, log } = play(scenario, control, judge, seed);
    if (violation !== null) return `the correct node breaks a rule with seed ${seed}: ${violation.message}\n${log}`;
  }
  if (detecting !== undefined) return null;
  const { violation, log } = play(scenario, subject, judge, SEEDS[0]!);
  return `the scenario violates ${violation?.kind ?? "nothing"} instead of ${judge}: adapt its steps\n${log}`;
}
