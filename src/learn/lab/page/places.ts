// The addresses of lessons and puzzles, and the links between them.
import { LESSONS } from "../lessons/index.ts";
import type { Lesson } from "../lessons/lesson.ts";
import { PATH } from "../lessons/path.ts";
import { PUZZLE_NAMES } from "../puzzles/names.ts";
import { type Choice, goTo } from "./drawing/caption.ts";
import { h } from "../../../server/ui/dom.ts";
import { finished, recall } from "./progress.ts";

export const PUZZLE_COUNT: number = PUZZLE_NAMES.length;

/** Returns the address of a lesson, counted from 1. It has a name, so that links survive a new order. */
export function lessonHash(number: number): string {
  return `#lesson-${LESSONS[number - 1]!.id}`;
}

/** Returns the address of a puzzle, counted from 1. */
export function puzzleHash(number: number): string {
  return `#puzzle-${PUZZLE_NAMES[number - 1]}`;
}

/** Returns the button that leads from the end of a lesson to its puzzles, if it has any. */
export function toPuzzles({ puzzles: [first] = [] }: Lesson): Choice[] {
  return first === undefined ? [] : [{ ...goTo("Puzzle: break it yourself", `#puzzle-${first}`), isMain: false }];
}

/**
 * Returns the number of the lesson that has led to a puzzle: it offers the puzzle, is finished, and is the student's
 * latest. It may also be the one before, because the browser's Back leads from the next lesson to the puzzle.
 */
function lessonBefore(puzzle: number): number | null {
  const lesson = LESSONS.findIndex(({ puzzles }) => puzzles?.includes(PUZZLE_NAMES[puzzle - 1]!)) + 1;
  const isRecent = [lesson, lesson + 1].includes(Number(recall("lesson")));
  return isRecent && finished("lesson").has(lesson) ? lesson : null;
}

/** Returns the button that follows a finished lesson or puzzle. The puzzles of a lesson lead back to the course. */
export function onward(kind: "lesson" | "puzzle", number: number): Choice {
  const lesson = kind === "puzzle" ? lessonBefore(number) : null;
  if (lesson !== null) {
    const puzzles = LESSONS[lesson - 1]!.puzzles!;
    const next = puzzles[puzzles.indexOf(PUZZLE_NAMES[number - 1]!) + 1];
    return next === undefined ? onward("lesson", lesson) : goTo("Next puzzle", `#puzzle-${next}`);
  }
  if (kind === "puzzle") {
    return number < PUZZLE_COUNT ? goTo("Next puzzle", puzzleHash(number + 1)) : goTo("Next: the final quiz", "#hold");
  }
  if (number === LESSONS.length) return goTo("Next: break Paxos", puzzleHash(1));
  return goTo(`Next: lesson ${number + 1}`, lessonHash(number + 1));
}

export function puzzleIndex(current: number): HTMLElement {
  const done = finished("puzzle");
  const links = Array.from({ length: PUZZLE_COUNT }, (_, index) => index + 1).map((number) => {
    const label = `Puzzle ${number}${done.has(number) ? ", solved" : ""}`;
    const props = { href: puzzleHash(number), "aria-label": label, "aria-current": number === current && "page" };
    return h("a", { ...props, "data-done": done.has(number) }, String(number));
  });
  // A student who is stuck in the puzzle of a lesson needs the next lesson more than the quiz.
  const lesson = lessonBefore(current);
  const [href, text] = lesson === null
    ? ["#hold", "Final quiz"]
    : [lessonHash(lesson + 1), `On to lesson ${lesson + 1}`];
  return h("nav", { class: "numbers", "aria-label": "Puzzles" }, ...links, h("a", { href }, text));
}

/** Returns what to do after the lab. */
export function pathList(): HTMLElement {
  const items = PATH.map(({ title, text, code }) =>
    h("li", {}, h("b", {}, `${title}. `), `${text} `, code !== undefined && h("code", {}, code))
  );
  return h("ol", { class: "path", "aria-label": "After the lab" }, ...items);
}
