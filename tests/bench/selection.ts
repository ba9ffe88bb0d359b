// The options that select the rows and systems of a benchmark, and the table that compares those systems.
import { selfCommand } from "../../src/cli/shared/self.ts";
import { hasProgram } from "./systems.ts";
import { formatTable, ratioCell, withBestInBold } from "./table.ts";
import { serverOf } from "./versions.ts";

export interface Mode {
  readonly name: string;
  readonly heading: string;
  readonly flags: readonly string[];
}

/** A version of paxos in one mode. */
export interface Variant extends Mode {
  /** The arguments that make Deno run this version, with its own V8 flags. */
  readonly program: readonly string[];
}

const MODES: readonly Mode[] = [
  { name: "default", heading: "Default", flags: [] },
  { name: "master", heading: "`--master`", flags: ["--master"] },
];

export function parseCount(option: string, text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new Error(`--${option} takes a positive whole number`);
  return Number(text);
}

/** Applies `--only`. */
export function selectRows<Row extends { readonly title: string }>(rows: readonly Row[], only: string): Row[] {
  const selected = rows.filter(({ title }) => new RegExp(only).test(title));
  if (selected.length === 0) throw new Error(`--only matches none of: ${rows.map(({ title }) => title).join("; ")}`);
  return selected;
}

/** Parses `--systems`, and checks that the peer's `program` is installed if it takes part. */
export function parseSystems(
  { systems, against }: { readonly systems: string; readonly against?: string | readonly string[] | undefined },
  peer: string,
  program: string = peer,
): { modes: Mode[]; withPeer: boolean } {
  const names = systems.split(",");
  const modes = MODES.filter(({ name }) => names.includes(name));
  const withPeer = names.includes(peer);
  if (!names.every((system) => system === peer || modes.some(({ name }) => name === system))) {
    throw new Error(`--systems takes ${peer}, default or master, as in --systems ${peer},default`);
  }
  if (against !== undefined && modes.length === 0) throw new Error("--against needs default or master among --systems");
  if (withPeer && !hasProgram(program)) {
    throw new Error(`${program} is not installed: install it, or leave it out with --systems default,master`);
  }
  return { modes, withPeer };
}

/** Returns the modes of this checkout, and then those of each other version. */
export async function variantsOf(
  { modes, against = [] }: { readonly modes: readonly Mode[]; readonly against?: readonly string[] | undefined },
  stack: AsyncDisposableStack,
): Promise<Variant[]> {
  const variants: Variant[] = modes.map((mode) => ({ ...mode, program: selfCommand(["serve"]).args.slice(0, -1) }));
  for (const version of against) {
    const program = await serverOf(version, stack);
    variants.push(...modes.map((mode) => ({ ...mode, heading: `${version}, ${mode.heading.toLowerCase()}`, program })));
  }
  return variants;
}

/** A title, and a figure for each system. Lower is better. */
export type CostRow = readonly [title: string, figures: readonly number[]];

/** If `peer` names the first system, the figures are followed by the ratios of the other systems to it. */
export function formatCosts(
  title: string,
  headings: readonly string[],
  rows: readonly CostRow[],
  peer?: string,
): string {
  const compared = peer === undefined ? [] : headings.slice(1);
  return formatTable([
    [title, ...headings, ...compared.map((heading) => `${heading} ÷ ${peer}`)],
    ...rows.map(([row, figures]) => [
      row,
      ...withBestInBold(figures, "lower"),
      ...compared.map((_, i) => ratioCell(figures[i + 1]!, figures[0]!)),
    ]),
  ]);
}
