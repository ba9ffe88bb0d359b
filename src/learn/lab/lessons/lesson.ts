// The parts of a lesson. They are plain data and small functions on the real run, so tests can play a lesson without a
// page.
import type { Run } from "../model/run.ts";
import type { Visibility } from "../model/visibility.ts";
import type { Start } from "../model/start.ts";

/** Something that happens on the stage. */
export interface Scene {
  /** Starts another run. */
  readonly start?: Partial<Start>;
  /** Prepares that run before it is shown. */
  readonly before?: (run: Run) => void;
  /** Produces the events to animate. */
  readonly play?: (run: Run) => void;
  readonly visibility?: Visibility;
  /** What to highlight: a node, a message such as "A>B", or part of a card such as "yes A". */
  readonly ring?: readonly string[];
  /** The nodes whose state is hidden from the student. */
  readonly covers?: readonly string[];
  /** Whether the counts above the diagram start afresh, as they do for another run. */
  readonly clears?: boolean;
}

/** Returns the options that remain after those that the student has used. If there are none, the step is finished. */
export interface Option extends Scene {
  readonly label: string;
  /** Feedback shown after the student picks this option. The lesson waits there, until the student continues. */
  readonly reply?: string;
  /** Set if the option answers a question. */
  readonly isRight?: boolean;
}

/** The options, depending on what the student has done already. If there are none, the step is finished. */
export type Options = (done: readonly string[], run: Run) => readonly Option[];

/** One of several runs shown side by side. */
export interface Case extends Scene {
  readonly label: string;
}

export interface Step extends Scene {
  /** In captions and notes, *asterisks* introduce a standard term and `backticks` mark code. */
  readonly caption: string;
  /** Smaller paragraphs below the caption. */
  readonly notes?: readonly string[];
  /** Whether the caption announces the events. Usually it describes their result, so it appears after them. */
  readonly announces?: boolean;
  /** Runs to compare, instead of one. */
  readonly cases?: readonly Case[];
  /** The options. Without any, there is a button to continue. */
  readonly options?: Options;
  readonly exercise?: Exercise;
}

/** A goal that the student reaches with the step's options, and by delivering messages if the run is `byHand`. */
export interface Exercise {
  /** Returns `null` while the attempt is still open. */
  readonly outcome: (run: Run) => "won" | "lost" | null;
  readonly hint: string;
  /** Plays the solution, for “Show me”. */
  readonly solve: (run: Run) => void;
}

export interface Lesson {
  /** Names the lesson in links and in `EXCERPTS`. */
  readonly id: string;
  readonly title: string;
  /** What is visible from the beginning. */
  readonly visibility?: Visibility;
  readonly hasDiagram?: boolean;
  /** The puzzles about the lesson's rules, as named in `PUZZLE_NAMES`. The last step leads to them. */
  readonly puzzles?: readonly string[];
  readonly steps: readonly Step[];
}

/** Returns options that must all be used, in any order. */
export function all(...options: readonly Option[]): Options {
  return (done) => options.filter(({ label }) => !done.includes(label));
}

export function inOrder(...options: readonly Option[]): Options {
  return (done) => options.slice(done.length, done.length + 1);
}

/** Returns a single action. */
export function once(label: string, play: (run: Run) => void): Options {
  return inOrder({ label, play });
}

/** Returns a question, of whose answers the student picks one. */
export function ask(...answers: readonly Option[]): Options {
  return (done) => done.length > 0 ? [] : answers;
}

export function right(label: string, reply: string, scene: Scene = {}): Option {
  return { ...scene, label, reply, isRight: true };
}

export function wrong(label: string, reply: string, scene: Scene = {}): Option {
  return { ...scene, label, reply, isRight: false };
}
