import { Run } from "../model/run.ts";
import type { Visibility } from "../model/visibility.ts";
import { CHAIN_START, DEFAULT_START } from "../model/start.ts";
import type { Exercise, Lesson, Option, Scene, Step } from "./lesson.ts";

/** A checkpoint at the start of a step, for the Back button. */
type Entry = Pick<LessonProgress, "run" | "playedFrom" | "chartedFrom" | "visibility" | "earlier">;

/** For each step so far, the labels of the options that the student has used. */
export type Bookmark = readonly (readonly string[])[];

export class LessonProgress {
  run!: Run;
  /** The step, from 0. */
  step: number = -1;
  /** The moment at which the last playback began. */
  playedFrom = 0;
  /** The moment from which the diagram counts messages. */
  chartedFrom = 0;
  visibility: Visibility;
  /** What the stage shows: the step, or the option that was used last. */
  scene!: Scene;
  /** The steps before this one, each with the student's options and answer. */
  earlier: readonly { readonly step: Step; readonly done: readonly Option[]; readonly answer: Option | null }[] = [];
  /** The options used in this step. */
  #done: Option[] = [];
  #entries: Entry[] = [];

  constructor(readonly lesson: Lesson) {
    this.visibility = lesson.visibility ?? {};
    this.#enter(0);
  }

  get bookmark(): Bookmark {
    return [...this.earlier.map(({ done }) => done), this.#done].map((done) => done.map(({ label }) => label));
  }

  /**
   * Repeats the student's way to a bookmark, without anything left to animate. An exercise that was passed gets its
   * standard solution. A bookmark of another version is followed as far as it fits.
   */
  resume(bookmark: Bookmark): void {
    for (const [step, labels] of bookmark.entries()) {
      const { exercise } = this.current;
      for (const label of exercise === undefined ? labels : []) {
        const option = this.options.find((option) => option.label === label);
        if (option !== undefined) this.take(option);
      }
      if (step === bookmark.length - 1 || this.isLast) break;
      if (exercise !== undefined) exercise.solve(this.run);
      else if (!this.isReady && this.answer === null) break;
      this.next();
    }
    this.playedFrom = this.run.last.index;
  }

  get current(): Step {
    return this.lesson.steps[this.step]!;
  }

  get options(): readonly Option[] {
    if (this.outcome !== null) return [];
    return this.current.options?.(this.#done.map(({ label }) => label), this.run) ?? [];
  }

  get outcome(): ReturnType<Exercise["outcome"]> {
    return this.current.exercise?.outcome(this.run) ?? null;
  }

  /** Returns whether the step is finished. */
  get isReady(): boolean {
    return this.current.exercise === undefined && this.options.length === 0;
  }

  /** The last option, if it has a reply. The student may then continue without trying the others. */
  get answer(): Option | null {
    const last = this.#done.at(-1);
    return last?.reply === undefined ? null : last;
  }

  /** Returns whether there is nothing more to see in this step, so that the next one can follow at once. */
  get isOver(): boolean {
    if (this.outcome === "won") return true;
    return this.isReady && !this.isLast && this.#done.length > 0 && this.answer === null;
  }

  get isLast(): boolean {
    return this.step === this.lesson.steps.length - 1;
  }

  /** Returns whether the student has done all that the lesson asks. */
  get isAtEnd(): boolean {
    return this.isLast && (this.isReady || this.answer !== null);
  }

  take(option: Option): void {
    this.#done.push(option);
    this.#enact(option);
  }

  next(): void {
    this.earlier = [...this.earlier, { step: this.current, done: this.#done, answer: this.answer }];
    this.#enter(this.step + 1);
  }

  /** Restarts a step. */
  return(step: number): void {
    Object.assign(this, this.#entries[step], { step });
    if (this.playedFrom < this.run.last.index) this.run = this.run.upTo(this.playedFrom);
    this.scene = this.current;
    this.#done = [];
  }

  #enter(step: number): void {
    this.step = step;
    this.#done = [];
    this.#enact(this.current);
    const { run, chartedFrom, visibility, earlier } = this;
    this.#entries[step] = { run, playedFrom: run.last.index, chartedFrom, visibility, earlier };
  }

  #enact(scene: Scene): void {
    this.scene = scene;
    this.visibility = { ...this.visibility, ...scene.visibility };
    if (scene.start !== undefined) this.run = begin(scene);
    this.playedFrom = this.run.last.index;
    if (scene.start !== undefined || scene.clears) this.chartedFrom = this.playedFrom;
    scene.play?.(this.run);
  }
}

/** Returns the run of a scene that starts one, before anything is played. */
export function begin({ start, before }: Scene): Run {
  const run = new Run({ ...start?.upTo === undefined ? DEFAULT_START : CHAIN_START, ...start });
  before?.(run);
  return run;
}
