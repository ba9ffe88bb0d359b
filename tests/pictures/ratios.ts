// A bar chart of throughput as a multiple of another system's.
import { escapeXml, svg } from "./svg.ts";

const WIDTH = 800;
const LEFT = 240;
const RIGHT = 60;
const TOP = 64;
const BAR = 15;
const GAP = 12;
const STYLE = "text{font:13px system-ui,sans-serif;fill:#24292f}.end{text-anchor:end}.middle{text-anchor:middle}" +
  ".s0{fill:#0969da}.s1{fill:#e16f24}line{stroke:#24292f;stroke-dasharray:4 3}";

/** Draws a group of bars for each row, one per series, and a line at 1 for the reference. */
export function drawRatios(
  reference: string,
  series: readonly string[],
  rows: readonly (readonly [title: string, ratios: readonly number[]])[],
): string {
  const unit = (WIDTH - LEFT - RIGHT) / Math.max(1, ...rows.flatMap(([, ratios]) => ratios));
  const rowHeight = series.length * BAR + GAP;
  const height = TOP + rows.length * rowHeight + GAP;
  const text = (x: number, y: number, content: string, style = "") =>
    `<text x="${Math.round(x)}" y="${y}" class="${style}">${escapeXml(content)}</text>`;
  const bar = (x: number, y: number, width: number, index: number) =>
    `<rect x="${x}" y="${y}" width="${Math.round(width)}" height="${BAR - 1}" class="s${index}"/>`;
  const title = `Operations per second, as a multiple of ${reference}`;
  const x = Math.round(LEFT + unit);
  return svg(WIDTH, height, title, STYLE, [
    `<rect width="${WIDTH}" height="${height}" fill="#fff"/>`,
    text(16, 24, title),
    ...series.flatMap((name, index) => [bar(560 + 110 * index, 12, BAR, index), text(582 + 110 * index, 24, name)]),
    ...rows.flatMap(([name, ratios], row) => {
      const y = TOP + row * rowHeight;
      return [
        text(LEFT - 10, y + BAR + 4, name, "end"),
        ...ratios.flatMap((ratio, index) => [
          bar(LEFT, y + index * BAR, ratio * unit, index),
          text(LEFT + Math.max(ratio, 1) * unit + 6, y + index * BAR + 12, ratio.toFixed(1)),
        ]),
      ];
    }),
    `<line x1="${x}" x2="${x}" y1="${TOP - 8}" y2="${height - GAP}"/>`,
    text(x, TOP - 14, reference, "middle"),
  ]);
}
