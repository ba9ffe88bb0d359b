import { nextTurn } from "../platform/steady_timers.ts";

/** How many bytes from clients a node processes per turn of the event loop. */
export const TURN_BYTES = 128 * 1024;

/** Lets client connections take turns, so that timers and peers are served however much clients send. */
export class ReadPacer {
  #bytes = 0;
  readonly #waiting: { readonly bytes: number; readonly resolve: () => void }[] = [];

  /** `later` begins the next turn. */
  constructor(private readonly later: (next: () => void) => void = nextTurn) {}

  get isBusy(): boolean {
    return this.#waiting.length > 0;
  }

  /** Returns a promise if these bytes must wait for a later turn. */
  admit(bytes: number): Promise<void> | null {
    if (this.#bytes < TURN_BYTES) {
      this.#bytes += bytes;
      return null;
    }
    if (this.#waiting.length === 0) this.later(() => this.#nextTurn());
    return new Promise((resolve) => this.#waiting.push({ bytes, resolve }));
  }

  #nextTurn(): void {
    this.#bytes = 0;
    while (this.#waiting.length > 0 && this.#bytes < TURN_BYTES) {
      const { bytes, resolve } = this.#waiting.shift()!;
      this.#bytes += bytes;
      resolve();
    }
    if (this.#waiting.length > 0) this.later(() => this.#nextTurn());
  }
}
