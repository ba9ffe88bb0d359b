/**
 * A buffer that is used again and again. A new one that is needed for a while would stay until the next major garbage
 * collection, and bring that collection forward.
 */
export class Scratch {
  #buffer = new Uint8Array();

  /** Returns bytes with any content. They are valid until the next call. */
  take(length: number): Uint8Array {
    if (this.#buffer.length < length) this.#buffer = new Uint8Array(Math.ceil(1.5 * length));
    return this.#buffer.subarray(0, length);
  }
}
