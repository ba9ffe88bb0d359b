// Fields that events share with the JSON of commands, which must not load the code that describes entries.
import type { ProposalId } from "../../paxos/instance/proposal_id.ts";
import type { TransferReport } from "../../protocol/requests.ts";

/** Formats an ID as `[5, "B"]`, or `null`. All JSON output uses this form. */
export function proposalIdToJson(id: ProposalId | null): readonly [number, string] | null {
  return id === null ? null : [id.number, id.node];
}

export function transferToJson(report: TransferReport): Record<string, unknown> {
  const { from, keys, bytes, totalKeys, totalBytes, instancesBehind } = report;
  return { from, keys, bytes, total_keys: totalKeys, total_bytes: totalBytes, instances_behind: instancesBehind };
}
