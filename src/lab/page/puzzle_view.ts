import { encodeMoves } from "../link.ts";
import { verdictOf } from "../model/verdict.ts";
import { disagreement } from "../model/actions.ts";
import { Board, codeOfFlight, codesIn, type Setting, shownFrom } from "../puzzles/board.ts";
import { MISSING_RULES, type MissingRule, PUZZLES } from "../puzzles/puzzles.ts";
import { scoreOf, squaresOf } from "../puzzles/result.ts";
import { BOARD_VISIBILITY, BoardView } from "./board_view.ts";
import { type Choice, goTo } from "./caption.ts";
import { button, type Child, h } from "./dom.ts";
import { onward, PUZZLE_COUNT, puzzleIndex } from "./places.ts";
import { finish } from "./progress.ts";
import { addressOf, copy } from "./clipboard.ts";
import { scene, type View } from "./view.ts";

/** A user-made puzzle from a shared link. */
export interface OwnPuzzle {
  /** The planted bug. */
  readonly bug: string;
  /** What has already happened. */
  readonly moves: readonly string[];
}

/** Break Paxos: one rule is missing, and the player delivers the messages. */
export class PuzzleView extends BoardView implements View {
  readonly element: HTMLElement;
  readonly title: string;
  readonly #number: number | null;
  /** How many hints are shown, and whether the player has seen the whole attack. */
  #hints = 0;
  #hasGivenUp = false;

  /** A number counts from 1. */
  constructor(puzzle: number | OwnPuzzle) {
    super(new Board(typeof puzzle === "number" ? PUZZLES[puzzle - 1]! : settingOf(puzzle)));
    this.#number = typeof puzzle === "number" ? puzzle : null;
    this.title = this.#number === null ? "Break Paxos" : `Break Paxos ${this.#number}`;
    const place = this.#number === null ? "A puzzle" : `Puzzle ${this.#number} of ${PUZZLE_COUNT}`;
    this.element = scene(place, "Break Paxos", this.caption.element, this.stage.element);
    this.element.classList.add("puzzle");
    void this.search();
  }

