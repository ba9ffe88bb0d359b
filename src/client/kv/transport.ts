import type { ClientResponse } from "../../node/requests.ts";
import type { Step } from "../../state/steps.ts";
import type { ClusterTracker } from "../cluster_tracker.ts";
import type { Question } from "../exchange.ts";
import type { Verdict } from "../failover.ts";
import type { CallOptions, WatchOptions } from "../options.ts";
import type { OutageMonitor } from "../outages.ts";
import type { GetOutcome, ProposeOutcome, WatchEvent } from "../outcomes.ts";
import type { ChangesOptions, ChangesOutcome } from "./changes.ts";

type Failure = Exclude<GetOutcome, { outcome: "value" }>;

/** What the store's methods need from a client. */
export interface Transport {
  /** Asks nodes until one gives a final answer. Resolves with an unknown outcome if none answers. */
  ask<T>(
    request: Question,
    options: CallOptions & WatchOptions,
    judge: (response: ClientResponse) => Verdict<T>,
  ): Promise<T | Failure>;
  propose(steps: readonly Step[], options: CallOptions): Promise<ProposeOutcome>;
  watch(options: WatchOptions): AsyncGenerator<WatchEvent, void, void>;
  changes(options: ChangesOptions): Promise<ChangesOutcome>;
  isClosed(): boolean;
  readonly tracker: ClusterTracker;
  readonly outages: OutageMonitor;
}
