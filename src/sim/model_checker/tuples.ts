/** Rows are allocated in chunks, so growing never copies them. */
const CHUNK_BITS = 16;
const CHUNK = 1 << CHUNK_BITS;

/** An append-only table of unsigned 32-bit integers. */
export class Rows {
  size = 0;
  #chunks: Uint32Array[] = [];

  constructor(readonly width: number) {}

  get bytes(): number {
    return this.#chunks.length * CHUNK * this.width * 4;
  }

  /** Adds a row and returns its index. */
  append(row: ArrayLike<number>): number {
    const index = this.size++;
    if ((index & (CHUNK - 1)) === 0) this.#chunks.push(new Uint32Array(CHUNK * this.width));
    this.#chunks[index >>> CHUNK_BITS]!.set(row, (index & (CHUNK - 1)) * this.width);
    return index;
  }

  at(index: number, column: number): number {
    return this.#chunks[index >>> CHUNK_BITS]![(index & (CHUNK - 1)) * this.width + column]!;
  }

  read(index: number, into: Uint32Array): void {
    const chunk = this.#chunks[index >>> CHUNK_BITS]!;
    const from = (index & (CHUNK - 1)) * this.width;
    for (let column = 0; column < this.width; column++) into[column] = chunk[from + column]!;
  }

  equals(index: number, row: Uint32Array): boolean {
    const chunk = this.#chunks[index >>> CHUNK_BITS]!;
    const from = (index & (CHUNK - 1)) * this.width;
    for (let column = 0; column < this.width; column++) if (chunk[from + column] !== row[column]) return false;
    return true;
  }
}

/**
 * A hash set of rows with linear probing. It compares whole rows, so a hash collision cannot hide a state. The table
 * costs 6 to 12 bytes per row.
 */
export class Tuples {
  /** Whether the last `intern` added a row. */
  added = false;
  #rows: Rows;
  #slots = new Uint32Array(1 << 12);

  constructor(width: number) {
    this.#rows = new Rows(width);
  }

  get size(): number {
    return this.#rows.size;
  }

  /** Returns the index of the tuple. Adds it if it is new. */
  intern(tuple: Uint32Array): number {
    const mask = this.#slots.length - 1;
    let slot = hash(tuple) & mask;
    for (let found = this.#slots[slot]!; found !== 0; found = this.#slots[slot]!) {
      if (this.#rows.equals(found - 1, tuple)) {
        this.added = false;
        return found - 1;
      }
      slot = (slot + 1) & mask;
    }
    this.#slots[slot] = this.size + 1;
    this.added = true;
    const index = this.#rows.append(tuple);
    if (this.size * 3 > this.#slots.length * 2) this.#grow();
    return index;
  }

  read(index: number, into: Uint32Array): void {
    this.#rows.read(index, into);
  }

  #grow(): void {
    this.#slots = new Uint32Array(this.#slots.length * 2);
    const mask = this.#slots.length - 1;
    const tuple = new Uint32Array(this.#rows.width);
    for (let index = 0; index < this.size; index++) {
      this.read(index, tuple);
      let slot = hash(tuple) & mask;
      while (this.#slots[slot] !== 0) slot = (slot + 1) & mask;
      this.#slots[slot] = index + 1;
    }
  }
}

/** Distributes similar tuples over all slots (the mixing steps of MurmurHash3). */
function hash(tuple: Uint32Array): number {
  let h = 0x9e3779b9;
  for (let i = 0; i < tuple.length; i++) {
    h = Math.imul(h ^ tuple[i]!, 0xcc9e2d51);
    h = (h << 13) | (h >>> 19);
    h = Math.imul(h, 5) + 0xe6546b64;
  }
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return h ^ (h >>> 16);
}
