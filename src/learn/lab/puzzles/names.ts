// Links and stored progress name a puzzle by its planted bug, so that they survive a new order.
import { CHALLENGES } from "../lessons/challenges.ts";
import { PUZZLES } from "./puzzles.ts";

export const PUZZLE_NAMES: readonly string[] = [
  ...PUZZLES.map(({ missing }) => missing.bug),
  ...CHALLENGES.map(({ id }) => id),
];
