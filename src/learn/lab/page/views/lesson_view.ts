import { LESSONS } from "../../lessons/index.ts";
import type { Lesson, Option } from "../../lessons/lesson.ts";
import { begin, LessonProgress } from "../../lessons/lesson_progress.ts";
import type { Flight, Moment } from "../../model/moment.ts";
import { PARTS } from "../../model/start.ts";
import { verdictOf } from "../../model/verdict.ts";
import { type Choice, feedback } from "../drawing/caption.ts";
import { codePanel } from "./code_panel.ts";
import { button, fill, h } from "../../../../server/ui/dom.ts";
import { onward, PUZZLE_COUNT, puzzleIndex, toPuzzles } from "../places.ts";
import { bookmarkOf, finish, setBookmark } from "../progress.ts";
import { StageView } from "./view.ts";
import { Stage } from "../drawing/stage.ts";
import type { Timeline } from "../drawing/timeline.ts";

const PAPER = "https://lamport.azurewebsites.net/pubs/paxos-simple.pdf";

/** One lesson, step by step, or a puzzle that is written as one. */
export class LessonView extends StageView {
  #progress: LessonProgress;
  #cases = h("div", { class: "cases" });
  #parts = h("ol", { class: "parts", "aria-label": "The parts of the nodes" });
  #timeline: Timeline;
  #transcript = h("ol", { tabindex: 0, "aria-label": "Earlier steps" });
  #earlier = h("details", { class: "earlier", hidden: true }, h("summary", {}, "Earlier steps"), this.#transcript);
  #hasHint = false;
  #hasGivenUp = false;

