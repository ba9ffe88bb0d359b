// Reads a .env file. There is no standard, so it accepts what Node's dotenv, python-dotenv and Docker Compose read
// alike; tests/long/env_tools_test.ts runs them. The parsers of the runtime and of @std guess, and skip what they
// cannot read. No message shows a value, because these files hold secrets.
import type { Collector } from "./collector.ts";

/** The maximum size of a file, and also of all its variable expansions together. */
export const MAX_ENV_UNITS = 16_000_000;

/** Reading stops after this many errors, because the input is then not a .env file. */
const MAX_ERRORS = 1000;

// An unbounded name could overflow the stack of the regular expression engine.
const ASSIGNMENT = /^(?:export[ \t]+)?([\p{L}\p{N}_./-]{1,65536})[ \t]*=/u;
const BARE_NAME = /^(?:export[ \t]+)?[\p{L}\p{N}_.[\]-]{1,65536}[ \t]*$/u;
const ESCAPES: Readonly<Record<string, string>> = { "\\n": "\n", "\\r": "\r", '\\"': '"', "\\\\": "\\", "\\$": "$" };
const VARIABLE = /\$\{\w+\}|\$[A-Za-z_{$]/g;
const ESCAPE = /\\[^]/g;
const ESCAPE_OR_VARIABLE = new RegExp(`${ESCAPE.source}|${VARIABLE.source}`, "g");
const WINDOWS_PATH = /^([A-Za-z]:|\.\.?|%\w+%|\\\\[\w.-]+)\\[^\\]|\w\\r[a-z]/;
const NO_ASSIGNMENT =
  "this line is not NAME=VALUE: correct it, make it a comment with #, or add --format yaml or --format properties";
const USE_LITERAL = "add --literal to keep such values as they are written";

/** What is wrong with one value. It has a `literal` reading if it is ambiguous rather than malformed. */
class BadValue {
  constructor(readonly problem: string, readonly literal?: string) {}
}

export interface EnvOptions {
  /** Keeps a value as it is written if it would be expanded, or refused as ambiguous. */
  readonly literal?: boolean;
}

interface Assignment {
  readonly line: number;
  value: string;
  /** Set if the value is ambiguous. That is no error if a later line replaces the value before it is used. */
  isForgivable?: boolean;
}

export function readEnvFile(text: string, keys: Collector, options: EnvOptions): void {
  new EnvFile(text.split(/\r\n|\r|\n/), keys, options).read();
}

class EnvFile {
  /** The number of lines that were read. */
  #line = 0;
  readonly #values = new Map<string, Assignment>();
  /** The error messages, by line number. */
  readonly #errors = new Map<number, string>();
  /** Warnings about the value being read, where it comes from or replaces another line. */
  readonly #remarks = new Set<string>();
  /** The last line where Node's dotenv could close a value in backticks. */
  readonly #lastBacktick: number;
  #expandedUnits = 0;

  constructor(
    private readonly lines: readonly string[],
    private readonly keys: Collector,
    private readonly options: EnvOptions,
  ) {
    this.#lastBacktick = lines.findLastIndex((text) => /`\s*(#|$)/.test(text)) + 1;
  }

  read(): void {
    this.#refuseOtherFormat();
    while (this.#line < this.lines.length && this.#errors.size < MAX_ERRORS) {
      const text = this.lines[this.#line++]!.trimStart();
      if (text === "" || text.startsWith("#")) continue;
      const [start = "", name] = ASSIGNMENT.exec(text) ?? [];
      if (name !== undefined) this.#assign(name, text.slice(start.length));
      else this.#errors.set(this.#line, NO_ASSIGNMENT);
    }
    for (const [line, problem] of this.#errors) this.keys.reject(line, problem);
    for (const [name, { line, value }] of this.#values) this.keys.add(line, name, value);
  }

  /**
   * Refuses a file that is not .env with one error, not one per line. Otherwise a list of words would even pass for an
   * empty file.
   */
  #refuseOtherFormat(): void {
    const lines = this.lines.map((text) => text.trimStart());
    const isContent = (text: string) => text !== "" && !text.startsWith("#");
    const assignments = lines.filter((text) => ASSIGNMENT.test(text)).length;
    const first = lines.findIndex((text) => isContent(text) && (assignments === 0 || !BARE_NAME.test(text)));
    if (first === -1 || ASSIGNMENT.test(lines[first]!) || 2 * assignments >= lines.filter(isContent).length) return;
    this.keys.refuse(first + 1, `${NO_ASSIGNMENT}. If this is the output of etcdctl get, add -w json to that command`);
  }

  #assign(name: string, written: string): void {
    const line = this.#line;
    const earlier = this.#values.get(name);
    const next: Assignment = { line, value: "" };
    this.#remarks.clear();
    try {
      next.value = this.#value(written);
    } catch (error) {
      if (!(error instanceof BadValue)) throw error;
      const { problem, literal } = error;
      next.isForgivable = literal !== undefined;
      if (literal !== undefined && this.options.literal) next.value = literal;
      else this.#errors.set(line, `the value of ${name} ${problem}${next.isForgivable ? `, or ${USE_LITERAL}` : ""}`);
    }
    if (earlier?.isForgivable) this.#errors.delete(earlier.line);
    if (earlier && earlier.value !== next.value) this.#remarks.add(`replaces that of line ${earlier.line}`);
    for (const remark of this.#remarks) this.keys.warn(line, `the value of ${name} ${remark}`);
    this.#values.set(name, next);
  }

  #value(written: string): string {
    const [quote] = written.trimStart();
    const isQuoted = quote === '"' || quote === "'";
    const text = isQuoted ? this.#quoted(written.trimStart().slice(1), quote) : this.#unquoted(written);
    if (quote === "'") {
      if (!text.includes("'")) return text;
      throw new BadValue("has a \\' that is no escape in some programs: use double quotes", text);
    }
    if (!this.options.literal && /(?<!\\)\$\(/.test(text)) {
      throw new BadValue("has a $(…), which only a shell would run: write out the result", text);
    }
    if (!isQuoted) return text.replace(VARIABLE, (found) => this.#expand(found, text));
    const escapes = Array.from(text.replaceAll("\\r\\n", "\\n").matchAll(ESCAPE), ([found]) => found[1]).join("");
    // Refuse escapes that programs read differently. Next to an unknown escape, as in "\\nas\reports", `\\` may mean
    // two backslashes.
    if (/[abftv0']/.test(escapes) || (/[^n"\\$]/.test(escapes) && /["\\$]/.test(escapes))) {
      throw new BadValue("has a \\ that is no escape in some programs: use single quotes", text);
    }
    if (WINDOWS_PATH.test(text) && /[nr"\\$]/.test(escapes)) {
      throw new BadValue("looks like a Windows path, but has an escape such as \\n: use single quotes", text);
    }
    const resolve = (found: string) => found[0] === "$" ? this.#expand(found, text) : ESCAPES[found] ?? found;
    return text.replace(ESCAPE_OR_VARIABLE, resolve);
  }

  #unquoted(written: string): string {
    const [start = ""] = written.split(/[ \t]#/, 1);
    const text = start.trim();
    const isCut = (quote: string) => text.split(quote).length % 2 === 0 && written.includes(quote, start.length);
    if (isCut('"') || isCut("'")) throw new BadValue("ends at a # that seems to belong to it: quote the whole value");
    if (/^[“”„‘’«]/.test(text)) throw new BadValue(`begins with ${text[0]}: use straight quotes (' or ")`, text);
    if (/\s\\$/.test(text)) {
      throw new BadValue("ends with a \\, which continues a line only in a shell: quote it", text);
    }
    if (text[0] === "`" && this.#line <= this.#lastBacktick) {
      throw new BadValue("begins with `, which some programs take for a quote: use ' instead", text);
    }
    if (text.includes("#")) throw new BadValue("has a #, which some programs take for a comment: quote it", text);
    return text;
  }

  /** Reads on to the closing quote. */
  #quoted(first: string, quote: string): string {
    const line = this.#line;
    const parts = [first];
    let end: number;
    while ((end = closingQuote(parts.at(-1)!, quote)) === -1 && this.#line < this.lines.length) {
      parts.push(this.lines[this.#line++]!);
    }
    const last = parts.pop()!;
    const text = [...parts, last.slice(0, end)].join("\n");
    const rest = last.slice(end + 1);
    // The quote may have been meant to open something, as in COLOR="#fff" after an unclosed value.
    const opensValue = parts.length > 0 && last[end - 1] === "=";
    const isCut = rest.includes(quote) && (rest[0] === "#" || opensValue);
    if (end !== -1 && /^\s*($|#)/.test(rest) && !isCut) return text;
    const problem = end === -1
      ? `has no closing ${quote}: add it`
      : `goes on after the ${quote} on line ${this.#line}: close each quote, and write \\" within double quotes`;
    // The literal value ends before a comment, but not at a quote that opens an inner string, as in "{"a": " #b"}".
    const literalEnd = first.search(new RegExp(String.raw`${quote}\s*$|(?<![:=,[] ?)${quote}\s+#`));
    if (literalEnd === -1) throw new BadValue(problem);
    // The value is one such as "C:\dir\" or "{"a": 1}". Resume after its first line. That stays linear, because the
    // search for a closing quote ends at the next opening one.
    this.#line = line;
    throw new BadValue(problem, first.slice(0, literalEnd));
  }

  /**
   * Expands a variable from earlier lines of the file only, because the importing shell's environment is not the
   * application's.
   */
  #expand(variable: string, within: string): string {
    const earlier = variable.endsWith("}") ? this.#values.get(variable.slice(2, -1)) : undefined;
    if (earlier === undefined || this.options.literal) {
      const problem = "has a $ that only some programs expand: write out the result, put it in single quotes";
      throw new BadValue(problem, within);
    }
    earlier.isForgivable = false;
    this.#expandedUnits += earlier.value.length + 1;
    if (this.#expandedUnits > MAX_ENV_UNITS) {
      throw new BadValue(`expands beyond ${MAX_ENV_UNITS} characters: shorten it`);
    }
    this.#remarks.add(`has its \${…} replaced with the earlier value: ${USE_LITERAL}`);
    return earlier.value;
  }
}

function closingQuote(text: string, quote: string): number {
  for (let at = 0; at < text.length; at++) {
    if (text[at] === quote) return at;
    // In single quotes, a backslash may end the value, as in 'C:\dir\'.
    if (text[at] === "\\" && (quote === '"' || /^(\\|'(?!\s*$|\s+#))/.test(text.slice(at + 1)))) at++;
  }
  return -1;
}
