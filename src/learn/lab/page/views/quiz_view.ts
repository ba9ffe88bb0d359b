import { verdictOf } from "../../model/verdict.ts";
import { Board, BOARD_VISIBILITY, momentsFrom } from "../../puzzles/board.ts";
import { momentOf, playAfterAnswer, type Question, QUESTIONS, RIGHT_ANSWERS } from "../../puzzles/questions.ts";
import { feedback, goTo } from "../drawing/caption.ts";
import { h } from "../../../../server/ui/dom.ts";
import { pathList } from "../places.ts";
import { StageView } from "./view.ts";

/** The final quiz, in which the player decides what each node does. */
export class QuizView extends StageView {
  /** The remaining questions. One that is answered wrongly goes back to the end. */
  #questions: Question[] = shuffle(QUESTIONS);
  #rights = 0;

  constructor() {
    super("", "Hold the line", "Question");
    this.addTimeline();
    this.#ask();
  }

  #ask(): void {
    const question = this.#questions[0]!;
    const { text, right, wrong } = question;
    this.stage.show(momentOf(question).last, BOARD_VISIBILITY);
    const answers = shuffle([right, wrong]);
    const task = h("p", { class: "reply" }, "Somebody attacks these nodes. Decide what each node does.");
    const choices = answers.map((label) => ({ label, act: () => void this.#answer(question, label === right) }));
    this.caption.say([task, h("p", {}, text)], choices, this.#scoreElement());
    this.caption.reveal();
  }

  #scoreElement(): HTMLElement {
    return h("span", { class: "count" }, `${this.#rights} of ${RIGHT_ANSWERS} right answers`);
  }

  async #answer(question: Question, isRight: boolean): Promise<void> {
    this.#questions.shift();
    if (isRight) this.#rights++;
    else this.#questions.push(question);
    const { run, from } = playAfterAnswer(question, isRight);
    const verdict = feedback(isRight ? question.right : question.wrong, isRight, question.reason);
    this.caption.say([verdict, h("p", { class: "question" }, "Watch what happens.")], []);
    this.caption.wait(() => this.player.skip(), true);
    if (!await this.player.play(momentsFrom(run, from), BOARD_VISIBILITY)) return;
    this.stage.show(run.last, BOARD_VISIBILITY, { isOver: true });
    if (this.#rights === RIGHT_ANSWERS) return this.#win();
    const outcome = h("p", { class: "question" }, isRight ? "The attack fails." : verdictOf(run.last));
    const next = { label: "Next attack", act: () => this.#ask(), isMain: true };
    this.caption.say([verdict, outcome], [next], this.#scoreElement());
    this.caption.reveal();
  }

  #win(): void {
    const { distances } = new Board({ missing: null, before: "" });
    distances.search();
    const proof = `With all rules on, this board has ${distances.size.toLocaleString("en")} positions. ` +
      "No nodes disagree in any. (B may restart once, and nodes may ask again twice.)";
    const text = [
      h("p", { class: "won" }, "You held the line. Nobody got past your nodes."),
      h("p", { class: "question" }, proof),
      h("p", { class: "status" }, "Where to go from here:"),
      pathList(),
    ];
    this.caption.say(text, [{ ...goTo("Free play", "#play"), isMain: false }]);
  }
}

function shuffle<T>(items: readonly T[]): T[] {
  const left = [...items];
  return items.map(() => left.splice(Math.floor(Math.random() * left.length), 1)[0]!);
}
