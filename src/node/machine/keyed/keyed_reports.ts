import type { BackgroundWork } from "./background_work.ts";
import type { CallRouting } from "./call_routing.ts";
import type { CallParts } from "../calls/base_runtime.ts";
import type { KeyedNode } from "../runtime_node.ts";
import type { Reports } from "../runtime.ts";
import type { Rollout } from "./rollout.ts";
import { bytesByToken } from "../replicated/command_bytes.ts";
import { callReports } from "../calls/call_reports.ts";
import { fileFindings, machineReport, rolloutTroubles, sourceFindings } from "./rollout_report.ts";
import { reclaimableIn } from "../replicated/failed_timers.ts";
import { storeOf } from "../../state/values.ts";
import { timerActivity, timerReport } from "./timer_report.ts";
import { INDEXES } from "../../state/chain_state.ts";
import { indexTroubles } from "./index_report.ts";
import type { TimerAudit } from "./timer_audit.ts";
import { buildFindings, editFindings, strandedTimerFindings, unversionedTimerFindings } from "./deploy_findings.ts";

export function keyedReports(
  node: KeyedNode,
  calls: CallParts,
  rollout: Rollout,
  routing: CallRouting,
  background: BackgroundWork,
  audit: TimerAudit,
): Reports {
  const deployFindings: Reports["findings"] = (
    awaited,
  ) => [
    ...fileFindings(node, rollout, awaited),
    ...sourceFindings(node, routing),
    ...buildFindings(node, rollout),
    ...editFindings(node),
    // The report on timers has those that are due.
    ...strandedTimerFindings(node, [...audit.commands].filter((name) => background.waiting.get(name) !== "missing")),
    ...unversionedTimerFindings(node, [...audit.unversioned]),
  ];
  const common = callReports(node, calls, deployFindings);
  return {
    ...common,
    status(awaited) {
      const timers = timerReport(node, background.waiting);
      const troubles = [...rolloutTroubles(node, rollout, awaited), ...indexTroubles(node, rollout, awaited)];
      return { ...machineReport(node, rollout), ...(timers && { timers }), troubles };
    },
    usage() {
      const { contents, commandBytes } = storeOf(node.state.machine)!;
      const reclaimable = reclaimableIn(contents, node.state);
      const indexBytes = node.state[INDEXES].bytes;
      return {
        ...(indexBytes > 0 && { indexBytes }),
        ...(reclaimable.keys > 0 && { reclaimable }),
        ...(commandBytes && { commandBytes: bytesByToken(commandBytes) }),
      };
    },
    activity(isVisible, hasQuorum) {
      const { env, state: { store }, time } = node;
      const activity = common.activity(isVisible, hasQuorum);
      // Without a quorum the cluster time stands still, but the timers are late all the same.
      const now = hasQuorum ? time.forQuery : env.wallNow?.() ?? time.forQuery;
      return activity && { ...activity, timers: store && timerActivity(store, now) };
    },
  };
}
