/// <reference lib="dom" />
import { LESSONS } from "../lessons/index.ts";
import type { Option } from "../lessons/lesson.ts";
import { begin, LessonProgress } from "../lessons/lesson_progress.ts";
import type { Flight, Moment } from "../model/moment.ts";
import { Caption, type Choice } from "./caption.ts";
import { button, fill, h } from "./dom.ts";
import { listen } from "./keys.ts";
import { Player } from "./player.ts";
import { finish, recall, remember } from "./progress.ts";
import { scene, type View } from "./view.ts";
import { Stage } from "./stage.ts";

/** Returns the lesson to continue with, from 1; `null` for a new visitor. */
export function nextLesson(): number | null {
  const number = Number(recall("lesson"));
  return number >= 1 && number <= LESSONS.length ? number : null;
}

/** One lesson, step by step. */
export class LessonView implements View {
  readonly element: HTMLElement;
  readonly title: string;
  #progress: LessonProgress;
  #stage: Stage;
  #cases = h("div", { class: "cases" });
  #player: Player;
  #caption = new Caption("Lesson");
  #ignoreKeys: () => void;

  /** `number` counts from 1. */
  constructor(readonly number: number) {
    const lesson = LESSONS[number - 1]!;
    remember("lesson", String(number));
    this.#progress = new LessonProgress(lesson);
    const isManual = lesson.steps.some(({ manual }) => manual !== undefined);
    this.#stage = new Stage(isManual ? { flight: (flight) => void this.#deliver(flight) } : {});
    this.#stage.marksDisagreement = false;
    this.#player = new Player(this.#stage);
    this.title = `Lesson ${number}: ${lesson.title}`;
    const place = `Lesson ${number} of ${LESSONS.length}`;
    this.element = scene(place, lesson.title, this.#caption.element, this.#stage.element, this.#cases);
    this.#ignoreKeys = listen({
      onward: () => this.#caption.pressMain(),
      back: () => this.#progress.step > 0 && this.#return(this.#progress.step - 1),
      choose: (number) => this.#caption.press(number),
    });
    void this.#play();
  }

  leave(): void {
    this.#ignoreKeys();
    this.#player.skip();
  }

  /** Plays the events since the last action. The caption appears first if it announces them. */
  async #play(): Promise<void> {
    const { run, playedFrom, visibility, current, scene: { covers = [] }, reply } = this.#progress;
    const moments = run.moments.slice(playedFrom);
    this.#showCases();
    this.#stage.show(moments[0]!, visibility, { covers });
    if (moments.length > 1) {
      const isAnnounced = current.announces || (this.#progress.step === 0 && playedFrom === 0);
      if (isAnnounced) this.#say([]);
      // The reply may ask the student to watch.
      else if (reply !== null) this.#caption.say([h("p", {}, reply)], []);
      this.#caption.wait(() => this.#player.skip(), isAnnounced || reply !== null);
    }
    if (await this.#player.play(moments, visibility)) this.#updateCaption();
  }

  #showCases(): void {
    const { current: { cases = [] }, visibility } = this.#progress;
    this.#stage.element.hidden = cases.length > 0;
    this.#cases.hidden = cases.length === 0;
    fill(
      this.#cases,
      ...cases.map((one) => {
        const stage = new Stage({}, "row");
        stage.show(begin(one).last, visibility, { covers: one.covers ?? [], isOver: true });
        return h("section", {}, h("h2", {}, one.label), stage.element);
      }),
    );
  }

  #updateCaption(): void {
    const progress = this.#progress;
    if (progress.isOver) return this.#next();
    const { run, visibility, scene: { ring = [], covers = [] }, options } = progress;
    this.#stage.show(run.last, visibility, { ring, covers });
    const choices: Choice[] = options.map((option) => ({ label: option.label, act: () => this.#take(option) }));
    // After seeing the effect of one option, the student may try the others.
    if (progress.isReady || progress.canContinue) choices.push(this.#onward());
    this.#say(choices);
  }

  #say(choices: readonly Choice[]): void {
    const { reply, current: { caption, question, manual }, step, lesson: { steps }, canContinue } = this.#progress;
    const below = question ?? (manual && "Tap a message to deliver it.");
    // Emphasize the feedback, since the student has already read the question.
    const isAnswered = reply !== null && canContinue;
    const back = button("Back", () => this.#return(step - 1), { class: "quiet" });
    this.#caption.say(
      [
        reply !== null && !isAnswered && h("p", { class: "reply" }, reply),
        h("p", { class: isAnswered ? "reply" : null }, caption),
        isAnswered && h("p", {}, reply),
        below !== undefined && !isAnswered && h("p", { class: "question" }, below),
      ],
      choices,
      step > 0 && back,
      h("span", { class: "count" }, `Step ${step + 1} of ${steps.length}`),
    );
  }

  #onward(): Choice {
    if (!this.#progress.isLast) return { label: "Continue", act: () => this.#next(), isMain: true };
    finish("lesson", this.number);
    const go = (label: string, hash: string) => ({ label, act: () => void (location.hash = hash), isMain: true });
    if (this.number === LESSONS.length) return go("Now break the rules", "#challenge-1");
    return go(`Next: lesson ${this.number + 1}`, `#lesson-${this.number + 1}`);
  }

  #take(option: Option): void {
    this.#progress.take(option);
    void this.#play();
  }

  #next(): void {
    this.#progress.next();
    void this.#play();
  }

  #return(step: number): void {
    this.#progress.return(step);
    void this.#play();
  }

  /** The student delivers a message. */
  async #deliver(flight: Flight): Promise<void> {
    const progress = this.#progress;
    const { run, current: { manual } } = progress;
    if (manual === undefined || manual(run.last, run) !== null) return;
    const before: Moment = run.last;
    const moment = run.act({ kind: "deliver", letter: flight, again: false });
    if (moment === null || !await this.#player.play([before, moment], progress.visibility)) return;
    const outcome = manual(run.last, run);
    if (outcome === "done") return this.#next();
    if (outcome === null) return;
    const { drink } = run.last.decided[0]!;
    const again = { label: "Again", act: () => this.#return(progress.step), isMain: true };
    const hint = "Tip: let the other machine ask B before each “accept” arrives.";
    this.#caption.say([h("p", {}, `This time ${drink} won. Can you stop both?`), h("p", { class: "question" }, hint)], [
      again,
    ]);
  }
}
