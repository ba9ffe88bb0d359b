// The models of `paxos check`. Each one in the standard set is small enough to be searched completely.
import { chain, leasing, oneDecision, roundTrip, textbook } from "./compositions.ts";
import type { Bounds, Plan } from "./model.ts";
import * as sometimes from "./sometimes.ts";

/** Two proposers that each prepare once, one instance, and no faults. */
const MINIMAL: Bounds = { numbers: { A: 1, B: 1 }, reach: {}, instances: 1, crashes: 0, losses: {}, ticks: 0 };
/** Proposer A may retry once with a higher number. */
const RETRY = { ...MINIMAL, numbers: { A: 2, B: 1 } };
const TWO_INSTANCES = { ...MINIMAL, instances: 2 };

const DECISION = { compose: oneDecision, sometimes: sometimes.DECISION } as const;
const CRASHES = { compose: oneDecision, sometimes: sometimes.CRASHES } as const;
const ROUND_TRIP = { compose: roundTrip, sometimes: sometimes.ROUND_TRIP } as const;
const HANDOVER = { compose: leasing, sometimes: sometimes.HANDOVER } as const;

/** A and B never vote for each other, so every quorum contains C, and B catches up from C. */
const THROUGH_C = {
  ...TWO_INSTANCES,
  reach: { prepare: ["C"], accept: ["C"], sync: ["C"], snapshot: ["B"] },
  ticks: 1,
};

/** The default set. */
export const STANDARD: readonly Plan[] = [
  {
    name: "decision",
    summary: "one decision: two proposers, three acceptors, three learners",
    bounds: MINIMAL,
    ...DECISION,
  },
  {
    name: "retry",
    summary: "one decision; one proposer retries",
    bounds: { ...RETRY, reach: { accepted: [] } },
    ...DECISION,
  },
  {
    name: "restart",
    summary: "one decision; crashes between and within steps",
    bounds: { ...MINIMAL, reach: { accepted: ["C"] }, crashes: 2 },
    ...CRASHES,
  },
  {
    name: "chain",
    summary: "two instances; nodes learn them or catch up from a snapshot",
    bounds: TWO_INSTANCES,
    compose: textbook,
    sometimes: sometimes.CHAIN,
  },
  {
    name: "chain-restart",
    summary: "two instances and a crash",
    bounds: { ...TWO_INSTANCES, reach: { accepted: ["C"], sync: ["C"] }, crashes: 1 },
    compose: chain,
    sometimes: sometimes.CHAIN_CRASH,
  },
  {
    name: "round-trip",
    summary: "two instances; proposers prepare once for both",
    bounds: { ...TWO_INSTANCES, reach: { accepted: ["A"], sync: ["A"] } },
    ...ROUND_TRIP,
  },
  {
    name: "lease-restart",
    summary: "one lease and a crash; nodes must wait for the lease to expire",
    bounds: { ...MINIMAL, reach: { accepted: ["A"], sync: ["C"], snapshot: ["B"] }, crashes: 1, ticks: 2 },
    compose: leasing,
    sometimes: sometimes.LEASE,
  },
  {
    name: "lease-handover",
    summary: "two instances; two successive masters whose quorums overlap only in C",
    bounds: THROUGH_C,
    ...HANDOVER,
  },
  {
    name: "founding",
    summary: "racing bootstraps and the first value; every node may lose its disk at any time",
    bootstraps: true,
    bounds: {
      ...TWO_INSTANCES,
      reach: { prepare: ["C"], accept: ["C"], accepted: [], nack: [], sync: [], snapshot: ["C"], join: [] },
      losses: { A: 1, B: 1, C: 1 },
    },
    compose: chain,
    sometimes: sometimes.BOOTSTRAP,
  },
  {
    name: "readmission",
    summary: "two instances; a node loses its disk, stops voting, and is readmitted",
    bounds: { ...TWO_INSTANCES, reach: { accepted: ["A"], sync: [] }, losses: { B: 1 } },
    compose: chain,
    sometimes: sometimes.READMISSION,
  },
  {
    name: "late-request",
    summary: "two instances; a node loses its disk twice, and its two join requests race",
    bounds: {
      ...TWO_INSTANCES,
      numbers: { A: 2 },
      reach: { prepare: ["C"], accept: ["C"], accepted: ["A", "C"], sync: [], snapshot: ["B"], join: ["A"] },
      losses: { B: 2 },
    },
    compose: chain,
    sometimes: sometimes.LATE_REQUEST,
  },
  {
    name: "replacement",
    summary: "two instances; D replaces C, and proposers with a promise from C must prepare again",
    joiners: ["D"],
    removes: "C",
    bounds: {
      ...TWO_INSTANCES,
      reach: {
        prepare: ["A", "C", "D"],
        accept: ["A", "C", "D"],
        accepted: ["A"],
        nack: [],
        sync: ["A"],
        snapshot: ["B", "D"],
        join: ["A"],
        position_request: [],
      },
    },
    compose: roundTrip,
    sometimes: sometimes.REPLACEMENT,
  },
];

