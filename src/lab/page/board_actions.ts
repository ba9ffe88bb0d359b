// Buttons for the puzzle moves other than deliveries.
import type { Board } from "../puzzles/board.ts";
import type { Distances } from "../puzzles/distances.ts";
import { DRINKS } from "../puzzles/moves.ts";

export interface BoardAct {
  readonly code: string;
  readonly label: string;
}

/** Returns the possible moves other than deliveries. */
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

/** How long the search runs before it yields to the browser. */
const SEARCH_MS = 12;

/** Runs the search in time slices. Resolves with `false` if cancelled. */
export async function searchAll(distances: Distances, isWanted: () => boolean): Promise<boolean> {
  while (isWanted() && !distances.isComplete) {
    const untilMs = performance.now() + SEARCH_MS;
    while (performance.now() < untilMs && !distances.search(10));
    await new Promise((resolve) => setTimeout(resolve));
  }
  return isWanted();
}
