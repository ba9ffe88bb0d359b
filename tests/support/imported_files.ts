// Reads files as `kv import` does, and generates .properties files.
import { Buffer } from "node:buffer";
import { anyFormat, type Format, type FormatOptions, readAs } from "../../src/backup/import/formats.ts";
import type { Random } from "../../src/machine/define/random.ts";
import { ConfigurationError } from "../../src/system/platform/errors.ts";

export interface Imported {
  /** `null` if the file is refused. */
  readonly values: Record<string, string> | null;
  /** The warnings, and then any error. */
  readonly notes: string[];
}

export function readFile(
  source: string,
  content: string | Uint8Array,
  format?: Format,
  options?: FormatOptions,
): Imported {
  const notes: string[] = [];
  const input = { source, size: null, chunks: [Buffer.from(content)] };
  try {
    using keys = readAs(input, format ?? anyFormat, { warn: (note) => notes.push(note) }, options);
    return { values: Object.fromEntries(Array.from(keys.items(), ({ key, value }) => [key, value])), notes };
  } catch (error) {
    if (!(error instanceof ConfigurationError)) throw error;
    return { values: null, notes: [...notes, `error: ${error.message}`] };
  }
}

export const PROPERTIES: string = [
  "# a comment does not continue \\",
  "db.url=jdbc:h2:mem?a=b # kept ",
  "  ! another comment",
  "\tversion : 1.10",
  "space \f= = 007",
  "a\\ key\\:\\= \\u00e9\\t\\u65E5",
  "alone",
  "list = one, \\\n    #two\\\n",
  "path=C\\:\\\\logs\\\\",
  '__proto__="${x}"',
  "city=Zürich",
  "last=end\\",
].join("\n");

const PIECES: readonly string[] = [
  ...["a", "b.c", "u", "1", "é", "\xa0", " ", "\t", "\f", "=", ":", " = ", "#", "!", '"', "${a}", "\n", "\r", "\r\n"],
  ...["\\", "\\\\", "\\\n", "\\\r\n  ", "\\ ", "\\=", "\\:", "\\n", "\\t", "\\f", "\\r", "\\u00e9", "\\u65E5", "\nk"],
];

/** Returns text that is rich in what the syntax treats specially. */
export function randomProperties(random: Random): string {
  return `k${Array.from({ length: random.below(25) }, () => random.pick(PIECES)).join("")}`;
}
