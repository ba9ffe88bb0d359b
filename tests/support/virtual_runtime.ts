import { Network } from "./network.ts";
import { Scheduler } from "./scheduler.ts";

/** A scheduler and network for tests that assert exact times: one host, a fixed latency and unrounded timers. */
export class VirtualRuntime extends Scheduler {
  readonly network: Network = new Network(this, 1);

  /** `delayMs` is the one-way latency. */
  constructor(public delayMs = 1) {
    super(1, { host: "127.0.0.1", exactTimers: true });
    this.network.latencyMs = () => this.delayMs;
  }
}
