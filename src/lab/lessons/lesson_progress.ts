import { Run } from "../model/run.ts";
import { FIRST_SIGHT, type Sight } from "../model/sight.ts";
import { USUAL_START } from "../model/start.ts";
import type { Lesson, Option, Scene, Step } from "./lesson.ts";

/** The start of a step. */
interface Entry {
  readonly run: Run;
  readonly index: number;
  readonly sight: Sight;
  readonly reply: string | null;
}

/** The progress of a learner in a lesson. */
export class LessonProgress {
  /** The current run. */
  run!: Run;
  /** The step, from 0. */
  step: number = -1;
  /** The moment at which the last playback began. */
  playedFrom = 0;
  /** What is visible. */
  sight: Sight;
  /** What the stage shows: the step, or the option that was used last. */
  scene!: Scene;
  /** The answer to the last choice. */
  reply: string | null = null;
  /** The options used in this step. */
  #done: Option[] = [];
  #entries: Entry[] = [];

  /** Starts with the first step. */
  constructor(readonly lesson: Lesson) {
    this.sight = { ...FIRST_SIGHT, ...lesson.sight };
    this.#enter(0);
  }

  get current(): Step {
    return this.lesson.steps[this.step]!;
  }

  /** Returns the available options. */
  get options(): readonly Option[] {
    return this.current.options?.(this.#done.map(({ label }) => label), this.run) ?? [];
  }

  /** Returns whether the step is finished. */
  get isReady(): boolean {
    return this.current.carry === undefined && this.options.length === 0;
  }

  /** Returns whether the learner may leave the other options alone. */
  get canGoOn(): boolean {
    return this.#done.at(-1)?.stays ?? false;
  }

  /** Returns whether there is nothing more to see in this step, so that the next one can follow at once. */
  get isOver(): boolean {
    return this.isReady && !this.isLast && this.#done.length > 0 && !this.#done.at(-1)!.stays;
  }

  /** Whether it is the last step. */
  get isLast(): boolean {
    return this.step === this.lesson.steps.length - 1;
  }

  /** Uses an option. */
  take(option: Option): void {
    this.reply = option.reply ?? null;
    this.#done.push(option);
    this.#enact(option);
  }

  /** Goes on to the next step. The answer to the last choice comes first there, unless it was already read. */
  next(): void {
    if (!this.isOver) this.reply = null;
    this.#enter(this.step + 1);
  }

  /** Restarts a step. */
  return(step: number): void {
    const { run, index, sight, reply } = this.#entries[step]!;
    this.run = index === run.last.index ? run : run.upTo(index);
    this.step = step;
    this.sight = sight;
    this.reply = reply;
    this.scene = this.current;
    this.#done = [];
    this.playedFrom = index;
  }

  #enter(step: number): void {
    this.step = step;
    this.#done = [];
    this.#enact(this.current);
    this.#entries[step] = { run: this.run, index: this.run.last.index, sight: this.sight, reply: this.reply };
  }

  #enact(scene: Scene): void {
    this.scene = scene;
    this.sight = { ...this.sight, ...scene.sight };
    if (scene.start !== undefined) this.run = begin(scene);
    this.playedFrom = this.run.last.index;
    scene.play?.(this.run);
  }
}

/** Returns the run of a scene that starts one, before anything is played. */
export function begin({ start, before }: Scene): Run {
  const run = new Run({ ...USUAL_START, ...start });
  before?.(run);
  return run;
}
