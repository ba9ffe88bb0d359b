import type { Update } from "../../state/entry.ts";
import { DEFAULT_TIME_LIMIT_MS } from "../../state/limits.ts";
import type { Context } from "../context.ts";
import { HOLDS } from "../pending_updates.ts";

/** The name of the timer that ends the wait. */
export const MASTER_OVERDUE = "silent master";

/**
 * A master whose lease has ended may only be running a long command, which its client then sends to the successor. Running that again
 * would cost the next lease too, and delay the answer. So the successor gives a command half a lease. If one takes longer, it holds all
 * commands back until the old master reports, or has had its time. Other writes go on meanwhile.
 *
 * @internal
 */
export class SilentMaster {
  #mayBeBusy = false;

  constructor(private readonly node: Context) {}

  /** How long a command may run for now. */
  get limitMs(): number {
    return this.#mayBeBusy ? this.node.settings.leaseWindowMs / 2 : Infinity;
  }

  /** Call this when a peer's lease has ended. */
  expired(): void {
    const { out, settings, state: { runner } } = this.node;
    // The master may have crashed, so clients must not wait for much longer than they do by default.
    const limitMs = Math.min(runner.policyOf()?.timeLimitMs ?? 0, DEFAULT_TIME_LIMIT_MS);
    // The master has been silent for at least half a lease by now.
    const waitMs = limitMs - settings.leaseWindowMs / 2;
    if (waitMs <= 0) return;
    this.#mayBeBusy = true;
    out.setTimer(MASTER_OVERDUE, waitMs);
  }

  hold(isCommand: (update: Update) => boolean): void {
    this.node.proposals[HOLDS] = isCommand;
  }

  /** Call this when a peer reports a slow command, and when the timer expires. */
  end(): void {
    this.#mayBeBusy = false;
    this.node.proposals[HOLDS] = null;
    this.node.offerSoon();
  }
}
