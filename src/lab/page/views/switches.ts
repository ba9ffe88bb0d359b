import { switchedOn } from "../../model/free_play.ts";
import { type Start, STRATEGIES, type Strategy } from "../../model/start.ts";
import { h } from "../dom.ts";

const PURPOSES: Readonly<Record<Strategy, string>> = {
  Resolution: "retries, backs off and takes over",
  Synchronization: "catches up",
  SingleRoundTrip: "skips phase 1",
  MasterLease: "needs all three",
};

/** A checkbox for each strategy of the nodes. */
export class Switches {
  readonly element: HTMLElement = h("fieldset", { class: "switches" }, h("legend", {}, "Strategies"));
  #boxes = new Map<Strategy, HTMLInputElement>();

  constructor(change: (strategy: Strategy, isOn: boolean) => void) {
    for (const name of STRATEGIES) {
      const box = h("input", { type: "checkbox", onchange: () => change(name, box.checked) });
      this.#boxes.set(name, box);
      this.element.append(h("label", {}, box, h("span", {}, `${name} `, h("small", {}, PURPOSES[name]))));
    }
  }

  show(start: Start): void {
    for (const [name, box] of this.#boxes) box.checked = switchedOn(start).includes(name);
  }
}
