// The addresses of lessons and puzzles, and the links between them.
import { CHALLENGES } from "../lessons/challenges.ts";
import { LESSONS } from "../lessons/index.ts";
import { PUZZLES } from "../puzzles/puzzles.ts";
import { type Choice, goTo } from "./caption.ts";
import { h } from "./dom.ts";
import { finished } from "./progress.ts";

export const PUZZLE_COUNT: number = PUZZLES.length + CHALLENGES.length;

/** Addresses of earlier releases, each with the place that has the same subject now. */
export const MOVED: ReadonlyMap<string, string> = new Map([
  ["#lesson-7", "#lesson-chain"],
  ["#lesson-8", "#lesson-leases"],
  ...[13, 10, 4, 14, 15, 1, 2, 12].map((puzzle, index) => [`#challenge-${index + 1}`, `#puzzle-${puzzle}`] as const),
]);

/** Returns the address of a lesson, counted from 1. It has a name, so that links survive a new order. */
export function lessonHash(number: number): string {
  return `#lesson-${LESSONS[number - 1]!.id}`;
}

/** Returns the button that follows a finished lesson or puzzle. */
export function onward(kind: "lesson" | "puzzle", number: number): Choice {
  if (kind === "puzzle") {
    return number < PUZZLE_COUNT ? goTo("Next puzzle", `#puzzle-${number + 1}`) : goTo("Next: the final quiz", "#hold");
  }
  if (number === LESSONS.length) return goTo("Next: break Paxos", "#puzzle-1");
  return goTo(`Next: lesson ${number + 1}`, lessonHash(number + 1));
}

/** Returns links to all puzzles. */
export function puzzleIndex(current: number | null): HTMLElement {
  const done = finished("puzzle");
  const links = Array.from({ length: PUZZLE_COUNT }, (_, index) => index + 1).map((number) => {
    const label = `Puzzle ${number}${done.has(number) ? ", solved" : ""}`;
    const props = { href: `#puzzle-${number}`, "aria-label": label, "aria-current": number === current && "page" };
    return h("a", { ...props, "data-done": done.has(number) }, String(number));
  });
  const others = [h("a", { href: "#hold" }, "Final quiz"), h("a", { href: "#make" }, "Make your own")];
  return h("nav", { class: "numbers", "aria-label": "Puzzles" }, ...links, ...others);
}
