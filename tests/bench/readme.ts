// The README's table of speeds, whose figures come from the benchmarks page. Run this file to rewrite the table.
import { cellsOf } from "./table.ts";

const README = new URL("../../README.md", import.meta.url);
const PAGE = new URL("src/docs/reference/benchmarks.md", README);

const TABLE = /^\| Measurement .*(\n\|.*)*/m;

/** Each row's label, the title of its first occurrence on the page, and its unit. */
const ROWS = [
  ["Writes, 64 clients", "put, 64 clients", "/s"],
  ["Outage after killing the leader", "outage after `kill -9`, ms", " ms"],
  ["Median write, quiet cluster", "put: median, ms", " ms"],
  ["Embedded commands", "transfers, embedded", "/s"],
  ["Embedded queries", "one item, embedded", "/s"],
  ["The same, one caller", "one item, one embedded caller", "/s"],
  ["Converting items under load", "converting 20,000 items beside 4 callers", "/s"],
  ["Median read during a long listing", "median read during a listing, at the leader", " ms"],
] as const;

/** Returns the rows that the README should have. Each compares the default mode with a peer, and the better is bold. */
export function speedRows(): string[][] {
  const tables = Deno.readTextFileSync(PAGE).replaceAll("**", "").match(/^\|.*(\n\|.*)*/gm)!.map(cellsOf);
  const isOurs = (heading: string): boolean => ["Default", "`paxos`"].includes(heading);
  return ROWS.map(([label, title, unit]) => {
    const hasTitle = ([first]: string[]): boolean => first === title;
    const table = tables.find((rows) => rows[0]!.some(isOurs) && rows.some(hasTitle));
    if (table === undefined) throw new Error(`benchmarks.md has no row "${title}"`);
    const peer = table[0]![1]!.replace(/\.\d+$/, "");
    const row = table.find(hasTitle)!;
    const theirs = row[1];
    const ours = row[table[0]!.findIndex(isOurs)];
    const score = (figure: string): number => Number(figure.replaceAll(",", "")) * (unit === "/s" ? 1 : -1);
    const cell = (own: string, other: string): string => score(own) > score(other) ? `**${own}${unit}**` : own + unit;
    return [label, cell(ours!, theirs!), `${cell(theirs!, ours!)} (${peer})`];
  });
}

export function publishedSpeedRows(): string[][] {
  return cellsOf(TABLE.exec(Deno.readTextFileSync(README))![0]).slice(2);
}

export function writeSpeedSummary(): void {
  const rows = [["Measurement", "paxos", "Peer"], ["-", "-", "-"], ...speedRows()];
  const table = rows.map((cells) => `| ${cells.join(" | ")} |`).join("\n");
  Deno.writeTextFileSync(README, Deno.readTextFileSync(README).replace(TABLE, table));
  new Deno.Command(Deno.execPath(), { args: ["fmt", "README.md"], cwd: new URL(".", README) }).outputSync();
}

if (import.meta.main) writeSpeedSummary();
