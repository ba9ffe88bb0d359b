/// <reference lib="dom" />
import { encodeMoves } from "../link.ts";
import type { Flight } from "../model/moment.ts";
import { MINIMAL_VISIBILITY, type Visibility } from "../model/visibility.ts";
import { verdictOf } from "../model/verdict.ts";
import { disagreement } from "../model/actions.ts";
import { Board, codeOfFlight, codesIn, shownFrom } from "../puzzles/board.ts";
import { MISSING_RULES, type MissingRule, PUZZLES } from "../puzzles/puzzles.ts";
import { scoreOf, squaresOf } from "../puzzles/result.ts";
import { actsOn, searchAll } from "./board_actions.ts";
import { Caption, type Choice } from "./caption.ts";
import { button, type Child, h } from "./dom.ts";
import { Player } from "./player.ts";
import { finish, finished } from "./progress.ts";
import { addressOf, copy } from "./clipboard.ts";
import { Stage } from "./stage.ts";
import { scene, type View } from "./view.ts";

/** What is visible on the board of a puzzle. */
export const BOARD_VISIBILITY: Visibility = { ...MINIMAL_VISIBILITY, numbers: true, promises: true, late: true };
/** A user-made puzzle from a shared link. */
export interface OwnPuzzle {
  /** The planted bug. */
  readonly bug: string;
  /** What has already happened. */
  readonly moves: readonly string[];
}

/** Break Paxos: one rule is missing, and the player delivers the messages. */
export class PuzzleView implements View {
  readonly element: HTMLElement;
  readonly title: string;
  readonly #number: number | null;
  readonly #missing: MissingRule;
  readonly #board: Board;
  #stage = new Stage({ flight: (flight) => this.#deliver(flight) }, "line");
  #player = new Player(this.#stage);
  #caption = new Caption("Puzzle");
  #copied = h("p", { class: "reply" });
  /** How many hints are shown, and whether the player has seen the whole attack. */
  #hints = 0;
  #hasGivenUp = false;
  #isOver = false;

