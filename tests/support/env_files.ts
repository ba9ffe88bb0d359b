// Generates and reads .env files.
import { Buffer } from "node:buffer";
import { readAs } from "../../src/backup/import/formats.ts";
import type { Random } from "../../src/machine/define/random.ts";
import { ConfigurationError } from "../../src/system/platform/errors.ts";

const PIECES: readonly string[] = [
  ...["a", "word", "1", "é", "日本", " ", "\t", "=", ":", "/", "{", "}", "“", "'", '"', "`", "#", " #", "\n", "C:"],
  ...["$", "$A", "${A}", "${Z:-d}", "$1", "$(x)", "\\", "\\n", "\\r", "\\t", "\\d", "\\0", "\\\\", '\\"'],
];

/** Returns up to three lines, rich in what parsers treat specially. */
export function randomEnvFile(random: Random): string {
  const lines = Array.from({ length: 1 + random.below(3) }, (_, index) => {
    if (index > 0 && random.chance(0.2)) return random.pick(["", "# it's", "UNSET", "export UNSET", "[part]"]);
    const quote = random.pick(["", '"', "'"]);
    const value = Array.from({ length: random.below(4) }, () => random.pick(PIECES)).join("");
    const name = random.pick(["", "", " ", "export "]) + random.pick(["A", "B", "c.d", "e-1"]);
    return name + random.pick(["=", "=", " = "]) + quote + value + quote + random.pick(["", "", " ", " # c", "#c"]);
  });
  return `${lines.join(random.pick(["\n", "\r\n"]))}\n`;
}

/** `values` is `null` if the file is refused. */
export function readEnv(text: string, literal = false): { values: Record<string, string> | null; notes: string[] } {
  const notes: string[] = [];
  const input = { source: "in", size: null, chunks: [Buffer.from(text)] };
  try {
    using keys = readAs(input, "env", { warn: (note) => notes.push(note) }, { literal });
    return { values: Object.fromEntries(Array.from(keys.items(), ({ key, value }) => [key, value])), notes };
  } catch (error) {
    if (!(error instanceof ConfigurationError)) throw error;
    return { values: null, notes: [...notes, `error: ${error.message}`] };
  }
}
