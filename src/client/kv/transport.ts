import type { ClientResponse } from "../../protocol/requests.ts";
import type { Step } from "../../store/steps.ts";
import type { ClusterTracker } from "../routing/cluster_tracker.ts";
import type { Question } from "../transport/exchange.ts";
import type { Verdict } from "../transport/failover.ts";
import type { CompoundWrite } from "../api/on_behalf.ts";
import type { CallOptions, WatchOptions } from "../api/options.ts";
import type { OutageMonitor } from "../calls/outages.ts";
import type { ProposeOutcome, ReadFailure } from "../api/outcomes.ts";
import type { ChangesOptions, ChangesOutcome } from "./changes.ts";

/** What the store's methods need from a client. */
export interface Transport {
  /** Asks nodes until one gives a final answer. Resolves with an unknown outcome if none answers. */
  ask<T>(
    request: Question,
    options: CallOptions & WatchOptions,
    judge: (response: ClientResponse) => Verdict<T>,
  ): Promise<T | ReadFailure>;
  propose(steps: readonly Step[], options: CallOptions): Promise<ProposeOutcome>;
  changes(options: ChangesOptions): Promise<ChangesOutcome>;
  isClosed(): boolean;
  readonly compoundWrite: CompoundWrite;
  readonly tracker: ClusterTracker;
  readonly outages: OutageMonitor;
}
