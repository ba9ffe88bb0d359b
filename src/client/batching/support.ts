import { firstStatus } from "../calls/writes.ts";
import { NEWEST_VERSION, rulesOf } from "../../node/state/rules.ts";
import type { Router } from "../routing/router.ts";

const STATUS_TIMEOUT_MS = 1000;
/** How long a cluster that takes no batches is not asked again. */
const RECHECK_MS = 5000;

interface Features {
  readonly takesBatches: boolean;
  readonly takesTokens: boolean;
}

const NONE: Features = { takesBatches: false, takesTokens: false };

/** Finds out what the cluster takes. A node of 0.8 would discard a datagram with a new field, with all its requests. */
export class Support {
  #features = NONE;
  #epoch = 0;
  #askAtMs = -Infinity;
  #asking: Promise<void> | null = null;

  constructor(private readonly router: Router) {}

  /** What is known now. If that may be outdated, the nodes are asked in the background. */
  get features(): Features {
    const { exchange: { options: { local } }, tracker } = this.router;
    if (this.#epoch !== tracker.epoch) [this.#epoch, this.#features, this.#askAtMs] = [tracker.epoch, NONE, -Infinity];
    if (this.#features.takesBatches) return this.#features;
    if (local?.takesBatches) return this.#features = featuresOf(local.protocolVersion!(), local.takesBatches());
    if (performance.now() >= this.#askAtMs) this.#asking ??= this.#ask();
    return this.#features;
  }

  /** The question that is under way, unless tokens are known to work. */
  get pending(): Promise<void> | null {
    return this.features.takesTokens ? null : this.#asking;
  }

  /** Call this when a batch is refused. The machine may have changed. */
  doubt(): void {
    this.#features = { ...this.#features, takesBatches: false };
  }

  async #ask(): Promise<void> {
    const { router, router: { tracker: { epoch } } } = this;
    const untilMs = performance.now() + STATUS_TIMEOUT_MS;
    // The calls themselves report errors such as a missing permission.
    const status = await firstStatus(router, router.nodes.candidates(), untilMs).catch(() => null);
    this.#asking = null;
    if (epoch !== router.tracker.epoch) return;
    this.#askAtMs = performance.now() + (status === null ? STATUS_TIMEOUT_MS : RECHECK_MS);
    if (status !== null) this.#features = featuresOf(status.rules?.version ?? 1, status.takesBatches === true);
  }
}

function featuresOf(protocolVersion: number, takesBatches: boolean): Features {
  return { takesBatches, takesTokens: rulesOf(Math.min(protocolVersion, NEWEST_VERSION)).hasBatches === true };
}
