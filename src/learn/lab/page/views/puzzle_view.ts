import { encodeMoves } from "../../link.ts";
import { verdictOf } from "../../model/verdict.ts";
import { disagreement } from "../../model/actions.ts";
import { Board, BOARD_VISIBILITY, codeOfFlight, codesIn, momentsFrom } from "../../puzzles/board.ts";
import { DRINKS, type Side } from "../../puzzles/moves.ts";
import { BOARD_TASK, type MissingRule, PUZZLES } from "../../puzzles/puzzles.ts";
import type { Choice } from "../drawing/caption.ts";
import { button, type Child, h } from "../../../../server/ui/dom.ts";
import { onward, PUZZLE_COUNT, puzzleIndex } from "../places.ts";
import { finish } from "../progress.ts";
import { addressOf, copy } from "../clipboard.ts";
import { StageView } from "./view.ts";

/** How long the search runs before it yields to the browser. */
const SEARCH_MS = 12;

/** Break Paxos: one rule is missing, and the player delivers the messages. */
export class PuzzleView extends StageView {
  readonly #number: number;
  /** How many hints are shown, and whether the player has seen the whole attack. */
  #hints = 0;
  #hasGivenUp = false;
  #board: Board;

  /** `number` is counted from 1. */
  constructor(number: number) {
    const place = `Puzzle ${number} of ${PUZZLE_COUNT}`;
    super(place, "Break Paxos", "Puzzle", { flight: (flight) => void this.#play(codeOfFlight(flight)) });
    this.#board = new Board(PUZZLES[number - 1]!);
    this.#number = number;
    this.title = `Break Paxos ${number}`;
    this.addTimeline();
    this.element.classList.add("puzzle");
    void this.#search();
  }

  get #missing(): MissingRule {
    return this.#board.setting.missing!;
  }

  /** Shows the board, and computes in time slices which positions can be won. */
  async #search(): Promise<void> {
    const { distances } = this.#board;
    this.#update();
    while (!distances.isComplete) {
      const untilMs = performance.now() + SEARCH_MS;
      while (performance.now() < untilMs && !distances.search(10));
      await new Promise((resolve) => setTimeout(resolve));
      if (this.hasLeft) return;
    }
    if (disagreement(this.#board.run.last) === null) this.#update();
  }

  /** The possible moves other than deliveries. */
  get #acts(): (Choice & { readonly code: string })[] {
    const { possible } = this.#board;
    const retry = (side: Side) => possible.includes(`${side}+`) ? this.#board.describeRetry(side) : "";
    return Object.entries({
      "A1": `Tell A: ${DRINKS.A}`,
      "C1": `Tell C: ${DRINKS.C}`,
      "A+": retry("A"),
      "C+": retry("C"),
      "B×": "Restart B",
      "B∅": "Take B’s disk",
    }).flatMap(([code, label]) => possible.includes(code) ? [{ code, label, act: () => void this.#play(code) }] : []);
  }

  async #play(code: string | null): Promise<void> {
    if (code === null || !this.#board.possible.includes(code) || disagreement(this.#board.run.last) !== null) return;
    if (await this.player.play(this.#board.play(code), BOARD_VISIBILITY)) this.#update();
  }

  protected override back(): void {
    this.player.cancel();
    this.#board.undo();
    this.#update();
  }

  #status(): HTMLElement[] {
    const { distances, moves: { length } } = this.#board;
    if (!distances.isComplete) return [h("p", { class: "status" }, "Looking at all positions …")];
    const { deadEnd } = this.#board;
    const count = length === 0 ? "" : ` ${length} move${length === 1 ? "" : "s"} so far.`;
    if (deadEnd === null) return [h("p", { class: "status" }, `Still possible.${count}`)];
    const status = length === 0 ? "Not possible from here." : "Not possible from here: undo.";
    return [h("p", { class: "status lost" }, status), h("p", { class: "reply" }, deadEnd)];
  }

  #update(): void {
    const { run } = this.#board;
    if (disagreement(run.last) !== null) return this.#win();
    this.stage.show(run.last, BOARD_VISIBILITY);
    const hint = this.#hint();
    this.caption.say(
      [
        h("p", {}, this.#missing.text),
        this.#board.setting.before.includes("B×") && h("p", { class: "question" }, "B has already restarted."),
        h("p", { class: "question" }, BOARD_TASK),
        hint !== null && h("p", { class: "reply" }, hint),
        ...this.#status(),
      ],
      // On a phone, these buttons are fixed in the window, and the footer is usually behind them.
      [...this.#acts, ...this.#board.moves.length > 0 ? [{ label: "Undo", act: () => this.back() }] : []],
      ...this.#footerButtons(),
    );
  }

  #footerButtons(): Child[] {
    const { distances } = this.#board;
    return [
      this.#hints < 3 && distances.isComplete && button("Hint", () => this.#showHint(), { class: "quiet" }),
      this.#hints >= 3 && button("Watch the attack", () => void this.#giveUp(), { class: "quiet" }),
      puzzleIndex(this.#number),
    ];
  }

  #hint(): string | null {
    const { distances, position, run } = this.#board;
    if (this.#hints === 0) return null;
    if (this.#hints === 1) return "What must A and C each hear before they learn a drink?";
    if (this.#hints === 2) return this.#missing.hint;
    const code = distances.bestMove(position);
    if (code === null) return "From here nothing helps. Undo first.";
    const act = this.#acts.find((act) => act.code === code);
    if (act !== undefined) return `Next: ${act.label}.`;
    const flight = run.last.flights.find((flight) => codeOfFlight(flight) === code)!;
    return `Next: deliver the “${flight.type}” from ${flight.from} to ${flight.to}.`;
  }

  #showHint(): void {
    this.#hints++;
    this.#update();
  }

  #win(): void {
    const { run, moves, setting: { before } } = this.#board;
    // The score needs the complete search, which has normally finished by now.
    this.#board.distances.search();
    const fewest = this.#board.fewest ?? moves.length;
    if (!this.#hasGivenUp) finish("puzzle", this.#number);
    this.stage.show(run.last, BOARD_VISIBILITY, { isOver: true });
    const score = moves.length <= fewest ? ", the fewest possible" : ` (${fewest} are possible)`;
    const copied = h("p", { class: "reply" });
    const attack = `#moves=${encodeMoves(this.#missing.bug, [...codesIn(before), ...moves])}`;
    const send = async () => void (copied.textContent = await copy(addressOf(attack)));
    this.caption.say(
      [
        h("p", { class: "won" }, verdictOf(run.last)),
        h("p", { class: "question" }, this.#missing.harm),
        this.#hasGivenUp
          ? h("p", { class: "question" }, `That was the attack, in ${moves.length} moves. Now try it yourself.`)
          : h("p", { class: "status" }, `Solved in ${moves.length} moves${score}.`),
        copied,
      ],
      [
        this.#hasGivenUp
          ? { label: "Try it", act: () => this.#restart(), isMain: true }
          : onward("puzzle", this.#number),
        { label: "Send this run", act: send },
        { label: "Again, with the rule", act: () => void this.#replay() },
      ],
      button("Start again", () => this.#restart(), { class: "quiet" }),
      puzzleIndex(this.#number),
    );
  }

  /** Shows the same moves with all rules on. */
  async #replay(): Promise<void> {
    const run = this.#board.withRule();
    this.caption.wait(() => this.player.skip());
    if (!await this.player.play(momentsFrom(run, this.#board.firstIndex), BOARD_VISIBILITY)) return;
    this.caption.say(
      [
        h("p", { class: "reply" }, "The same moves, with the rule:"),
        h("p", {}, this.#missing.rule),
        h("p", { class: "question" }, verdictOf(run.last)),
      ],
      [onward("puzzle", this.#number)],
      button("Start again", () => this.#restart(), { class: "quiet" }),
      puzzleIndex(this.#number),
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
    this.caption.wait(() => this.player.skip());
    const { run, firstIndex } = this.#board;
    if (await this.player.play(momentsFrom(run, firstIndex), BOARD_VISIBILITY)) this.#win();
  }

  #restart(): void {
    this.#hasGivenUp = false;
    this.player.cancel();
    this.#board.restart();
    this.#update();
  }
}
