import { type Clocks, envOf } from "../../node/clock.ts";
import type { Env } from "../../node/ports.ts";

export type { Clocks };

export const SYSTEM_CLOCKS: Clocks = { monotonicMs: () => performance.now(), wallMs: () => Date.now() };

/** Returns a source of numbers in [0, 1) with 53 secure bits, of which a command may make a secret. */
function secureRandom(): () => number {
  // One call of `getRandomValues` costs as much as taking hundreds of numbers from the pool.
  const pool = new Uint32Array(512);
  let unused = 0;
  return () => {
    if (unused < 2) unused = crypto.getRandomValues(pool).length;
    return (pool[--unused]! * 2 ** 21 + (pool[--unused]! >>> 11)) / 2 ** 53;
  };
}

/** Returns an environment backed by the host's clocks and its secure random source. */
export function systemEnv(clocks: Clocks = SYSTEM_CLOCKS): Required<Env> {
  return envOf(clocks, secureRandom());
}

/**
 * Clocks that are frozen during a node's step, as in the simulator, because a step reads the time dozens of times. They
 * are sampled after the inputs arrive and before anything is sent, which is all that leases require.
 */
export class StepClocks implements Clocks {
  #isFrozen = false;
  #monotonicMs = 0;
  #wallMs = 0;

  constructor(readonly clocks: Clocks = SYSTEM_CLOCKS) {}

  readonly monotonicMs = (): number => this.#isFrozen ? this.#monotonicMs : this.clocks.monotonicMs();
  readonly wallMs = (): number => this.#isFrozen ? this.#wallMs : this.clocks.wallMs();

  /** Samples the clocks and keeps them frozen while `step` runs. */
  hold(step: () => void): void {
    this.#monotonicMs = this.clocks.monotonicMs();
    this.#wallMs = this.clocks.wallMs();
    this.#isFrozen = true;
    try {
      step();
    } finally {
      this.#isFrozen = false;
    }
  }
}
