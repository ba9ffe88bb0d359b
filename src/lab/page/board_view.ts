import { disagreement } from "../model/actions.ts";
import { PAXOS_VISIBILITY, type Visibility } from "../model/visibility.ts";
import { type Board, codeOfFlight } from "../puzzles/board.ts";
import { DRINKS } from "../puzzles/moves.ts";
import { Caption, type Choice } from "./caption.ts";
import { button, type Child, h } from "./dom.ts";
import { Player } from "./player.ts";
import { Stage } from "./stage.ts";

export const BOARD_VISIBILITY: Visibility = { ...PAXOS_VISIBILITY, late: true };

/** How long the search runs before it yields to the browser. */
const SEARCH_MS = 12;

/** What solving a puzzle and making one share: the board, its moves and its search. */
export abstract class BoardView {
  protected stage: Stage = new Stage({ flight: (flight) => void this.#play(codeOfFlight(flight)) }, "line");
  protected player: Player = new Player(this.stage);
  protected caption: Caption = new Caption("Puzzle");
  protected copied: HTMLElement = h("p", { class: "reply" });
  #hasLeft = false;

  constructor(protected board: Board) {}

  leave(): void {
    this.#hasLeft = true;
    this.player.skip();
  }

  /** Shows the current position. */
  protected abstract update(): void;

  /** Shows the board, and computes in time slices which positions can be won. */
  protected async search(): Promise<void> {
    const { board } = this;
    this.update();
    while (!board.distances.isComplete) {
      const untilMs = performance.now() + SEARCH_MS;
      while (performance.now() < untilMs && !board.distances.search(10));
      await new Promise((resolve) => setTimeout(resolve));
      if (this.#hasLeft || board !== this.board) return;
    }
    if (disagreement(board.run.last) === null) this.update();
  }

  /** The possible moves other than deliveries. */
  protected get acts(): (Choice & { readonly code: string })[] {
    const { possible, position: { repeats } } = this.board;
    const left = `${repeats} ${repeats === 1 ? "retry" : "retries"} left`;
    return Object.entries({
      "A1": `Tell A: ${DRINKS.A}`,
      "C1": `Tell C: ${DRINKS.C}`,
      "A+": `A asks again (${left})`,
      "C+": `C asks again (${left})`,
      "B×": "Restart B",
      "B∅": "Take B’s disk",
    }).flatMap(([code, label]) => possible.includes(code) ? [{ code, label, act: () => void this.#play(code) }] : []);
  }

  protected get undoButton(): Child {
    const undo = () => {
      this.player.skip();
      this.board.undo();
      this.update();
    };
    return this.board.moves.length > 0 && button("Undo", undo, { class: "quiet" });
  }

  async #play(code: string | null): Promise<void> {
    if (code === null || !this.board.possible.includes(code) || disagreement(this.board.run.last) !== null) return;
    if (await this.player.play(this.board.play(code), BOARD_VISIBILITY)) this.update();
  }
}