  /** A number counts from 1. */
  constructor(puzzle: number | OwnPuzzle) {
    this.#number = typeof puzzle === "number" ? puzzle : null;
    if (typeof puzzle === "number") {
      const { missing, before } = PUZZLES[puzzle - 1]!;
      this.#missing = missing;
      this.#board = new Board({ missing, before });
    } else {
      const missing = Object.values(MISSING_RULES).find(({ bug }) => bug === puzzle.bug);
      if (missing === undefined) throw new RangeError(`no puzzle uses the bug ${puzzle.bug}`);
      this.#missing = missing;
      this.#board = new Board({ missing, before: puzzle.moves.join(" ") });
    }
    this.title = this.#number === null ? "Break Paxos" : `Break Paxos ${this.#number}`;
    const place = this.#number === null ? "A puzzle" : `Puzzle ${this.#number} of ${PUZZLES.length}`;
    this.element = scene(place, "Break Paxos", this.#caption.element, this.#stage.element);
    this.element.classList.add("puzzle");
    this.#updateCaption();
    void this.#search();
  }

  leave(): void {
    this.#isOver = true;
    this.#player.skip();
  }

  /** Computes which positions can still be won. */
  async #search(): Promise<void> {
    const isFound = await searchAll(this.#board.distances, () => !this.#isOver);
    if (isFound && this.#board.moves.length === 0) this.#updateCaption();
  }

  get #status(): string {
    const { distances, position, moves } = this.#board;
    if (!distances.isComplete) return "Looking at all positions …";
    const count = moves.length === 0 ? "" : ` ${moves.length} move${moves.length === 1 ? "" : "s"} so far.`;
    if (distances.from(position) !== null) return `Still possible.${count}`;
    return moves.length === 0 ? "Not possible from here." : "Not possible from here: undo.";
  }

  #updateCaption(): void {
    const { run } = this.#board;
    this.#stage.show(run.last, BOARD_VISIBILITY);
    const isLost = this.#board.distances.isComplete && this.#board.distances.from(this.#board.position) === null;
    const hint = this.#hint();
    this.#caption.say(
      [
        h("p", {}, this.#missing.text),
        h("p", { class: "question" }, "Make A and C show different drinks. Tap a message to deliver it."),
        hint !== null && h("p", { class: "reply" }, hint),
        h("p", { class: isLost ? "status lost" : "status" }, this.#status),
      ],
      this.#acts(),
      ...this.#foot(),
    );
  }

  #acts(): Choice[] {
    return actsOn(this.#board).map(({ code, label }) => ({ label, act: () => void this.#play(code) }));
  }

  #foot(): Child[] {
    const { moves, distances } = this.#board;
    return [
      moves.length > 0 && button("Undo", () => this.#undo(), { class: "quiet" }),
      this.#hints < 3 && distances.isComplete && button("Hint", () => this.#showHint(), { class: "quiet" }),
      this.#hints >= 3 && button("Watch the attack", () => void this.#giveUp(), { class: "quiet" }),
      ...this.#neighbours(),
    ];
  }

  #neighbours(): Child[] {
    if (this.#number === null) return [];
    const done = finished("puzzle");
    const links = PUZZLES.map((_, index) => {
      const number = index + 1;
      const isCurrent = number === this.#number;
      const label = `Puzzle ${number}${done.has(number) ? ", solved" : ""}`;
      const props = { href: `#puzzle-${number}`, "aria-label": label, "aria-current": isCurrent ? "page" : null };
      return h("a", { ...props, "data-done": done.has(number) }, String(number));
    });
    const own = h("a", { href: "#make" }, "Make your own");
    return [h("nav", { class: "numbers", "aria-label": "Puzzles" }, ...links, own)];
  }

  #hint(): string | null {
    const { distances, position, run } = this.#board;
    if (this.#hints === 0) return null;
    if (this.#hints === 1) return "Every majority of two contains B. So B must help both.";
    if (this.#hints === 2) return this.#missing.hint;
    const code = distances.bestMove(position);
    if (code === null) return "From here nothing helps. Undo first.";
    const act = actsOn(this.#board).find((act) => act.code === code);
    if (act !== undefined) return `Next: ${act.label}.`;
    const flight = run.last.flights.find((flight) => codeOfFlight(flight) === code)!;
    const kind = flight.type === "nack" ? "refusal" : flight.type;
    return `Next: deliver the “${kind}” from ${flight.from} to ${flight.to}.`;
  }

  #showHint(): void {
    this.#hints++;
    this.#updateCaption();
  }

  #undo(): void {
    this.#player.skip();
    this.#board.undo();
    this.#updateCaption();
  }

  #deliver(flight: Flight): void {
    const code = codeOfFlight(flight);
    if (code !== null && this.#board.possible.includes(code)) void this.#play(code);
  }

  async #play(code: string): Promise<void> {
    if (disagreement(this.#board.run.last) !== null) return;
    const moments = this.#board.play(code);
    if (!await this.#player.play(moments, BOARD_VISIBILITY)) return;
    if (disagreement(this.#board.run.last) === null) this.#updateCaption();
    else this.#win();
  }

  #win(): void {
    const { run, moves, setting: { before } } = this.#board;
    // The score needs the complete search, which has normally finished by now.
    this.#board.distances.search();
    const fewest = this.#board.fewest ?? moves.length;
    if (this.#number !== null && !this.#hasGivenUp) finish("puzzle", this.#number);
    this.#stage.show(run.last, BOARD_VISIBILITY, { isOver: true });
    const from = this.#board.firstIndex;
    const score = scoreOf(moves.length, fewest);
    const name = this.#number === null ? "Break Paxos" : `Break Paxos ${this.#number}`;
    const here = this.#number === null
      ? `#puzzle=${encodeMoves(this.#missing.bug, codesIn(before))}`
      : `#puzzle-${this.#number}`;
    const squares = squaresOf(run, from);
    const result = `${name}: ${score}\n${squares} ≠`;
    const attack = `#moves=${encodeMoves(this.#missing.bug, [...codesIn(before), ...moves])}`;
    this.#copied.textContent = "";
    const send = (text: string) => async () => void (this.#copied.textContent = await copy(text));
    this.#caption.say(
      [
        h("p", { class: "won" }, verdictOf(run.last)),
        this.#hasGivenUp
          ? h("p", { class: "question" }, `That was the attack, in ${moves.length} moves. Now try it yourself.`)
          : h("p", { class: "result" }, `${name}: ${score}\n`, ...[...squares].map(drawSquare), " ≠"),
        this.#copied,
      ],
      [
        this.#hasGivenUp ? { label: "Try it", act: () => this.#restart(), isMain: true } : this.#onward(),
        ...(this.#hasGivenUp ? [] : [{ label: "Copy the result", act: send(`${result}\n${addressOf(here)}`) }]),
        { label: "Send this run", act: send(addressOf(attack)) },
        { label: "Again, with the rule", act: () => void this.#replay() },
      ],
      button("Start again", () => this.#restart(), { class: "quiet" }),
      ...this.#neighbours(),
    );
  }

  #onward(): Choice {
    const go = (label: string, hash: string) => ({ label, act: () => void (location.hash = hash), isMain: true });
    if (this.#number === PUZZLES.length / 2 || this.#number === PUZZLES.length) return go("Now hold the line", "#hold");
    return this.#number === null ? go("More puzzles", "#puzzle-1") : go("Next puzzle", `#puzzle-${this.#number + 1}`);
  }

  /** Shows the same moves with all rules on. */
  async #replay(): Promise<void> {
    const run = this.#board.withRule();
    this.#caption.wait(() => this.#player.skip());
    if (!await this.#player.play(shownFrom(run, this.#board.firstIndex), BOARD_VISIBILITY)) return;
    this.#caption.say(
      [
        h("p", { class: "reply" }, "The same moves, with the rule:"),
        h("p", {}, this.#missing.rule),
        h("p", { class: "question" }, verdictOf(run.last)),
      ],
      [this.#onward()],
      button("Start again", () => this.#restart(), { class: "quiet" }),
      ...this.#neighbours(),
    );
  }

  async #giveUp(): Promise<void> {
    this.#hasGivenUp = true;
    this.#board.restart();
    const { distances } = this.#board;
    for (let code = distances.bestMove(this.#board.position); code !== null;) {
      this.#board.play(code);
      code = distances.bestMove(this.#board.position);
    }
    this.#caption.wait(() => this.#player.skip());
    const { run, firstIndex } = this.#board;
    if (await this.#player.play(shownFrom(run, firstIndex), BOARD_VISIBILITY)) this.#win();
  }

  #restart(): void {
    this.#hasGivenUp = false;
    this.#player.skip();
    this.#board.restart();
    this.#updateCaption();
  }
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
