import { type Cell, chainsOf } from "../../model/chains.ts";
import { colourOfValue } from "./colours.ts";
import { fill, h } from "../../../../server/ui/dom.ts";
import type { Stage } from "./stage.ts";

/** Returns a table with a row for each node's chain. It follows the stage, and is empty while that shows no chain. */
export function chainTable(stage: Stage): HTMLElement {
  const table = h("table", { class: "chains", "aria-label": "The chain of each node" });
  let drawn = "";
  stage.watch(() => {
    const chains = stage.visibility!.chain ? chainsOf(stage.visible!) : null;
    const key = JSON.stringify(chains);
    if (key === drawn) return;
    drawn = key;
    if (chains === null) return fill(table);
    const headings = chains.headings.map((text) => h("th", { scope: "col", title: text }, text));
    const rows = chains.rows.map(({ name, cells, status }) =>
      h("tr", {}, h("th", { scope: "row", title: name }, name), ...cells.map(drawCell), h("td", {}, status))
    );
    fill(table, h("thead", {}, h("tr", {}, h("td"), ...headings, h("td", {}, "instance"))), h("tbody", {}, ...rows));
  });
  return table;
}

function drawCell({ state, text, drink }: Cell): HTMLElement {
  const label = state === "skipped" ? "skipped with a snapshot" : `${state} ${text}`.trim();
  const colour = drink === null ? null : colourOfValue(drink);
  return h("td", { "data-state": state, "data-colour": colour, "aria-label": label, title: label }, text);
}
