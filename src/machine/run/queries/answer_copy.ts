// Copying a long answer is several times faster than encoding and parsing it.
import type { AnswerTaker } from "../call.ts";

/** A shorter answer is quicker as text, because the client needs that too. */
const MIN_UNITS = 300;
/** A longer answer is sent as text, whose size is checked exactly. */
const MAX_UNITS = 100_000;
const MAX_DEPTH = 32;
/** What any value but a string counts as. The longest number takes six times as much. */
const OTHER_UNITS = 5;
/** Marks a value that JSON would change, such as a `Date`, or that exceeds a limit. */
const UNUSUAL = Symbol("unusual");

/**
 * Takes a long answer of a query as plain data. The copy equals the result of encoding and parsing the answer, and
 * shares nothing with it.
 *
 * @internal
 */
export class AnswerCopy implements AnswerTaker {
  /** `null` until the query has run, and if it has returned its answer as text. */
  json: object | null = null;
  /** About the length of `json` as text. Like a character of any text, a unit takes at most six bytes as JSON. */
  units = 0;

  take(answer: unknown): boolean {
    this.units = 0;
    const copy = typeof answer === "object" ? this.#copy(answer, 0) : UNUSUAL;
    this.json = copy === UNUSUAL || this.units < MIN_UNITS ? null : copy as object;
    return this.json !== null;
  }

  #copy(value: unknown, depth: number): unknown {
    this.units += typeof value === "string" ? value.length + '"",'.length : OTHER_UNITS;
    if (this.units > MAX_UNITS) return UNUSUAL;
    if (typeof value === "string" || typeof value === "boolean" || value === null) return value;
    // Adding zero turns -0 into 0.
    if (typeof value === "number") return Number.isFinite(value) ? value + 0 : UNUSUAL;
    if (typeof value !== "object" || depth === MAX_DEPTH || "toJSON" in value) return UNUSUAL;
    if (Array.isArray(value)) return this.#copyList(value, depth + 1);
    return Object.getPrototypeOf(value) === Object.prototype ? this.#copyObject(value as never, depth + 1) : UNUSUAL;
  }

  #copyList(list: readonly unknown[], depth: number): unknown {
    if (list.length > MAX_UNITS || Object.getPrototypeOf(list) !== Array.prototype) return UNUSUAL;
    // The answers of a turn live together, so V8 would soon allocate those from a literal in the old generation.
    const copy = list.slice();
    for (let at = 0; at < list.length; at++) {
      const item = this.#copy(list[at] ?? null, depth);
      if (item === UNUSUAL) return UNUSUAL;
      copy[at] = item;
    }
    return copy;
  }

  #copyObject(object: Readonly<Record<string, unknown>>, depth: number): unknown {
    const copy: Record<string, unknown> = {};
    for (const name in object) {
      const given = Object.prototype.hasOwnProperty.call(object, name) ? object[name] : undefined;
      if (given === undefined) continue;
      this.units += name.length + '"":'.length;
      const field = name === "__proto__" ? UNUSUAL : this.#copy(given, depth);
      if (field === UNUSUAL) return UNUSUAL;
      copy[name] = field;
    }
    return copy;
  }
}
