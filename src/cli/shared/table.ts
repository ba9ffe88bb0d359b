/** Longer cells do not widen their column. */
const MAX_WIDTH = 40;

/** Aligns cells that are escaped already. The first row has the headings. */
export function formatTable(rows: readonly (readonly string[])[], maxWidth: number = MAX_WIDTH): string {
  const widths = rows[0]!.map((_, column) =>
    Math.min(rows.reduce((width, row) => Math.max(width, row[column]!.length), 0), maxWidth)
  );
  return rows.map((row) => row.map((cell, column) => cell.padEnd(widths[column]!)).join("  ").trimEnd()).join("\n");
}
