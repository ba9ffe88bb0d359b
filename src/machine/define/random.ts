// Seeded pseudorandom numbers that are identical on every host and engine.

/** A stream of random numbers (sfc32, which is small, fast and good enough for simulation). */
export class Random {
  #a: number;
  #b: number;
  #c: number;
  #counter = 1;

  /** `seed` is an integer up to 2^53. `stream` selects one of several streams. */
  constructor(seed: number, stream = 0) {
    this.#a = seed >>> 0;
    this.#b = Math.floor(seed / 2 ** 32) >>> 0;
    this.#c = stream >>> 0;
    for (let i = 0; i < 12; i++) this.#next();
  }

  #next(): number {
    const sum = (this.#a + this.#b + this.#counter++) | 0;
    this.#a = this.#b ^ (this.#b >>> 9);
    this.#b = (this.#c + (this.#c << 3)) | 0;
    this.#c = ((this.#c << 21) | (this.#c >>> 11)) + sum | 0;
    return sum >>> 0;
  }

  /** Returns a number in [0, 1). */
  unit(): number {
    return this.#next() / 2 ** 32;
  }

  /** Returns a number in [min, max). */
  between(min: number, max: number): number {
    return min + this.unit() * (max - min);
  }

  /** Returns an integer from 0 to `count` - 1. */
  below(count: number): number {
    return Math.floor(this.unit() * count);
  }

  /** Returns `true` with this probability. */
  chance(probability: number): boolean {
    return this.unit() < probability;
  }

  /** Returns an element of the list, which must not be empty. */
  pick<T>(list: readonly T[]): T {
    return list[this.below(list.length)]!;
  }

  /** Returns an exponentially distributed number with this mean. */
  wait(mean: number): number {
    return -logarithm(1 - this.unit()) * mean;
  }

  /** Returns the list in random order. */
  shuffled<T>(list: readonly T[]): T[] {
    const result = [...list];
    for (let i = result.length - 1; i > 0; i--) {
      const j = this.below(i + 1);
      [result[i], result[j]] = [result[j]!, result[i]!];
    }
    return result;
  }
}

/**
 * Natural logarithm on (0, 1] using only basic arithmetic. `Math.log` differs between engines in the last digit, which
 * would make storms irreproducible.
 */
function logarithm(x: number): number {
  let halvings = 0;
  for (; x < Math.SQRT1_2; x *= 2) halvings++;
  // ln x = 2 artanh((x - 1) / (x + 1)), whose series needs few terms this close to 1.
  const root = (x - 1) / (x + 1);
  const square = root * root;
  let sum = 0;
  for (let odd = 21; odd >= 1; odd -= 2) sum = sum * square + 1 / odd;
  return 2 * root * sum - halvings * Math.LN2;
}
