// Links and stored progress name a puzzle by its planted bug, so that they survive a new order.
import { CHALLENGES } from "../lessons/challenges.ts";
import { PUZZLES } from "./puzzles.ts";

export const PUZZLE_NAMES: readonly string[] = [
  ...PUZZLES.map(({ missing }) => missing.bug),
  ...CHALLENGES.map(({ id }) => id),
];

/**
 * Releases before 0.4 numbered the puzzles. These are their bugs, from puzzle 1 on. Where one repeats, only its first
 * puzzle remains.
 */
export const NUMBERED_PUZZLES: readonly string[] = [
  "duplicate-counts-twice",
  "stale-promise-counts",
  "forget-disk",
  "forget-disk",
  "starts-from-copy",
  "duplicate-counts-twice",
  "accept-promise-not-saved",
  "accept-promise-not-saved",
  "promise-ignored",
  "own-value-wins",
  "stale-promise-counts",
  "first-accepted-wins",
  "quorum-minus-one",
  "speak-before-save",
  "lease-outlives-master",
];
