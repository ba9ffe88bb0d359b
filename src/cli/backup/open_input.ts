import { chunksOf, fileInput, type Input } from "../../backup/input.ts";
import { explained } from "../../system/config/text_file.ts";
import { readInput, STANDARD_INPUT } from "../shared/cluster.ts";
import type { Terminal } from "../shared/terminal.ts";

export const AT = {
  "at POINT": "with an archive: a time, such as 2027-02-01T08:10Z or '10m ago', a revision, or latest",
} as const;

/** Opens a file, or standard input for `-`. Errors call it `what`, such as "the backup", and end with `advice`. */
export async function inputOf(terminal: Terminal, file: string, what: string, advice: string): Promise<Input> {
  if (!STANDARD_INPUT.includes(file)) return fileInput(file, what, advice);
  const source = "standard input";
  const rest = chunksOf((buffer) => explained(source, advice, () => terminal.readSync?.(buffer) ?? null));
  // If there is nothing, `readInput` tells a closed input from an empty one.
  const first = rest.next().value ?? await readInput(terminal, what, Infinity);
  function* chunks(): Generator<Uint8Array, void> {
    yield first;
    yield* rest;
  }
  return { source, size: null, chunks: chunks() };
}
