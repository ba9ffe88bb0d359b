/// <reference lib="dom" />
import { encodeMoves } from "../link.ts";
import { disagreement } from "../model/actions.ts";
import type { Flight } from "../model/moment.ts";
import { Board, codeOfFlight } from "../puzzles/board.ts";
import { MISSING_RULES, type MissingRule } from "../puzzles/puzzles.ts";
import { actsOn, searchAll } from "./board_actions.ts";
import { Caption, type Choice } from "./caption.ts";
import { button, h } from "./dom.ts";
import { Player } from "./player.ts";
import { BOARD_VISIBILITY } from "./puzzle_view.ts";
import { addressOf, copy } from "./clipboard.ts";
import { Stage } from "./stage.ts";
import { scene, type View } from "./view.ts";

const RULES: readonly MissingRule[] = Object.values(MISSING_RULES);

/** Make a puzzle: choose a missing rule, and where the puzzle begins. */
export class MakeView implements View {
  readonly element: HTMLElement;
  readonly title = "Make your own puzzle";
  #board = new Board({ missing: RULES[0]!, before: "" });
  #stage = new Stage({ flight: (flight) => this.#deliver(flight) }, "line");
  #player = new Player(this.#stage);
  #caption = new Caption("Your puzzle");
  #rule = h(
    "select",
    { "aria-label": "What is missing", onchange: () => this.#switchRule() },
    ...RULES.map(({ text }, index) => h("option", { value: index }, text)),
  );
  #copied = h("p", { class: "reply" });

  constructor() {
    this.element = scene("Break Paxos", this.title, this.#caption.element, this.#stage.element);
    this.#caption.element.before(this.#rule);
    this.#updateCaption();
    void this.#search();
  }

  leave(): void {
    this.#player.skip();
    this.#board = new Board({ missing: null, before: "" });
  }

  async #search(): Promise<void> {
    const board = this.#board;
    if (await searchAll(board.distances, () => board === this.#board)) this.#updateCaption();
  }

  #switchRule(): void {
    this.#board = new Board({ missing: RULES[Number(this.#rule.value)]!, before: "" });
    this.#updateCaption();
    void this.#search();
  }

  #updateCaption(): void {
    const { run, moves, distances, position } = this.#board;
    this.#stage.show(run.last, BOARD_VISIBILITY);
    const fewest = distances.isComplete ? distances.from(position) : null;
    const status = !distances.isComplete
      ? "Looking at all positions …"
      : fewest === null
      ? "From here no attack is possible."
      : `From here the shortest attack takes ${fewest} move${fewest === 1 ? "" : "s"}.`;
    const link = () => addressOf(`#puzzle=${encodeMoves(this.#board.setting.missing!.bug, moves)}`);
    const copyLink = async () => void (this.#copied.textContent = await copy(link()));
    this.#copied.textContent = "";
    const choices: Choice[] = actsOn(this.#board).map(({ code, label }) => ({
      label,
      act: () => void this.#play(code),
    }));
    const isPuzzle = fewest !== null && fewest > 0;
    this.#caption.say(
      [
        h("p", {}, status),
        h("p", { class: "question" }, "Your moves say what has happened before the puzzle begins."),
        this.#copied,
      ],
      [...choices, ...(isPuzzle ? [{ label: "Copy the link", act: () => void copyLink(), isMain: true }] : [])],
      moves.length > 0 && button("Undo", () => this.#undo(), { class: "quiet" }),
    );
  }

  #deliver(flight: Flight): void {
    const code = codeOfFlight(flight);
    if (code !== null && this.#board.possible.includes(code)) void this.#play(code);
  }

  async #play(code: string): Promise<void> {
    if (disagreement(this.#board.run.last) !== null) return;
    if (await this.#player.play(this.#board.play(code), BOARD_VISIBILITY)) this.#updateCaption();
  }

  #undo(): void {
    this.#player.skip();
    this.#board.undo();
    this.#updateCaption();
  }
}
