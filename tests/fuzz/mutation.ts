// Seeded fuzz input: random bytes and mutations of valid datagrams.
import type { Random } from "../../src/machine/define/random.ts";
import { read } from "../support/documents.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Replacements for JSON numbers: boundary values and wrong types. */
const NUMBERS = [
  "0",
  "-0",
  "-1",
  "0.5",
  "1e3",
  "1e400",
  "4503599627370496",
  "4503599627370497",
  "null",
  '"1"',
  "[]",
  "{}",
];
/** Replacements for JSON strings. */
const STRINGS = ['""', '"A"', '"B"', '"\\ud800"', '"\\u0000"', '"__proto__"', '"constructor"', "null", "7", "[]", "{}"];

/** Returns the datagrams of the example conversation, which cover every type, addressed to `cluster`. */
export function exampleDatagrams(cluster = "test"): Uint8Array[] {
  const { text } = read("tests/protocol/conversation.txt");
  return [...text.matchAll(/^\w+ → \w+: (\{.*\})$/gm)].map(([, datagram]) =>
    encoder.encode(datagram!.replace('"cluster":"example"', `"cluster":"${cluster}"`))
  );
}

/** Generates datagrams from a corpus of valid ones. */
export class Mutator {
  constructor(readonly random: Random, readonly corpus: readonly Uint8Array[]) {}

  /** Returns a corpus entry with up to three mutations, or occasionally random bytes. */
  next(): Uint8Array {
    const { random } = this;
    if (random.chance(0.05)) return this.#bytes(random.below(random.chance(0.01) ? 65_507 : 200));
    let bytes = random.pick(this.corpus);
    for (let times = random.below(4); times > 0; times--) bytes = this.#mutate(bytes);
    return bytes.subarray(0, 65_507);
  }

  #mutate(bytes: Uint8Array): Uint8Array {
    const { random } = this;
    const at = random.below(bytes.length + 1);
    switch (random.below(6)) {
      case 0:
        return concat(bytes.subarray(0, at), this.#bytes(random.below(8)), bytes.subarray(at + random.below(8)));
      case 1:
        return bytes.subarray(0, at);
      case 2: {
        const other = random.pick(this.corpus);
        return concat(bytes.subarray(0, at), other.subarray(random.below(other.length + 1)));
      }
      case 3:
        return this.#replaceOne(bytes, /"[^"]*"/g, STRINGS);
      default:
        return this.#replaceOne(bytes, /\d+/g, NUMBERS);
    }
  }

  #replaceOne(bytes: Uint8Array, what: RegExp, by: readonly string[]): Uint8Array {
    const text = decoder.decode(bytes);
    const found = [...text.matchAll(what)];
    if (found.length === 0) return bytes;
    const { index, 0: old } = this.random.pick(found);
    return encoder.encode(text.slice(0, index) + this.random.pick(by) + text.slice(index + old.length));
  }

  #bytes(length: number): Uint8Array {
    return Uint8Array.from({ length }, () => this.random.below(256));
  }
}

function concat(...parts: readonly Uint8Array[]): Uint8Array {
  const result = new Uint8Array(parts.reduce((length, part) => length + part.length, 0));
  let at = 0;
  for (const part of parts) {
    result.set(part, at);
    at += part.length;
  }
  return result;
}
