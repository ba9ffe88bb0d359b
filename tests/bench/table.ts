export function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1] ?? NaN;
}

/** The first row has the headings. */
export type Table = readonly (readonly (string | number)[])[];

/** Returns a table as Markdown. */
export function formatTable(rows: Table): string {
  const [head = [], ...body] = rows.map((row) => row.map((cell) => typeof cell === "string" ? cell : figure(cell)));
  const widths = head.map((title, column) => Math.max(title.length, ...body.map((row) => row[column]!.length)));
  return [head, widths.map((width) => "-".repeat(width)), ...body]
    .map((row) => `| ${row.map((cell, column) => cell.padEnd(widths[column]!)).join(" | ")} |`).join("\n");
}

export function printTable(rows: Table): void {
  console.log(formatTable(rows));
}

/** Replaces the first table after a heading of the benchmarks page. */
export function writeTable(heading: string, table: string): void {
  const page = new URL("../../src/docs/reference/benchmarks.md", import.meta.url);
  const text = Deno.readTextFileSync(page);
  const at = text.indexOf(`${heading}\n`);
  if (at < 0) throw new Error(`${page} has no heading "${heading}"`);
  Deno.writeTextFileSync(page, text.slice(0, at) + text.slice(at).replace(/(^\|.*\n)+/m, () => `${table}\n`));
}

/** Rounds vary by more than a tenth, so a second decimal would be noise. */
export function formatRatio(ratio: number): string {
  if (Number.isNaN(ratio)) return "";
  return ratio < 0.095 ? ratio.toPrecision(1) : ratio.toFixed(1);
}

/** Formats our figure with its ratio to a peer's, which is bold if the peer wins by a visible margin. */
export function withRatio(ours: number, peers: number, better: "higher" | "lower"): string {
  const ratio = formatRatio(ours / peers);
  const loses = ratio !== "1.0" && (better === "higher" ? ours < peers : ours > peers);
  return ratio === "" || peers === 0 ? rounded(ours) : `${rounded(ours)} (${loses ? `**${ratio}×**` : `${ratio}×`})`;
}

/** Formats a measurement to two significant digits. */
export function rounded(value: number): string {
  return Number.isNaN(value) ? "" : value.toLocaleString("en", { maximumSignificantDigits: 2 });
}

export function figure(value: number): string {
  if (Number.isNaN(value)) return "";
  return value < 10 && !Number.isInteger(value) ? value.toFixed(2) : Math.round(value).toLocaleString("en");
}
