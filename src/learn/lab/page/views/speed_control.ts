import { h } from "../../../../server/ui/dom.ts";
import type { Player } from "../player.ts";

const PACES: readonly number[] = [0.25, 0.5, 1, 2, 4, 8];

/** Returns a menu for the player's speed. It changes only animations and pauses, and so neither a run nor its link. */
export function speedControl(player: Player): HTMLElement {
  const options = PACES.map((pace) => h("option", { value: pace, selected: pace === player.pace }, `${pace}×`));
  const menu = h("select", { onchange: () => void (player.pace = Number(menu.value)) }, ...options);
  return h("label", { class: "speed" }, "Speed", menu);
}
