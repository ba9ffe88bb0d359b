import { type Clocks, envOf } from "../../node/clock.ts";
import type { Env } from "../../node/ports.ts";

export type { Clocks };

export const SYSTEM_CLOCKS: Clocks = { monotonicMs: () => performance.now(), wallMs: () => Date.now() };

/** Returns an environment backed by the host's clocks and `Math.random`. */
export function systemEnv(clocks: Clocks = SYSTEM_CLOCKS): Required<Env> {
  return envOf(clocks, Math.random);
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
