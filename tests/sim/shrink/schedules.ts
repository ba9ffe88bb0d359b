// Scripted counterexamples for the forget-disk bug.
import { type Step, write } from "./schedule_builder.ts";

/** A and B choose x. If B loses its vote on restart, B and C then choose y. */
export const LOST_VOTE: readonly Step[] = [
  write(0, "A", "x"),
  "A>B prepare",
  "B>A promise",
  "A>B accept",
  { kind: "crash", node: "B" },
  { kind: "restart", node: "B" },
  write(1, "C", "y"),
  "C>B prepare",
  "B>C promise",
  "C>B accept",
];

/** The same counterexample, padded with irrelevant events. */
export const NOISY: readonly Step[] = [
  { kind: "cut", from: "A", to: "C" },
  { kind: "timer", node: "C", name: "sync" },
  LOST_VOTE[0]!,
  "A>C prepare",
  ...LOST_VOTE.slice(1, 4),
  { kind: "timer", node: "A", name: "retransmit" },
  { kind: "hang_disk", node: "A" },
  { kind: "mend_disk", node: "A" },
  "A>B accept",
  { kind: "pause", node: "C" },
  ...LOST_VOTE.slice(4, 6),
  { kind: "resume", node: "C" },
  { kind: "mend", from: "A", to: "C" },
  { kind: "call", client: 2, node: "C", operation: { type: "read" } },
  ...LOST_VOTE.slice(6),
  { kind: "crash", node: "A" },
];
