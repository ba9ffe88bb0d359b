// Building blocks for scripted lease schedules.
import type { HostParameters, Step } from "../shrink/schedule_builder.ts";

export const restarts = (node: string): Step[] => [{ kind: "crash", node }, { kind: "restart", node }];

/** An election by a quorum of two nodes that are at the same instance. */
export const elects = (candidate: string, voter: string): Step[] => [
  `${candidate}:election`,
  `${candidate}>${voter} prepare`,
  `${voter}>${candidate} promise`,
  `${candidate}>${voter} accept`,
  `${voter}>${candidate} accepted`,
];

/** An election in which the voter must first catch up by one instance. */
export const syncsAndElects = (candidate: string, voter: string): Step[] => [
  `${candidate}:election`,
  `${candidate}>${voter} prepare`,
  `${voter}>${candidate} sync`,
  `${candidate}>${voter} snapshot`,
  `${candidate}:retransmit`,
  ...elects(candidate, voter).slice(1),
];

/** An acceptor completes the proposal of an unresponsive proposer. */
export const takesOver = (node: string, voter: string): Step[] => [`${node}:takeover`, ...elects(node, voter).slice(1)];

/** The master announces its latest decision to the node. */
export const tells = (master: string, node: string): Step[] => [`${master}:tell`, `${master}>${node} sync`];

/** Maximum allowed drift, with A slow and the others fast. The seeds make B start its election immediately. */
export const SLOW_MASTER: HostParameters = { rates: [0.975, 1.025, 1.025], seeds: [0, 2, 1] };
