// Keeps fencing tokens and actions from repeating after `restore`, `kv import` and `recover`.
import type { WorkCounts } from "../../backup/restored_work.ts";
import type { PaxosClient } from "../../client/client.ts";
import { commandLine } from "../../client/diagnosis/findings.ts";
import { answersOf, askNodes } from "../../client/diagnosis/reports.ts";
import { clockInstance, instanceAfterRecovery } from "../../protocol/instance_numbers.ts";
import { withProgramName } from "../shared/self.ts";
import type { Terminal } from "../shared/terminal.ts";

/**
 * Moves a cluster's instance number beyond that of the cluster that a backup came from, and returns `null`, or else why
 * it could not.
 */
export async function advancePastBackup(
  client: PaxosClient,
  { instance, clusterId }: { readonly instance?: number | undefined; readonly clusterId?: string | undefined },
  terminal: Terminal,
  timeoutMs: number,
): Promise<string | null> {
  // A plain JSON object is an import: it does not replace a cluster.
  if (instance === undefined) return null;
  if (clusterId !== undefined) {
    const reports = await askNodes(client, { timeoutMs: Math.min(timeoutMs, 1000), reach: false });
    const ids = answersOf(reports).map((answer) => "clusterId" in answer ? answer.clusterId : null);
    if (ids.length > 0 && ids.every((id) => id === clusterId)) return null;
  }
  const nowMs = Date.now();
  const target = instanceAfterRecovery(instance, nowMs);
  const outcome = await client.advance(target, { timeoutMs });
  if (outcome.outcome !== "chosen") return `the instance number was not moved forward: ${outcome.reason}`;
  warnIfAheadOfClock(target, nowMs, 'raise "instance" in the backup to the highest token', terminal);
  return null;
}

/**
 * Warns if the instance is ahead of the clock. Only the clock orders clusters that are rebuilt from different copies,
 * or twice from one.
 */
export function warnIfAheadOfClock(instance: number, nowMs: number, remedy: string, terminal: Terminal): void {
  if (instance <= clockInstance(nowMs)) return;
  const now = new Date(nowMs).toISOString();
  terminal.note(
    `warning: instance ${instance} is ahead of this host's clock (${now}), so fencing tokens ` +
      `and ETags may repeat if the cluster is rebuilt more than once. Correct the clock, or each time ${remedy}`,
  );
}

export const HOLD_ACTIONS = {
  "hold-actions": "hold all of the file's actions and timers, as in another cluster, and not only those that are due",
} as const;

/** Says what is held, and how to release it. */
export function describeHolds(work: WorkCounts | undefined, config: string | undefined, isDryRun = false): string[] {
  const actions = (work?.actions ?? []).filter(({ held }) => held > 0).map(({ name, held }) => `${held} ${name}`);
  const timers = [...work?.timers ?? []].map(([name, count]) => `${count} ${name}`);
  const line = (command: string): string => withProgramName(commandLine(`machine ${command} --state held`, { config }));
  const [are, will] = isDryRun ? ["would be", "would"] : ["are", "will"];
  const lines: string[] = [];
  if (actions.length > 0) lines.push(`these actions ${are} held, so no worker ${will} get them: ${actions.join(", ")}`);
  if (timers.length > 0) {
    lines.push(`these timers ${will} run, but the actions that they lead to ${will} be held: ${timers.join(", ")}`);
  }
  return lines.length === 0 ? [] : [
    ...lines,
    `to list the held actions: ${line("actions")}`,
    `to cancel them: ${line("cancel --all")}`,
    `to release all that is held: ${line("retry --all")}`,
  ];
}
