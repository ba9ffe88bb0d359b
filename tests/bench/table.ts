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

export function formatRatio(ratio: number): string {
  return Number.isNaN(ratio) ? "" : ratio.toFixed(2).replace("Infinity", "∞");
}

export function figure(value: number): string {
  if (Number.isNaN(value)) return "";
  return value < 10 && !Number.isInteger(value) ? value.toFixed(2) : Math.round(value).toLocaleString("en");
}
