import { type Child, h } from "../dom.ts";

/** The content of the page at one address. */
export interface View {
  readonly element: HTMLElement;
  /** The title of the browser tab. */
  readonly title: string;
  /** Stops animations and listeners when the user navigates away. */
  leave(): void;
}

/** Lays out a view with the caption on one side and the stage on the other. */
export function scene(
  place: string,
  title: string,
  caption: HTMLElement,
  stage: Child,
  ...below: Child[]
): HTMLElement {
  const [name = "", ...rest] = place.split(/(?= of )/);
  const heading = h("h1", {}, place !== "" && h("span", {}, name, h("i", {}, ...rest)), place !== "" && " ", title);
  return h(
    "main",
    { class: "scene" },
    h("div", { class: "words" }, heading, caption),
    h("div", { class: "side" }, stage, legend(), ...below),
  );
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
