/// <reference lib="dom" />
// Stores progress in localStorage. Frames and private windows may deny access, so failures are ignored.
import { PUZZLE_NAMES } from "../puzzles/names.ts";

export function recall(key: string): string | null {
  try {
    return localStorage.getItem(`paxos-lab-${key}`);
  } catch {
    return null;
  }
}

export function remember(key: string, text: string): void {
  try {
    localStorage.setItem(`paxos-lab-${key}`, text);
  } catch {
    // The page works without it.
  }
}

/** Returns the numbers of the lessons or puzzles that are finished. */
export function finished(what: "lesson" | "puzzle"): ReadonlySet<number> {
  return new Set(stored(what).map(what === "lesson" ? Number : puzzleNumberOf).filter((number) => number > 0));
}

export function finish(what: "lesson" | "puzzle", number: number): void {
  const word = what === "lesson" ? String(number) : PUZZLE_NAMES[number - 1]!;
  remember(`${what}s-done`, [...new Set([...stored(what), word])].join(" "));
}

function stored(what: string): string[] {
  return recall(`${what}s-done`)?.split(" ") ?? [];
}

/** A puzzle is stored by name. Returns 0 for a puzzle that is gone. */
function puzzleNumberOf(name: string): number {
  return PUZZLE_NAMES.indexOf(name) + 1;
}
