/// <reference lib="dom" />
// Stores progress in localStorage. Frames and private windows may deny access, so failures are ignored.
import type { Bookmark, LessonProgress } from "../lessons/lesson_progress.ts";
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

/**
 * Notes the student's place in a lesson. The entry in the browser's history keeps it for a reload and for Back. Links
 * lead to it only in the latest lesson, and only until its end.
 */
export function setBookmark(lesson: number, { bookmark, isAtEnd }: LessonProgress): void {
  history.replaceState({ bookmark }, "");
  remember("lesson", String(lesson));
  remember("bookmark", isAtEnd ? "" : JSON.stringify(bookmark));
}

/** Returns where to open a lesson; `null` for its beginning. */
export function bookmarkOf(lesson: number): Bookmark | null {
  return history.state?.bookmark ?? (lesson === unfinishedLesson() ? JSON.parse(recall("bookmark")!) : null);
}

/** Returns the latest lesson, if the student has left it before its end. */
export function unfinishedLesson(): number | null {
  return recall("bookmark") ? Number(recall("lesson")) : null;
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
