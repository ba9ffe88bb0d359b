import type { Order } from "../../model/moment.ts";
import { fill, h } from "../../../../server/ui/dom.ts";
import { colourOfValue } from "./colours.ts";
import type { Stage } from "./stage.ts";

/**
 * Returns a list of all values that the student has told a node, the latest first. The chains have room only for the
 * latest instances, and none for a value that was not chosen.
 */
export function orderList(stage: Stage): HTMLElement {
  const list = h("ol", { class: "orders", tabindex: 0, "aria-label": "Your values" });
  let drawn: readonly Order[] = [];
  stage.watch(() => {
    const { orders } = stage.visible!;
    if (orders !== drawn) fill(list, ...orders.map(drawOrder).reverse());
    drawn = orders;
  });
  return list;
}

function drawOrder({ value, told, outcome, reason }: Order): HTMLElement {
  const isGone = outcome === "not chosen" || outcome === "unknown";
  const name = h("b", { "data-colour": colourOfValue(value) }, value);
  return h("li", {}, name, ` to ${told}: `, h("b", {}, outcome), isGone ? ". " : " ", reason);
}
