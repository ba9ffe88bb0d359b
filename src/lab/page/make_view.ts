import { encodeMoves } from "../link.ts";
import { Board } from "../puzzles/board.ts";
import { MISSING_RULES, type MissingRule } from "../puzzles/puzzles.ts";
import { BOARD_VISIBILITY, BoardView } from "./board_view.ts";
import { h } from "./dom.ts";
import { addressOf, copy } from "./clipboard.ts";
import { scene, type View } from "./view.ts";

const RULES: readonly MissingRule[] = Object.values(MISSING_RULES);

/** Make a puzzle: choose a missing rule, and where the puzzle begins. */
export class MakeView extends BoardView implements View {
  readonly title = "Make your own puzzle";
  readonly element: HTMLElement = scene("Break Paxos", this.title, this.caption.element, this.stage.element);

  constructor() {
    super(new Board({ missing: RULES[0]!, before: "" }));
    const onchange = () => {
      this.board = new Board({ missing: RULES[rule.selectedIndex]!, before: "" });
      void this.search();
    };
    const rule = h(
      "select",
      { "aria-label": "What is missing", onchange },
      ...RULES.map(({ text }) => h("option", {}, text)),
    );
    this.caption.element.before(rule);
    void this.search();
  }

  protected update(): void {
    const { run, moves, distances, position, setting } = this.board;
    this.stage.show(run.last, BOARD_VISIBILITY);
    const fewest = distances.isComplete ? distances.from(position) : null;
    const status = !distances.isComplete
      ? "Looking at all positions …"
      : fewest === null
      ? "From here no attack is possible."
      : `From here the shortest attack takes ${fewest} move${fewest === 1 ? "" : "s"}.`;
    const link = addressOf(`#puzzle=${encodeMoves(setting.missing!.bug, moves)}`);
    const copyLink = async () => void (this.copied.textContent = await copy(link));
    this.copied.textContent = "";
    const note = h("p", { class: "question" }, "Your moves say what has happened before the puzzle begins.");
    const share = fewest ? [{ label: "Copy the link", act: copyLink, isMain: true }] : [];
    this.caption.say([h("p", {}, status), note, this.copied], [...this.acts, ...share], this.undoButton);
  }
}
