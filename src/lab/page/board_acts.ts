// The moves of a board that are no messages, as buttons.
import type { Board } from "../puzzles/board.ts";
import type { Distances } from "../puzzles/distances.ts";
import { DRINKS } from "../puzzles/moves.ts";

/** A move with its label. */
export interface BoardAct {
  readonly code: string;
  readonly label: string;
}

/** Returns the possible moves that are no messages. */
export function actsOn({ possible, position: { repeats } }: Board): readonly BoardAct[] {
  const acts: readonly BoardAct[] = [
    { code: "A1", label: `Tell A: ${DRINKS.A}` },
    { code: "C1", label: `Tell C: ${DRINKS.C}` },
    { code: "A+", label: `A asks again (${repeats} left in all)` },
    { code: "C+", label: `C asks again (${repeats} left in all)` },
    { code: "B×", label: "Restart B" },
    { code: "B∅", label: "Take B’s disk" },
  ];
  return acts.filter(({ code }) => possible.includes(code));
}

/** How long the search may work before the page can answer again, in milliseconds. */
const SEARCH_MS = 12;

/** Searches all positions, a little at a time. Resolves with `false` if that is no longer wanted. */
export async function searchAll(distances: Distances, isWanted: () => boolean): Promise<boolean> {
  while (isWanted() && !distances.isComplete) {
    const untilMs = performance.now() + SEARCH_MS;
    while (performance.now() < untilMs && !distances.search(10));
    await new Promise((resolve) => setTimeout(resolve));
  }
  return isWanted();
}
