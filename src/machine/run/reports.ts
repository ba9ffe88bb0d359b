import type { Diagnostic, FindingCode, FindingReport } from "../../protocol/diagnostic.ts";
import type { Activity, CallType } from "../../protocol/activity.ts";
import type { StatusResult } from "../../protocol/responses.ts";
import type { StoreUsage } from "../../protocol/status_reports.ts";
import type { Scheduler } from "./scheduler.ts";
import type { TimeLimit } from "./time_limit.ts";
import type { BackgroundWork } from "./background_work.ts";
import type { CallRouting } from "../deploys/call_routing.ts";
import type { MachineNode } from "./runtime_node.ts";
import type { Rollout } from "../deploys/rollout.ts";
import { bytesByToken } from "../../store/growth_by_token.ts";
import { OVERLONG_ADVICE } from "../../store/refusals.ts";
import { machineReport, rolloutTroubles, unusableBuildFindings } from "../deploys/rollout_report.ts";
import { countAnswers } from "./commands/answer_rows.ts";
import { TIMERS } from "../program.ts";
import { timerActivity, timerReport } from "../timers/timer_report.ts";
import type { TimerAudit } from "../timers/timer_audit.ts";
import { buildFindings, editFindings } from "../deploys/deploy_findings.ts";
import { lostCollectionFindings } from "../deploys/lost_collections.ts";
import { trialTroubles } from "../deploys/trial_report.ts";

/** Maximum number of suspended calls in a status, which must fit in a datagram. */
const MAX_SUSPENDED = 8;

interface ReportedParts {
  readonly scheduler: Scheduler;
  readonly timeLimit: TimeLimit;
  readonly rollout: Rollout;
  readonly routing: CallRouting;
  readonly background: BackgroundWork;
  readonly timerAudit: TimerAudit;
}

/**
 * What operators see of a machine. `awaited` are the peers whose builds are not known yet.
 *
 * @internal
 */
export class MachineReports {
  constructor(private readonly node: MachineNode, private readonly parts: ReportedParts) {}

  findings(awaited: readonly string[]): FindingReport<FindingCode>[] {
    const { node, parts: { background, rollout, scheduler, timeLimit, timerAudit } } = this;
    return [
      ...scheduler.usage.findings,
      ...unusableBuildFindings(node, rollout, awaited),
      ...buildFindings(node, rollout),
      ...editFindings(node),
      ...timerAudit.findings((name) => background.waiting.get(name) === "missing"),
      ...timeLimit.suspended.slice(0, MAX_SUSPENDED).map((name) => ({
        code: "call_suspended" as const,
        text: `node ${node.name} has suspended ${name}, which keeps exceeding its time limit`,
        next: OVERLONG_ADVICE,
      })),
      ...(node.options.callGuard?.findings.slice(0, MAX_SUSPENDED) ?? []),
    ];
  }

  /** See `StatusResult.notices`. */
  notices(): FindingReport<FindingCode>[] {
    const { node, parts: { routing, timerAudit } } = this;
    return [...timerAudit.notices, ...routing.unbound.findings, ...lostCollectionFindings(node)];
  }

  status(awaited: readonly string[]): Pick<StatusResult, "machine" | "timers"> & { readonly troubles: Diagnostic[] } {
    const { node, parts: { background, rollout } } = this;
    const troubles = [
      ...rolloutTroubles(node, rollout, awaited),
      // An index usually fails on an item only because that does not fit.
      ...rollout.trial.objection ? [] : rollout.indexes.troubles(rollout.builds.hasServingPeer || awaited.length > 0),
      ...trialTroubles(node, rollout.trial),
    ];
    return { ...machineReport(node, rollout), timers: timerReport(node, background.waiting), troubles };
  }

  /** What an operator can do about a full store, besides raising the quota. */
  get adviceToFreeSpace(): string {
    const { rows } = this.node.state.store;
    return countAnswers(rows) > rows.size / 2
      ? "lower idempotencyTtlMs and wait for the answers of idempotency keys to expire, which are most of the keys"
      : "delete keys, run commands that delete items";
  }

  usage(): Pick<StoreUsage, "commandBytes" | "indexBytes"> {
    const { commandBytes } = this.node.state.store;
    const indexBytes = this.node.state.indexes.bytes;
    return {
      ...(indexBytes > 0 && { indexBytes }),
      ...(commandBytes && { commandBytes: bytesByToken(commandBytes) }),
    };
  }

  activity(isVisible: (type: CallType, name: string) => boolean, hasQuorum: boolean): Activity {
    const { counts } = this.parts.scheduler;
    const { env, state: { store, program }, replication: { time } } = this.node;
    // Without a quorum the cluster time stands still, but the timers are late all the same.
    const now = hasQuorum ? time.forQuery : env.wallNow?.() ?? time.forQuery;
    return {
      commands: counts.report("commands", isVisible),
      queries: counts.report("queries", isVisible),
      ...timerActivity(store, now, program, isVisible("queries", TIMERS)),
    };
  }
}
