import type { MachineRuntime } from "../../machine/run/machine_runtime.ts";
import type { StatusResult } from "../../protocol/requests.ts";
import type { StoredLease } from "../../store/store.ts";
import type { Context } from "../context.ts";
import type { Membership } from "../membership/membership.ts";
import type { Replication } from "../replication/replication.ts";
import type { Progress } from "../status/progress.ts";
import type { RecentRefusals } from "../status/recent_refusals.ts";
import type { AnswerBudget } from "./answer_budget.ts";

/**
 * The node as the handlers of clients' requests see it. They come last, so they may use all of the other two parts.
 *
 * @internal
 */
export interface ServingNode extends Context {
  readonly membership: Membership;
  readonly replication: Replication;
  readonly execution: {
    readonly runtime: MachineRuntime | null;
    readonly leaseExpiry: { remainingMsOf(lease: StoredLease): number | undefined };
    readonly budget: AnswerBudget;
    readonly progress: Progress;
    readonly refusals: RecentRefusals;
  };
  readonly isMaster: boolean;
  leaseStatus(): Pick<StatusResult, "master" | "leaseRemainingMs" | "leaseWaitMs" | "mode">;
  decisionWanted(): void;
}
