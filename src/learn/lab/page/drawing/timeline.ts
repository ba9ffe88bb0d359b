import { chartOfRun, withoutIdle } from "../../diagram/run_chart.ts";
import { costOf } from "../../model/cost.ts";
import type { Moment } from "../../model/moment.ts";
import { isCharted } from "../../model/visibility.ts";
import { Diagram } from "./diagram.ts";
import { button, h } from "../../../../server/ui/dom.ts";
import type { Stage } from "./stage.ts";

/** A long run is charted only this many moments before and after the visible one, so that drawing stays fast. */
const MAX_CHARTED_DISTANCE = 300;

/** The space-time diagram of the run on a stage. It follows the stage, and a click on an event rewinds it. */
export class Timeline {
  readonly element: HTMLElement;
  /** The moment after which messages and round trips are counted; `null` if they are not. Earlier events are shaded. */
  countsFrom: number | null = null;
  #diagram = new Diagram((index) => this.#pick(index));
  #words = h("span");
  #return = button("Back to now", () => this.#pick(null), { hidden: true });
  /** The latest moment of this run that has been shown. */
  #present: Moment | null = null;
  #isDue = false;

  /** Without `goTo`, rewinding only looks at the past. With it, the view goes there, and may continue from there. */
  constructor(readonly stage: Stage, readonly goTo?: (index: number) => void) {
    this.element = this.#diagram.element;
    this.#diagram.heading.append(this.#words, this.#return);
    stage.watch(() => {
      const moment = stage.moment!;
      const present = this.#present;
      const isPast = goTo !== undefined && present?.history === moment.history && moment.index < present!.index;
      if (!isPast) this.#present = moment;
      // Draw at most once per frame, because many moments may pass within one.
      if (!this.#isDue) requestAnimationFrame(() => this.#draw());
      this.#isDue = true;
    });
  }

  #pick(index: number | null): void {
    const present = this.#present!;
    if (this.goTo !== undefined) this.goTo(index ?? present.index);
    else this.stage.rewind(index === null || index >= present.index ? null : present.history![index]!);
  }

  #draw(): void {
    this.#isDue = false;
    const { history, index: end } = this.#present!;
    const { visibility, covers, visible } = this.stage;
    const { index } = visible!;
    if (history === undefined || visibility === null) return;
    // The charted range moves in steps of 100 moments, so that the rows stay where they are while the user steps
    // through them.
    const all = withoutIdle(history.slice(0, end + 1), visibility);
    const middle = Math.round(all.findLastIndex((moment) => moment.index <= index) / 100) * 100;
    const moments = all.slice(Math.max(middle - MAX_CHARTED_DISTANCE, 0), middle + MAX_CHARTED_DISTANCE + 1);
    const sent = history.slice((this.countsFrom ?? index) + 1, index + 1)
      .flatMap(({ flight, isLost }) => flight !== null && isCharted(flight, visibility) ? [{ flight, isLost }] : []);
    const since = sent.length > 0 ? this.countsFrom! : -1;
    this.#diagram.show(chartOfRun(moments, visibility, covers), index < end ? index : null, since);
    if (index === end && document.activeElement === this.#return) {
      this.element.querySelector<HTMLElement>(".events")!.focus();
    }
    this.#return.hidden = index === end;
    const hint = index < end ? "An earlier moment" : "Time runs down. Click an event to rewind.";
    this.#words.textContent = sent.length > 0 ? costOf(sent) : hint;
    this.#words.classList.toggle("cost", sent.length > 0);
  }
}