  get #missing(): MissingRule {
    return this.board.setting.missing!;
  }

  get #status(): string {
    const { distances, position, moves } = this.board;
    if (!distances.isComplete) return "Looking at all positions …";
    const count = moves.length === 0 ? "" : ` ${moves.length} move${moves.length === 1 ? "" : "s"} so far.`;
    if (distances.from(position) !== null) return `Still possible.${count}`;
    return moves.length === 0 ? "Not possible from here." : "Not possible from here: undo.";
  }

  protected update(): void {
    const { run } = this.board;
    if (disagreement(run.last) !== null) return this.#win();
    this.stage.show(run.last, BOARD_VISIBILITY);
    const isLost = this.board.distances.isComplete && this.board.distances.from(this.board.position) === null;
    const hint = this.#hint();
    this.caption.say(
      [
        h("p", {}, this.#missing.text),
        this.board.setting.before.includes("B×") && h("p", { class: "question" }, "B has already restarted."),
        h("p", { class: "question" }, "Make A and C learn different drinks: both solid. Tap a message to deliver it."),
        hint !== null && h("p", { class: "reply" }, hint),
        h("p", { class: isLost ? "status lost" : "status" }, this.#status),
      ],
      this.acts,
      ...this.#foot(),
    );
  }

  #foot(): Child[] {
    const { distances } = this.board;
    return [
      this.undoButton,
      this.#hints < 3 && distances.isComplete && button("Hint", () => this.#showHint(), { class: "quiet" }),
      this.#hints >= 3 && button("Watch the attack", () => void this.#giveUp(), { class: "quiet" }),
      puzzleIndex(this.#number),
    ];
  }

  #hint(): string | null {
    const { distances, position, run } = this.board;
    if (this.#hints === 0) return null;
    if (this.#hints === 1) return "A and C cannot reach each other. What does each need before it decides?";
    if (this.#hints === 2) return this.#missing.hint;
    const code = distances.bestMove(position);
    if (code === null) return "From here nothing helps. Undo first.";
    const act = this.acts.find((act) => act.code === code);
    if (act !== undefined) return `Next: ${act.label}.`;
    const flight = run.last.flights.find((flight) => codeOfFlight(flight) === code)!;
    const kind = flight.type === "nack" ? "refusal" : flight.type;
    return `Next: deliver the “${kind}” from ${flight.from} to ${flight.to}.`;
  }

  #showHint(): void {
    this.#hints++;
    this.update();
  }

  #win(): void {
    const { run, moves, setting: { before } } = this.board;
    // The score needs the complete search, which has normally finished by now.
    this.board.distances.search();
    const fewest = this.board.fewest ?? moves.length;
    if (this.#number !== null && !this.#hasGivenUp) finish("puzzle", this.#number);
    this.stage.show(run.last, BOARD_VISIBILITY, { isOver: true });
    const from = this.board.firstIndex;
    const score = scoreOf(moves.length, fewest);
    const here = this.#number === null
      ? `#puzzle=${encodeMoves(this.#missing.bug, codesIn(before))}`
      : `#puzzle-${this.#number}`;
    const squares = squaresOf(run, from);
    const result = `${this.title}: ${score}\n${squares} ≠`;
    const attack = `#moves=${encodeMoves(this.#missing.bug, [...codesIn(before), ...moves])}`;
    this.copied.textContent = "";
    const send = (text: string) => async () => void (this.copied.textContent = await copy(text));
    this.caption.say(
      [
        h("p", { class: "won" }, verdictOf(run.last)),
        h("p", { class: "question" }, this.#missing.harm),
        this.#hasGivenUp
          ? h("p", { class: "question" }, `That was the attack, in ${moves.length} moves. Now try it yourself.`)
          : h("p", { class: "result" }, `${this.title}: ${score}\n`, ...[...squares].map(drawSquare), " ≠"),
        this.copied,
      ],
      [
        this.#hasGivenUp ? { label: "Try it", act: () => this.#restart(), isMain: true } : this.#onward(),
        ...(this.#hasGivenUp ? [] : [{ label: "Copy the result", act: send(`${result}\n${addressOf(here)}`) }]),
        { label: "Send this run", act: send(addressOf(attack)) },
        { label: "Again, with the rule", act: () => void this.#replay() },
      ],
      button("Start again", () => this.#restart(), { class: "quiet" }),
      puzzleIndex(this.#number),
    );
  }

  #onward(): Choice {
    return this.#number === null ? goTo("More puzzles", "#puzzle-1") : onward("puzzle", this.#number);
  }

  /** Shows the same moves with all rules on. */
  async #replay(): Promise<void> {
    const run = this.board.withRule();
    this.caption.wait(() => this.player.skip());
    if (!await this.player.play(shownFrom(run, this.board.firstIndex), BOARD_VISIBILITY)) return;
    this.caption.say(
      [
        h("p", { class: "reply" }, "The same moves, with the rule:"),
        h("p", {}, this.#missing.rule),
        h("p", { class: "question" }, verdictOf(run.last)),
      ],
      [this.#onward()],
      button("Start again", () => this.#restart(), { class: "quiet" }),
      puzzleIndex(this.#number),
    );
  }

  async #giveUp(): Promise<void> {
    this.#hasGivenUp = true;
    this.board.restart();
    const { distances } = this.board;
    for (let code = distances.bestMove(this.board.position); code !== null;) {
      this.board.play(code);
      code = distances.bestMove(this.board.position);
    }
    this.caption.wait(() => this.player.skip());
    const { run, firstIndex } = this.board;
    if (await this.player.play(shownFrom(run, firstIndex), BOARD_VISIBILITY)) this.#win();
  }

  #restart(): void {
    this.#hasGivenUp = false;
    this.player.skip();
    this.board.restart();
    this.update();
  }
}

function settingOf({ bug, moves }: OwnPuzzle): Setting {
  const missing = Object.values(MISSING_RULES).find((rule) => rule.bug === bug);
  if (missing === undefined) throw new RangeError(`no puzzle uses the bug ${bug}`);
  return { missing, before: moves.join(" ") };
}

/** Draws a result square with CSS, because some systems have no emoji font. */
function drawSquare(character: string): HTMLElement {
  const colour = { "🟦": 0, "🟧": 1 }[character] ?? null;
  return h("i", {
    class: character === "⬛" ? "square restart" : "square",
    "data-colour": colour,
    "aria-hidden": "true",
  });
}
