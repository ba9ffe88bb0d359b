import type { Story } from "../../../exercises/story.ts";
import { type Chart, formatMs } from "../../diagram/chart.ts";
import { chartOfStory, headlineOf } from "../../diagram/story_chart.ts";
import { Diagram } from "../drawing/diagram.ts";
import { button, fill, h } from "../../../../server/ui/dom.ts";
import { listen } from "../keys.ts";
import { addDiagramSwitch, type View } from "./view.ts";

/** The failed run of an exercise, event by event. It begins at the first event that the verdict points to. */
export class StoryView implements View {
  readonly element: HTMLElement;
  readonly title: string;
  #story: Story;
  #chart: Chart;
  #diagram = new Diagram((id) => this.#goTo(id ?? Infinity));
  #event = h("div", { class: "event", "aria-live": "polite" });
  #back = button("‹ Back", () => this.#goTo(this.#index - 1));
  #next = button("Next ›", () => this.#goTo(this.#index + 1), { class: "main" });
  #index = 0;
  #ignoreKeys: () => void;

  constructor(story: Story) {
    this.#story = story;
    this.#chart = chartOfStory(story);
    this.title = story.title;
    const causes = story.events.flatMap(({ isCause }, index) => isCause ? [index] : []);
    const toCause = () => this.#goTo(causes.find((index) => index > this.#index) ?? causes[0]!);
    const cause = causes.length > 0 && button(causes.length > 1 ? "Next cause" : "The cause", toCause);
    const verdict = h("div", { class: "verdict" }, ...story.verdict.map((sentence) => h("p", {}, sentence)));
    const buttons = h("div", { class: "buttons" }, this.#back, cause, this.#next);
    const steps = h("section", { class: "steps", "aria-label": "Events" }, this.#event, buttons);
    steps.hidden = story.events.length === 0;
    const words = h("div", { class: "words" }, h("h1", {}, story.title), verdict, steps);
    this.element = h("main", { class: "scene story" }, words, this.#diagram.element);
    addDiagramSwitch(this.element);
    fill(
      this.#diagram.heading,
      "Time runs down. @0 is the first instance.",
      causes.length > 0 && " Red marks the cause.",
    );
    this.#ignoreKeys = listen({ onward: () => this.#next.click(), back: () => this.#back.click(), choose: () => {} });
    this.#goTo(causes[0] ?? 0);
  }

  leave(): void {
    this.#ignoreKeys();
  }

  #goTo(wanted: number): void {
    const { events } = this.#story;
    const index = this.#index = Math.max(Math.min(wanted, events.length - 1), 0);
    this.#diagram.show(this.#chart, index);
    // Use `ariaDisabled`, because a button that is really disabled would lose the keyboard focus.
    this.#back.ariaDisabled = String(index === 0);
    this.#next.ariaDisabled = String(index === events.length - 1);
    const event = events[index];
    if (event === undefined) return;
    const hasArrived = event.kind === "message" && !event.isLost;
    const delay = hasArrived ? `, after ${formatMs(event.atMs - event.sentMs)} on its way` : "";
    this.#event.classList.toggle("cause", event.isCause);
    fill(
      this.#event,
      h("p", { class: "when" }, `Event ${index + 1} of ${events.length}, at ${formatMs(event.atMs)}${delay}`),
      h("p", { class: "what" }, event.isCause && h("span", { class: "unseen" }, "A cause: "), headlineOf(event)),
      event.effect !== "" && h("p", {}, `${event.node}: ${event.effect}`),
    );
  }
}
