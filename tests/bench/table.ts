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

export function cellsOf(table: string): string[][] {
  return table.split("\n").map((line) => line.split("|").slice(1, -1).map((cell) => cell.trim()));
}

export function printTable(rows: Table): void {
  console.log(formatTable(rows));
}

/**
 * Writes tables to the benchmarks page. Each replaces the first table after `heading` whose first column has the same
 * title, and keeps to its rows and its number of columns.
 */
export function writeTables(heading: string, tables: readonly string[]): void {
  const page = new URL("../../src/docs/reference/benchmarks.md", import.meta.url);
  const text = Deno.readTextFileSync(page);
  const at = text.indexOf(`${heading}\n`);
  if (at < 0) throw new Error(`${page} has no heading "${heading}"`);
  let rest = text.slice(at);
  for (const table of tables) {
    const title = table.split("|")[1]!.trim();
    const old = new RegExp(`^\\| ${RegExp.escape(title)} +\\|.*(\\n\\|.*)*`, "m");
    if (!old.test(rest)) throw new Error(`${page} has no table "${title}" after "${heading}"`);
    rest = rest.replace(old, (published) => {
      const [head = [], , ...shown] = cellsOf(published);
      const rows = cellsOf(table).filter(([first]) => [head, ...shown].some((row) => row[0] === first));
      return formatTable(rows.map((row) => row.slice(0, head.length)));
    });
  }
  Deno.writeTextFileSync(page, text.slice(0, at) + rest);
}

/** Rounds vary by more than a tenth, so a second decimal would be noise. */
export function formatRatio(ratio: number): string {
  if (Number.isNaN(ratio)) return "";
  return ratio < 0.095 ? ratio.toPrecision(1) : ratio.toFixed(1);
}

/** Formats a ratio for a column of its own. The cell is empty if a figure is missing, or the peer's is 0. */
export function ratioCell(ours: number, peers: number): string {
  return Number.isFinite(ours / peers) ? `${formatRatio(ours / peers)}×` : "";
}

/**
 * Formats competing figures, with the best in bold. All that print the same as the best are bold, and a figure without
 * a rival is not.
 */
export function withBestInBold(
  values: readonly number[],
  better: "higher" | "lower",
  format: (value: number) => string = rounded,
): string[] {
  const measured = values.filter((value) => !Number.isNaN(value));
  const best = measured.length < 2 ? null : format(better === "higher" ? Math.max(...measured) : Math.min(...measured));
  return values.map((value) => format(value)).map((text) => text === best ? `**${text}**` : text);
}

/** Formats a measurement to two significant digits. */
export function rounded(value: number): string {
  return Number.isNaN(value) ? "" : value.toLocaleString("en", { maximumSignificantDigits: 2 });
}

export function figure(value: number): string {
  if (Number.isNaN(value)) return "";
  return value < 10 && !Number.isInteger(value) ? value.toFixed(2) : Math.round(value).toLocaleString("en");
}
