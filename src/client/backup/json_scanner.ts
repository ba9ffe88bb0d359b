// Reads JSON that is too large for one string. It accepts what `parseJson` does.
import { ConfigurationError } from "../../system/platform/errors.ts";
import { isEmpty, nestedTooDeeply, notJson } from "../../system/config/json_document.ts";
import { notUtf8Message } from "../../system/config/text_file.ts";

/** The longest string or nested value. The largest value of a store fits, even if each character is escaped. */
const MAX_UNITS = 13_000_000;
const MAX_DEPTH = 1000;

/** The message suggests truncation first because, unlike a configuration, these files are rarely written by hand. */
function endsTooEarly(source: string): string {
  return `${source} seems truncated: its JSON ends too early. Use a complete copy or, if you edited it, close all braces, quotes and comments.`;
}

/** Thrown by a source of text in place of a chunk that cannot be decoded. */
export class UndecodableText extends Error {
  /** `linesBefore` counts the line breaks in that chunk before the error. */
  constructor(readonly linesBefore: number) {
    super("the text cannot be decoded");
  }
}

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
    if (depth > MAX_DEPTH) throw new ConfigurationError(nestedTooDeeply(this.source));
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
    let chunk: IteratorResult<string>;
    try {
      chunk = this.chunks.next();
    } catch (error) {
      if (!(error instanceof UndecodableText)) throw error;
      throw new ConfigurationError(notUtf8Message(this.source, this.line + error.linesBefore));
    }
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
