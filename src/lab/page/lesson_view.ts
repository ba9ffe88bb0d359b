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
  #pupil: LessonProgress;
  #stage: Stage;
  #cases = h("div", { class: "cases" });
  #player: Player;
  #caption = new Caption("Lesson");
  #ignoreKeys: () => void;

  /** `number` counts from 1. */
  constructor(readonly number: number) {
    const lesson = LESSONS[number - 1]!;
    remember("lesson", String(number));
    this.#pupil = new LessonProgress(lesson);
    const carries = lesson.steps.some(({ carry }) => carry !== undefined);
    this.#stage = new Stage(carries ? { flight: (flight) => void this.#carry(flight) } : {});
    this.#stage.judges = false;
    this.#player = new Player(this.#stage);
    this.title = `Lesson ${number}: ${lesson.title}`;
    const place = `Lesson ${number} of ${LESSONS.length}`;
    this.element = scene(place, lesson.title, this.#caption.element, this.#stage.element, this.#cases);
    this.#ignoreKeys = listen({
      onward: () => this.#caption.pressMain(),
      back: () => this.#pupil.step > 0 && this.#return(this.#pupil.step - 1),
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
    const { run, playedFrom, sight, current, scene: { covers = [] }, reply } = this.#pupil;
    const moments = run.moments.slice(playedFrom);
    this.#showCases();
    this.#stage.show(moments[0]!, sight, { covers });
    if (moments.length > 1) {
      const isAnnounced = current.announces || (this.#pupil.step === 0 && playedFrom === 0);
      if (isAnnounced) this.#say([]);
      // The reply may ask the learner to watch.
      else if (reply !== null) this.#caption.say([h("p", {}, reply)], []);
      this.#caption.wait(() => this.#player.skip(), isAnnounced || reply !== null);
    }
    if (await this.#player.play(moments, sight)) this.#speak();
  }

  #showCases(): void {
    const { current: { cases = [] }, sight } = this.#pupil;
    this.#stage.element.hidden = cases.length > 0;
    this.#cases.hidden = cases.length === 0;
    fill(
      this.#cases,
      ...cases.map((one) => {
        const stage = new Stage({}, "row");
        stage.show(begin(one).last, sight, { covers: one.covers ?? [], isOver: true });
        return h("section", {}, h("h2", {}, one.label), stage.element);
      }),
    );
  }

  #speak(): void {
    const pupil = this.#pupil;
    if (pupil.isOver) return this.#next();
    const { run, sight, scene: { ring = [], covers = [] }, options } = pupil;
    this.#stage.show(run.last, sight, { ring, covers });
    const choices: Choice[] = options.map((option) => ({ label: option.label, act: () => this.#take(option) }));
    // After a look at the effect of one choice, the others may be tried, too.
    if (pupil.isReady || pupil.canGoOn) choices.push(this.#onward());
    this.#say(choices);
  }

  #say(choices: readonly Choice[]): void {
    const { reply, current: { caption, question, carry }, step, lesson: { steps }, canGoOn } = this.#pupil;
    const below = question ?? (carry && "Tap a message to deliver it.");
    // The effect of a choice is news, and the question is known.
    const isAnswered = reply !== null && canGoOn;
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
    if (!this.#pupil.isLast) return { label: "Continue", act: () => this.#next(), isMain: true };
    finish("lesson", this.number);
    const go = (label: string, hash: string) => ({ label, act: () => void (location.hash = hash), isMain: true });
    if (this.number === LESSONS.length) return go("Now break the rules", "#challenge-1");
    return go(`Next: lesson ${this.number + 1}`, `#lesson-${this.number + 1}`);
  }

  #take(option: Option): void {
    this.#pupil.take(option);
    void this.#play();
  }

  #next(): void {
    this.#pupil.next();
    void this.#play();
  }

  #return(step: number): void {
    this.#pupil.return(step);
    void this.#play();
  }

  /** The learner delivers a message. */
  async #carry(flight: Flight): Promise<void> {
    const pupil = this.#pupil;
    const { run, current: { carry } } = pupil;
    if (carry === undefined || carry(run.last, run) !== null) return;
    const before: Moment = run.last;
    const moment = run.act({ kind: "deliver", letter: flight, again: false });
    if (moment === null || !await this.#player.play([before, moment], pupil.sight)) return;
    const outcome = carry(run.last, run);
    if (outcome === "done") return this.#next();
    if (outcome === null) return;
    const { drink } = run.last.decided[0]!;
    const again = { label: "Again", act: () => this.#return(pupil.step), isMain: true };
    const hint = "Tip: let the other machine ask B before each “accept” arrives.";
    this.#caption.say([h("p", {}, `This time ${drink} won. Can you stop both?`), h("p", { class: "question" }, hint)], [
      again,
    ]);
  }
}
