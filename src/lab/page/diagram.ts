/// <reference lib="dom" />
import type { Moment } from "../model/moment.ts";
import { colourOf, isSeen, labelOf, type Visibility } from "../model/visibility.ts";
import { colourOfValue } from "./colours.ts";
import { s } from "./dom.ts";

const [LANE, ROW, TOP, MAX_ROWS] = [150, 26, 30, 60];

/** Draws the delivered messages as arrows between columns. Time goes down. */
export function drawDiagram(moments: readonly Moment[], visibility: Visibility): SVGElement {
  const names = [...moments[0]!.nodes.keys()];
  const seen = moments.filter(({ flight, index }) =>
    flight !== null && isSeen(flight, moments[index - 1]!, visibility)
  );
  const rows = seen.slice(-MAX_ROWS);
  const height = TOP + ROW * (rows.length + 1);
  const svg = s("svg", {
    class: "diagram",
    viewBox: `0 0 ${LANE * names.length} ${height}`,
    role: "img",
    "aria-label": `The last ${rows.length} messages, in their order`,
  });
  const xOf = (name: string) => LANE * (names.indexOf(name) + 0.5);
  const write = (x: number, y: number, text: string) => {
    const label = s("text", { x, y, "text-anchor": "middle" });
    label.textContent = text;
    svg.append(label);
  };
  for (const name of names) {
    svg.append(s("line", { class: "lane", x1: xOf(name), x2: xOf(name), y1: TOP - 8, y2: height }));
    write(xOf(name), 14, name);
  }
  rows.forEach(({ flight, isLost }, row) => {
    const { from, to } = flight!;
    const y = TOP + ROW * (row + 0.7);
    const [x1, x2] = [xOf(from), xOf(to)];
    const colour = colourOf(flight!);
    const end = isLost ? (x1 + x2) / 2 : x2 - Math.sign(x2 - x1) * 7;
    const group = s("g", { "data-colour": colour === null ? null : colourOfValue(colour) });
    const [low, tip] = [y + 7, Math.sign(x2 - x1) * 7];
    group.append(s("line", { class: "arrow", x1, x2: end, y1: y, y2: low }));
    if (!isLost) group.append(s("path", { class: "tip", d: `M${x2},${low} l${-tip},-4 v8z` }));
    svg.append(group);
    write((x1 + x2) / 2, y - 1, `${labelOf(flight!, visibility).join(" ")}${isLost ? ": lost" : ""}`);
  });
  return svg;
}