/**
 * The models of `--large`, meant to run overnight. These complete without a violation: `decision-unheard` (981 states),
 * `lease-handover-half` (1,015,096), `lease-handover-restart` (1,167,436), `lease-skipped` (2,571,915),
 * `round-trip-votes` (3,437,641) and `lease-takeover` (5,848,947).
 */
export const LARGE: readonly Plan[] = [
  {
    name: "decision-unheard",
    summary: "like decision, but no votes are delivered: small enough for five nodes",
    bounds: { ...MINIMAL, reach: { accepted: [] } },
    ...DECISION,
  },
  {
    name: "retry-votes",
    summary: "like retry, but one node receives votes",
    bounds: { ...RETRY, reach: { accepted: ["C"] } },
    ...DECISION,
  },
  {
    name: "duel",
    summary: "one decision; both proposers retry",
    bounds: { ...MINIMAL, numbers: { A: 2, B: 2 }, reach: { accepted: [] } },
    ...DECISION,
  },
  {
    name: "retry-restart",
    summary: "like retry, with two crashes",
    bounds: { ...RETRY, reach: { accepted: [] }, crashes: 2 },
    ...CRASHES,
  },
  {
    name: "chain-retry",
    summary: "two instances; one proposer retries",
    bounds: { ...RETRY, instances: 2 },
    compose: textbook,
    sometimes: sometimes.CHAIN,
  },
  {
    name: "chain-three",
    summary: "three instances",
    bounds: { ...MINIMAL, instances: 3 },
    compose: textbook,
    sometimes: sometimes.CHAIN.slice(0, 2),
  },
  {
    name: "round-trip-learner",
    summary: "like round-trip, but follower B counts votes too",
    bounds: { ...TWO_INSTANCES, reach: { accepted: ["A", "B"], sync: ["A"] } },
    ...ROUND_TRIP,
  },
  {
    name: "round-trip-votes",
    summary: "like round-trip, but two nodes receive votes",
    bounds: { ...TWO_INSTANCES, reach: { accepted: ["A", "C"], sync: [], snapshot: ["B"] } },
    ...ROUND_TRIP,
  },
  {
    name: "lease-handover-half",
    summary: "like lease-handover, with time advancing in half leases",
    bounds: { ...THROUGH_C, ticks: 2 },
    ...HANDOVER,
  },
  {
    name: "lease-handover-restart",
    summary: "like lease-handover, with a crash",
    bounds: { ...THROUGH_C, crashes: 1 },
    ...HANDOVER,
  },
  {
    name: "lease-takeover",
    summary: "like lease-handover, but the next master first completes its predecessor's lease proposal",
    bounds: { ...THROUGH_C, numbers: { A: 1, B: 2 } },
    ...HANDOVER,
  },
  {
    name: "lease-skipped",
    summary: "a master, and two nodes whose snapshot skips the instance that granted its lease",
    bounds: {
      ...TWO_INSTANCES,
      reach: { prepare: ["C"], accept: ["C"], accepted: ["A", "B"], sync: ["A"], snapshot: ["B", "C"] },
      ticks: 1,
    },
    ...HANDOVER,
  },
];

export const PLANS: readonly Plan[] = [...STANDARD, ...LARGE];
