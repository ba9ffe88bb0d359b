import { type Clocks, envOf } from "../node/clock.ts";
import type { Env } from "../node/ports.ts";

export type { Clocks };

/** The clocks of this machine. */
export const SYSTEM_CLOCKS: Clocks = { monotonicMs: () => performance.now(), wallMs: () => Date.now() };

/** The clock and the random numbers of a real machine. */
export function systemEnv(clocks: Clocks = SYSTEM_CLOCKS): Required<Env> {
  return envOf(clocks, Math.random);
}

/**
 * Clocks that stand still during a step of a node, as in the simulator. A node asks for the time dozens of times per step. They are read after
 * the inputs have arrived and before anything leaves, which is all that leases need.
 */
export class StepClocks implements Clocks {
  #isHeld = false;
  #monotonicMs = 0;
  #wallMs = 0;

  constructor(readonly clocks: Clocks = SYSTEM_CLOCKS) {}

  readonly monotonicMs = (): number => this.#isHeld ? this.#monotonicMs : this.clocks.monotonicMs();
  readonly wallMs = (): number => this.#isHeld ? this.#wallMs : this.clocks.wallMs();

  /** Runs a step at the present time. */
  hold(step: () => void): void {
    this.#monotonicMs = this.clocks.monotonicMs();
    this.#wallMs = this.clocks.wallMs();
    this.#isHeld = true;
    try {
      step();
    } finally {
      this.#isHeld = false;
    }
  }
}
