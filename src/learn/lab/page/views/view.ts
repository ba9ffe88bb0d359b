import { button, h } from "../../../../server/ui/dom.ts";
import { Caption } from "../drawing/caption.ts";
import { chainTable } from "../drawing/chain_table.ts";
import { type ClickHandlers, Stage } from "../drawing/stage.ts";
import { Timeline } from "../drawing/timeline.ts";
import { Player } from "../player.ts";
import { listen } from "../keys.ts";

/** The content of the page at one address. */
export interface View {
  readonly element: HTMLElement;
  readonly title: string;
  /** Stops animations and listeners when the user navigates away. */
  leave(): void;
}

/** A view with the caption on one side and the stage on the other. */
export abstract class StageView implements View {
  readonly element: HTMLElement;
  protected readonly stage: Stage;
  protected readonly player: Player;
  protected readonly caption: Caption;
  /** The column of the stage. */
  protected readonly side: HTMLElement;
  protected hasLeft = false;
  #ignoreKeys = listen({
    onward: () => this.caption.pressMain(),
    back: () => this.back(),
    choose: (number) => this.caption.press(number),
  });

  /**
   * `place`, such as "Lesson 1 of 13", precedes the title in the heading. `label` is the accessible name of the
   * caption.
   */
  constructor(place: string, public title: string, label: string, taps: ClickHandlers = {}) {
    this.stage = new Stage(taps);
    this.player = new Player(this.stage);
    this.caption = new Caption(label);
    this.side = h("div", { class: "side" }, this.stage.element, legend());
    const [name = "", ...rest] = place.split(/(?= of )/);
    const h1 = h("h1", {}, place !== "" && h("span", {}, name, h("i", {}, ...rest)), place !== "" && " ", title);
    this.element = h("main", { class: "scene" }, h("div", { class: "words" }, h1, this.caption.element), this.side);
  }

  leave(): void {
    this.hasLeft = true;
    this.#ignoreKeys();
    this.player.cancel();
  }

  /**
   * Adds the chains and the diagram of the run. A phone has room for the diagram only in place of the stage, so it gets
   * a switch.
   */
  protected addTimeline(goTo?: (index: number) => void): Timeline {
    this.stage.element.after(chainTable(this.stage));
    const timeline = new Timeline(this.stage, goTo);
    this.element.append(timeline.element);
    addDiagramSwitch(this.element);
    return timeline;
  }

  /** Handles the left arrow. The other keys press the buttons of the caption. */
  protected back(): void {}
}

/** Adds a button after the heading. While it is pressed, the style sheet for phones puts the diagram first. */
export function addDiagramSwitch(scene: HTMLElement): void {
  const toggle = () => void (control.ariaPressed = String(scene.classList.toggle("diagram-first")));
  const control = button("Diagram", toggle, { class: "diagram-switch", "aria-pressed": "false" });
  scene.querySelector("h1")!.after(control);
}

/** Explains the states of a card, and the band that joins a quorum. */
function legend(): HTMLElement {
  const item = (state: string, text: string) => h("li", { class: state }, h("b", {}, state), ` ${text}`);
  return h(
    "ul",
    { class: "legend", "aria-label": "Legend" },
    item("promised", "refuses older IDs"),
    item("accepted", "its own vote"),
    item("chosen", "a quorum accepted one proposal"),
    item("learned", "knows what is chosen"),
  );
}
