// Reads JSON with comments and trailing commas. Unlike `JSON.parse`, it gives line numbers, keeps the spelling of
// numbers, and takes input that is too large for one string.
import { ConfigurationError } from "../platform/errors.ts";

/** The longest string or nested value. The largest value of a store fits, even if each character is escaped. */
const MAX_UNITS = 13_000_000;
const MAX_DEPTH = 1000;

/** Parses a document piece by piece. All methods throw a `ConfigurationError` if it is invalid. */
export class JsonScanner {
  /** The line of the next token. */
  line = 1;
  #text = "";
  #at = 0;
  /** The length of the text before `#text`. */
  #dropped = 0;
  /** The number of spaces and line breaks between the tokens so far. */
  #spaces = 0;

  constructor(private readonly chunks: Iterator<string>, readonly source: string) {}

  /** Skips spaces and comments, and returns the next character; the empty string at the end. */
  peek(): string {
    for (;;) {
      const character = this.#characterAt(0);
      if (character === "/" && this.#skipComment()) continue;
      if (character !== " " && character !== "\n" && character !== "\t" && character !== "\r") return character;
      this.#skip();
      this.#spaces++;
    }
  }

  /** Reads an object, and yields each name with its line. The caller must then read the value. */
  *members(): Generator<readonly [name: string, line: number], void> {
    for (this.#expect("{"); this.peek() !== "}"; this.peek() !== "}" && this.#expect(",")) {
      if (this.peek() !== '"') this.#fail();
      const member = [this.#scalar() as string, this.line] as const;
      this.#expect(":");
      yield member;
    }
    this.#at++;
  }

  /** Reads a list, and yields the line of each element. The caller must then read the element. */
  *elements(): Generator<number, void> {
    for (this.#expect("["); this.peek() !== "]"; this.peek() !== "]" && this.#expect(",")) yield this.line;
    this.#at++;
  }

  value(): unknown {
    return this.peek() === '"' ? this.#scalar() : JSON.parse(this.json());
  }

  /** Reads a whole value as compact JSON. Numbers keep their spelling, which a `number` may not hold. */
  json(depth = 0, start: number = this.#dropped + this.#at): string {
    if (depth > MAX_DEPTH) {
      throw new ConfigurationError(`${this.source} is nested too deeply. Check that it is the right file.`);
    }
    this.#checkLength(this.#dropped + this.#at - start);
    const first = this.peek();
    const next = () => this.json(depth + 1, start);
    if (first === "{") return `{${Array.from(this.members(), ([name]) => `${JSON.stringify(name)}:${next()}`)}}`;
    if (first === "[") return `[${Array.from(this.elements(), next)}]`;
    if (first === '"') return JSON.stringify(this.#scalar());
    const length = this.#wordLength();
    const word = this.#text.slice(this.#at, this.#at + length);
    this.#scalar();
    return word;
  }

  /** Checks that nothing follows. */
  end(): void {
    if (this.peek() !== "") this.#fail();
  }

  #scalar(): unknown {
    const length = this.#characterAt(0) === '"' ? this.#stringLength() : this.#wordLength();
    let value: unknown;
    try {
      value = JSON.parse(this.#text.slice(this.#at, this.#at + length));
    } catch {
      this.#fail();
    }
    this.#at += length;
    return value;
  }

  #stringLength(): number {
    for (let from = 1;;) {
      const quote = this.#text.indexOf('"', this.#at + from);
      if (quote === -1) {
        from = this.#text.length - this.#at;
        if (!this.#appendChunk()) throw new ConfigurationError(endsTooEarly(this.source));
        continue;
      }
      from = quote + 1 - this.#at;
      let backslashes = 0;
      while (this.#text[quote - 1 - backslashes] === "\\") backslashes++;
      if (backslashes % 2 === 0) return from;
    }
  }

  #wordLength(): number {
    let length = 0;
    // The loop also stops at the end of the input, where the character is "", which every string includes.
    while (!' \t\r\n[]{}:,/"'.includes(this.#characterAt(length))) length++;
    return length;
  }

  #skipComment(): boolean {
    const kind = this.#characterAt(1);
    if (kind !== "/" && kind !== "*") return false;
    this.#at += 2;
    if (kind === "/") {
      while (!"\r\n".includes(this.#characterAt(0))) this.#at++;
      return true;
    }
    while (this.#characterAt(0) !== "*" || this.#characterAt(1) !== "/") {
      if (this.#characterAt(0) === "") this.#fail();
      this.#skip();
    }
    this.#at += 2;
    return true;
  }

  #skip(): void {
    const character = this.#text[this.#at++];
    if (character === "\n" || (character === "\r" && this.#characterAt(0) !== "\n")) this.line++;
  }

  #expect(character: string): void {
    if (this.peek() !== character) this.#fail();
    this.#at++;
  }

  #characterAt(offset: number): string {
    while (this.#at + offset >= this.#text.length) if (!this.#appendChunk()) return "";
    return this.#text[this.#at + offset]!;
  }

  /** Appends the next chunk, and drops what has been read. Returns `false` at the end. */
  #appendChunk(): boolean {
    this.#checkLength(this.#text.length - this.#at);
    const chunk = this.chunks.next();
    if (chunk.done) return false;
    this.#dropped += this.#at;
    this.#text = this.#text.slice(this.#at) + chunk.value;
    this.#at = 0;
    return true;
  }

  #checkLength(units: number): void {
    if (units <= MAX_UNITS) return;
    throw new ConfigurationError(
      `${this.source}:${this.line} has a value of more than ${MAX_UNITS} characters. Check that it is the right file.`,
    );
  }

  #fail(): never {
    const rest = this.#characterAt(0) && this.#text.slice(this.#at);
    if (rest === "" && this.#dropped + this.#at === this.#spaces) throw new ConfigurationError(isEmpty(this.source));
    throw new ConfigurationError(rest === "" ? endsTooEarly(this.source) : notJson(this.source, this.line, rest));
  }
}

export function isEmpty(source: string): string {
  return `${source} is empty. Check that it is the right file, and how it was written.`;
}

function endsTooEarly(source: string): string {
  return `${source} seems truncated: its JSON ends too early. Use a complete copy or, if you edited it, close all braces, quotes and comments.`;
}

/** Describes a syntax error at the start of `remainder`. */
function notJson(source: string, line: number, remainder: string): string {
  const [rest] = remainder.split(/[\r\n]/, 1);
  const advice = /^[A-Za-z_$'‘’“”„«]/.test(rest!)
    ? 'Put names and text in straight double quotes (")'
    : /^\s/.test(rest!)
    ? "An invisible character is there, so type the space again"
    : "Correct this line or the one before it";
  return `${source}:${line} is not JSON from here on: ${rest!.slice(0, 40)}. ${advice}.`;
}
