import type { NodeView } from "../../replica/node_view.ts";
import type { CallParts } from "./call_parts.ts";
import { OVERLONG_ADVICE } from "../../state/refusals.ts";
import { PLAIN_RUNTIME } from "../plain_runtime.ts";
import type { Reports } from "../runtime.ts";

/** Maximum number of suspended calls in a status, which must fit in a datagram. */
const MAX_SUSPENDED = 8;

/** Returns the reports on commands and queries. `ownFindings` adds those on deploys. */
export function callReports(
  { name: self, options }: NodeView,
  { scheduler: { counts, usage }, timeLimit }: CallParts,
  ownFindings: Reports["findings"],
): Reports {
  return {
    ...PLAIN_RUNTIME.reports,
    findings: (awaited) => [
      ...usage.findings,
      ...ownFindings(awaited),
      ...timeLimit.suspended.slice(0, MAX_SUSPENDED).map((name) => ({
        code: "call_suspended" as const,
        text: `node ${self} has suspended ${name}, which keeps exceeding its time limit`,
        next: OVERLONG_ADVICE,
      })),
      ...(options.callGuard?.findings.slice(0, MAX_SUSPENDED) ?? []),
    ],
    activity(isVisible) {
      const commands = counts.report("commands", isVisible);
      return commands.length === 0 ? null : { commands, queries: counts.report("queries", isVisible), timers: null };
    },
    takeCauseOf: (pausedMs) => timeLimit.takeCauseOf(pausedMs),
  };
}
