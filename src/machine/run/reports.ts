import type { BackgroundWork } from "./background_work.ts";
import type { CallRouting } from "../deploys/call_routing.ts";
import type { CallParts } from "./call_parts.ts";
import type { MachineNode } from "./runtime_node.ts";
import type { Reports } from "./runtime.ts";
import type { Rollout } from "../deploys/rollout.ts";
import { bytesByToken } from "../../store/growth_by_token.ts";
import { OVERLONG_ADVICE } from "../../store/refusals.ts";
import { fileFindings, machineReport, rolloutTroubles, sourceFindings } from "../deploys/rollout_report.ts";
import { TIMERS } from "../program.ts";
import { timerActivity, timerReport } from "../timers/timer_report.ts";
import { indexTroubles } from "../indexes/index_report.ts";
import type { TimerAudit } from "../timers/timer_audit.ts";
import {
  buildFindings,
  buildIdFindings,
  editFindings,
  strandedActionFindings,
  strandedTimerFindings,
  unversionedTimerFindings,
} from "../deploys/deploy_findings.ts";
import { lostCollectionFindings } from "../deploys/lost_collections.ts";
import { otherSchemaFindings, trialTroubles } from "../deploys/build_trial.ts";

/** Maximum number of suspended calls in a status, which must fit in a datagram. */
const MAX_SUSPENDED = 8;

export function machineReports(
  node: MachineNode,
  { scheduler, timeLimit }: CallParts,
  rollout: Rollout,
  routing: CallRouting,
  background: BackgroundWork,
  audit: TimerAudit,
): Reports {
  const isAction = (name: string): boolean => audit.actions.has(name);
  // `timerReport` already lists the missing commands whose timers are due, so the findings leave them out.
  const isDue = (name: string): boolean => background.waiting.get(name) === "missing";
  return {
    findings: (awaited) => [
      ...scheduler.usage.findings,
      ...fileFindings(node, rollout, awaited),
      ...sourceFindings(node, routing),
      ...buildFindings(node, rollout),
      ...editFindings(node),
      ...strandedTimerFindings(node, [...audit.commands].filter((name) => !isAction(name) && !isDue(name))),
      ...strandedActionFindings(node, [...audit.commands].filter(isAction)),
      ...timeLimit.suspended.slice(0, MAX_SUSPENDED).map((name) => ({
        code: "call_suspended" as const,
        text: `node ${node.name} has suspended ${name}, which keeps exceeding its time limit`,
        next: OVERLONG_ADVICE,
      })),
      ...(node.options.callGuard?.findings.slice(0, MAX_SUSPENDED) ?? []),
    ],
    notices: (awaited) => [
      ...buildIdFindings(node, rollout),
      ...unversionedTimerFindings(node, [...audit.unversioned]),
      ...routing.unbound.findings,
      ...rollout.trial.holdsCalls ? [] : lostCollectionFindings(node, awaited),
      ...otherSchemaFindings(node, rollout.trial),
    ],
    status(awaited) {
      const timers = timerReport(node, background.waiting);
      const troubles = [
        ...rolloutTroubles(node, rollout, awaited),
        ...indexTroubles(node, rollout, awaited),
        ...trialTroubles(node, rollout.trial),
      ];
      return { ...machineReport(node, rollout), timers, troubles };
    },
    usage() {
      const { commandBytes } = node.state.store;
      const indexBytes = node.state.indexes.bytes;
      return {
        ...(indexBytes > 0 && { indexBytes }),
        ...(commandBytes && { commandBytes: bytesByToken(commandBytes) }),
      };
    },
    activity(isVisible, hasQuorum) {
      const { env, state: { store, program }, replication: { time } } = node;
      // Without a quorum the cluster time stands still, but the timers are late all the same.
      const now = hasQuorum ? time.forQuery : env.wallNow?.() ?? time.forQuery;
      return {
        commands: scheduler.counts.report("commands", isVisible),
        queries: scheduler.counts.report("queries", isVisible),
        ...timerActivity(store, now, program, isVisible("queries", TIMERS)),
      };
    },
    takeCauseOf: (pausedMs) => timeLimit.takeCauseOf(pausedMs),
  };
}