  /** `number` counts from 1. */
  constructor(lesson: Lesson, readonly kind: "lesson" | "puzzle", readonly number: number) {
    const isLesson = kind === "lesson";
    const place = isLesson ? `Lesson ${number} of ${LESSONS.length}` : `Puzzle ${number} of ${PUZZLE_COUNT}`;
    const isManual = lesson.steps.some(({ exercise, start }) => exercise && start?.byHand);
    super(place, lesson.title, "Lesson", isManual ? { flight: (flight) => void this.#deliver(flight) } : {});
    this.#progress = new LessonProgress(lesson);
    const bookmark = isLesson ? bookmarkOf(number) : null;
    if (bookmark !== null) this.#progress.resume(bookmark);
    this.stage.marksDisagreement = !isLesson;
    this.title = `${place}: ${lesson.title}`;
    this.caption.addAside(this.#earlier);
    this.side.append(this.#cases);
    this.stage.element.before(this.#parts);
    this.#timeline = this.addTimeline();
    if (lesson.hasDiagram) this.player.pace = 1.4;
    if (isLesson) this.element.append(codePanel(lesson.id, this.stage, () => this.#progress.run.start));
    void this.#play();
  }

  protected override back(): void {
    if (this.#progress.step > 0) this.#return(this.#progress.step - 1);
  }

  /** Plays the events since the last action. The caption appears first if it announces them. */
  async #play(): Promise<void> {
    const { run, playedFrom, visibility, current, scene, answer } = this.#progress;
    const moments = run.moments.slice(playedFrom);
    this.#saveProgress();
    this.#showSetting();
    this.stage.show(moments[0]!, visibility, { covers: scene.covers ?? [] });
    if (moments.length > 1) {
      const isAnnounced = answer !== null || (scene === current && (current.announces || this.#progress.step === 0));
      if (isAnnounced) this.#say([]);
      this.caption.wait(() => this.player.skip(), isAnnounced);
    }
    if (await this.player.play(moments, visibility)) this.#updateCaption();
  }

  #saveProgress(): void {
    const isLesson = this.kind === "lesson";
    if (isLesson) setBookmark(this.number, this.#progress);
    if (this.#progress.isAtEnd && (isLesson || !this.#hasGivenUp)) finish(this.kind, this.number);
  }

  /** Shows which parts the nodes have, and the runs to compare. */
  #showSetting(): void {
    const { current: { cases = [] }, visibility, run: { start: { upTo } } } = this.#progress;
    const parts = upTo === undefined ? [] : Object.keys(PARTS);
    fill(this.#parts, ...parts.map((name, at) => h("li", {}, h(at <= parts.indexOf(upTo!) ? "b" : "s", {}, name))));
    if (this.#progress.lesson.hasDiagram) this.#timeline.countsFrom = this.#progress.chartedFrom;
    this.stage.element.hidden = this.#timeline.element.hidden = cases.length > 0;
    this.#cases.hidden = cases.length === 0;
    const sections = cases.map((one) => {
      const stage = new Stage({}, "row");
      stage.show(begin(one).last, visibility, { covers: one.covers ?? [], isOver: true });
      return h("section", {}, h("h2", {}, one.label), stage.element);
    });
    fill(this.#cases, ...sections);
  }

  #updateCaption(): void {
    const progress = this.#progress;
    if (progress.isOver) return this.#next();
    const { run, visibility, scene: { ring = [], covers = [] }, options, outcome, isLast } = progress;
    this.stage.show(run.last, visibility, { ring, covers });
    const choices: Choice[] = options.map((option) => ({ label: option.label, act: () => this.#take(option) }));
    if (outcome === "lost") choices.push({ label: "Again", act: () => this.#return(progress.step), isMain: true });
    // After seeing the effect of one option, the student may try the others.
    if (progress.isReady || progress.answer !== null) {
      const next = { label: "Continue", act: () => this.#next(), isMain: true };
      choices.push(...isLast ? [...toPuzzles(progress.lesson), onward(this.kind, this.number)] : [next]);
    }
    this.#say(choices);
    this.caption.reveal();
  }

  #say(choices: readonly Choice[]): void {
    const { answer, earlier, current: { caption, notes = [], exercise }, step, lesson, outcome, run } = this.#progress;
    this.#earlier.hidden = earlier.length === 0;
    const transcript = earlier.map(({ step: { caption, notes = [] }, answer }) =>
      h("li", {}, ...[caption, ...notes].map((text) => paragraph(text, null)), answer && replyTo(answer))
    );
    fill(this.#transcript, ...transcript);
    const quiet = (label: string, act: () => void) => button(label, act, { class: "quiet" });
    const help = exercise === undefined ? [] : [
      !this.#hasHint && quiet("Hint", () => this.#hint()),
      quiet("Show me", () => this.#solve()),
      quiet("Start again", () => this.#return(step)),
    ];
    this.caption.say(
      [
        outcome === "lost" && paragraph(`Not this time. ${verdictOf(run.last)}`, "status lost"),
        // Emphasize the feedback, since the student has already read the question.
        paragraph(caption, answer ? "reply" : null),
        ...answer ? [replyTo(answer)] : notes.map((note) => paragraph(note, "question")),
        exercise !== undefined && (this.#hasHint || outcome === "lost") && paragraph(exercise.hint, "reply"),
      ],
      choices,
      step > 0 && quiet("Back", () => this.back()),
      ...help,
      this.kind === "puzzle"
        ? puzzleIndex(this.number)
        : h("span", { class: "count" }, `Step ${step + 1} of ${lesson.steps.length}`),
    );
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
    // A new attempt at the exercise counts, also after "Show me".
    if (this.#progress.current.exercise !== undefined) this.#hasGivenUp = false;
    void this.#play();
  }

  #hint(): void {
    this.#hasHint = true;
    this.#updateCaption();
  }

  #solve(): void {
    this.#hasGivenUp = true;
    this.#progress.return(this.#progress.step);
    this.#take({ label: "Show me", play: this.#progress.current.exercise!.solve });
  }

  async #deliver(letter: Flight): Promise<void> {
    const { run, current: { exercise }, outcome, visibility } = this.#progress;
    if (exercise === undefined || outcome !== null) return;
    const moments = [run.last, run.act({ kind: "deliver", letter, again: false })];
    if (moments[1] && await this.player.play(moments as Moment[], visibility)) this.#updateCaption();
  }
}

function replyTo({ label, reply = "", isRight }: Option): HTMLElement {
  return isRight === undefined ? paragraph(reply, null) : feedback(label, isRight, reply);
}

/** Renders the markup of a caption or a note, and links the paper. */
function paragraph(text: string, style: string | null): HTMLElement {
  const parts = text.split(/(\*.+?\*|`.+?`|Paxos Made Simple)/).map((part, at) => {
    if (at % 2 === 0) return part;
    if (/^\w/.test(part)) return h("a", { href: PAPER, target: "_blank" }, part);
    return h(part.startsWith("*") ? "dfn" : "code", {}, part.slice(1, -1));
  });
  return h("p", { class: style }, ...parts);
}
