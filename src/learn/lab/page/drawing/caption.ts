import { button, type Child, fill, h } from "../../../../server/ui/dom.ts";

/** A button below the caption. */
export interface Choice {
  readonly label: string;
  readonly act: () => void;
  readonly isMain?: boolean;
}

/** Returns the main button of a caption, which leads to another address. */
export function goTo(label: string, hash: string): Choice {
  return { label, act: () => void (location.hash = hash), isMain: true };
}

/** Returns the verdict on an answer. Its sign and words tell right from wrong without the colour. */
export function feedback(answer: string, isRight: boolean, ...reason: readonly Child[]): HTMLElement {
  const verdict = h("b", {}, `“${answer}” is ${isRight ? "right" : "wrong"}.`);
  return h("p", { class: `feedback ${isRight ? "right" : "wrong"}` }, verdict, " ", ...reason);
}

/** The caption and its buttons. Screen readers announce the caption. */
export class Caption {
  readonly element: HTMLElement;
  #text = h("div", { class: "text", "aria-live": "polite" });
  #buttons = h("div", { class: "buttons" });
  #foot = h("div", { class: "foot" });
  #choices: readonly Choice[] = [];

  /** `label` is the accessible name of the section. */
  constructor(label: string) {
    this.element = h("section", { class: "caption", "aria-label": label }, this.#text, this.#buttons, this.#foot);
  }

  /** Adds an element that stays below the text. */
  addAside(aside: HTMLElement): void {
    this.#text.after(aside);
  }

  say(text: readonly Child[], choices: readonly Choice[], ...foot: readonly Child[]): void {
    replace(this.#text, text.filter((child) => child != null && child !== false));
    this.#text.scrollTop = 0;
    this.#choices = choices;
    const buttons = choices.map(({ label, isMain }, index) =>
      button(label, () => this.#choices[index]!.act(), { class: isMain ? "main" : null })
    );
    replace(this.#buttons, buttons);
    fill(this.#foot, ...foot);
    this.element.classList.remove("busy");
  }

  /**
   * Scrolls the question or its feedback into view. On a phone, the buttons are fixed on the screen and may cover it.
   */
  reveal(): void {
    requestAnimationFrame(() => {
      const text = this.#text.querySelector(".feedback, p:not([class])")?.getBoundingClientRect();
      if (text === undefined || getComputedStyle(this.#buttons).position !== "fixed") return;
      const covered = text.bottom + 4 - this.#buttons.getBoundingClientRect().top;
      if (covered > 0 || text.top < 0) scrollBy(0, covered);
    });
  }

  /** Presses the button with this number, from 1, as with a key. */
  press(number: number): void {
    this.#buttons.querySelectorAll("button")[number - 1]?.click();
  }

  /** Presses the button that continues, if there is one. */
  pressMain(): void {
    this.#buttons.querySelector<HTMLElement>(".main, .quiet")?.click();
  }

  /** Replaces the buttons with Skip during playback. The text is dimmed unless it describes that playback. */
  wait(skip: () => void, isRelevant = false): void {
    fill(this.#buttons, button("Skip", skip, { class: "quiet" }));
    this.element.classList.add("busy");
    this.element.classList.toggle("news", isRelevant);
  }
}

/**
 * Changes only what differs. Screen readers announce everything that is new, and a click is lost if its button is
 * replaced between press and release.
 */
function replace(element: HTMLElement, children: readonly (Node | string)[]): void {
  const before = [...element.childNodes];
  children.forEach((child, index) => {
    const old = before[index];
    if (old === undefined) element.append(child);
    else if (typeof child === "string" || !old.isEqualNode(child)) old.replaceWith(child);
  });
  for (const old of before.slice(children.length)) old.remove();
}
