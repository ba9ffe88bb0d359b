// Reads a .env file. There is no standard, so it refuses what Docker Compose and the dotenv libraries read differently.
// The parsers of the runtime and of @std guess instead, and skip the lines that they cannot read.
import type { Collector } from "./collector.ts";

/** The size of a file, and of all its expansions together. */
export const MAX_ENV_UNITS = 16_000_000;

const ESCAPES: Readonly<Record<string, string>> = {
  "\\n": "\n",
  "\\r\\n": "\r\n",
  '\\"': '"',
  "\\\\": "\\",
  "\\$": "$",
};
const VARIABLE = /\$\{\w+\}|\$[\w{($]/g;
const ESCAPE_OR_VARIABLE = new RegExp(String.raw`\\r\\n|\\[^]|${VARIABLE.source}`, "g");
const QUOTE_IT = "put the value in single quotes to keep it as it is";

/** What is wrong with one value. It never shows the value, because these files hold secrets. */
class BadValue extends Error {}

export function readEnvFile(text: string, keys: Collector): void {
  new EnvFile(text.split(/\r\n|\r|\n/), keys).read();
}

class EnvFile {
  /** The number of lines that were read. */
  #line = 0;
  readonly #values = new Map<string, string>();
  #expandedUnits = 0;

  constructor(private readonly lines: readonly string[], private readonly keys: Collector) {}

  read(): void {
    while (this.#line < this.lines.length) {
      const text = this.lines[this.#line++]!.trimStart();
      if (text === "" || text.startsWith("#")) continue;
      const line = this.#line;
      const [start = "", name] = /^(?:export[ \t]+)?([\p{L}\p{N}_./-]+)[ \t]*=/u.exec(text) ?? [];
      if (name === undefined) {
        this.keys.reject(line, "this line is not NAME=VALUE: correct it, or make it a comment with #");
        continue;
      }
      const before = this.#expandedUnits;
      try {
        const value = this.#value(text.slice(start.length));
        this.keys.add(line, name, value);
        this.#values.set(name, value);
        if (this.#expandedUnits > before) this.keys.warn(line, `\${…} in ${name} is replaced with the earlier value`);
      } catch (error) {
        if (!(error instanceof BadValue)) throw error;
        this.keys.reject(line, `the value of ${name} ${error.message}`);
        this.#values.set(name, "");
      }
    }
  }

  #value(written: string): string {
    const [quote] = written.trimStart();
    if (quote !== '"' && quote !== "'") return unquoted(written).replace(VARIABLE, (found) => this.#expand(found));
    const content = this.#quoted(written.trimStart().slice(1), quote);
    if (quote === "'") return content;
    if (/^([A-Za-z]:|\.\.?|%\w+%)\\[^\\]/.test(content)) {
      fail(`is a Windows path, whose \\ would be an escape: ${QUOTE_IT}`);
    }
    return content.replace(
      ESCAPE_OR_VARIABLE,
      (found) =>
        found[0] === "$" ? this.#expand(found) : ESCAPES[found] ?? fail(`has a \\ that is no escape: ${QUOTE_IT}`),
    );
  }

  /** Reads on to the closing quote. */
  #quoted(first: string, quote: string): string {
    const parts = [first];
    let end: number;
    while ((end = closingQuote(parts.at(-1)!, quote)) === -1) {
      parts.push(this.lines[this.#line++] ?? fail(`has no closing ${quote}: add it`));
    }
    const last = parts.pop()!;
    if (!/^(\s*$|\s+#)/.test(last.slice(end + 1))) {
      fail(`goes on after the ${quote} on line ${this.#line}: close each quote, and write \\" within double quotes`);
    }
    return [...parts, last.slice(0, end)].join("\n");
  }

  /** The importing shell's environment is not the application's, so only the file counts. */
  #expand(variable: string): string {
    const value = variable.endsWith("}") ? this.#values.get(variable.slice(2, -1)) : undefined;
    if (value === undefined) {
      fail(`has a $ that is no \${NAME} of an earlier line: write out the result, or ${QUOTE_IT}`);
    }
    this.#expandedUnits += value.length + 1;
    return this.#expandedUnits <= MAX_ENV_UNITS
      ? value
      : fail(`expands beyond ${MAX_ENV_UNITS} characters: shorten it`);
  }
}

function fail(problem: string): never {
  throw new BadValue(problem);
}

function closingQuote(text: string, quote: string): number {
  for (let at = 0; at < text.length; at++) {
    if (text[at] === quote) return at;
    if (text[at] === "\\" && quote === '"') at++;
  }
  return -1;
}

function unquoted(written: string): string {
  const [start, comment] = written.split(/[ \t]#/, 2);
  const value = start!.trim();
  if (/^[`“”„‘’«]/.test(value)) fail(`begins with ${value[0]}: use straight quotes (' or ")`);
  const isCutInQuotes = comment !== undefined && ['"', "'"].some((quote) => value.split(quote).length % 2 === 0);
  if (value.includes("#") || isCutInQuotes) fail(`has a #, which some programs take for a comment: ${QUOTE_IT}`);
  if (/\s\\$/.test(value)) fail(`continues on the next line in a shell only: ${QUOTE_IT}`);
  return value;
}
