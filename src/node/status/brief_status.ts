import { hasQuorum, type StatusResult } from "../../protocol/requests.ts";
import { jsonBytes } from "../../store/limits.ts";

/** What a packet has left for the members. */
const MEMBER_BYTES = 560;

/**
 * Returns the answer to a `BRIEF_ID`. What only the format requires is empty. It has either the members or what
 * the cluster supports, because both would not fit.
 */
export function briefStatus(status: StatusResult, listsMembers: boolean, clockMs?: number): StatusResult {
  const { result, nodeInstanceNumber, pid, uptimeMs, votes, rules } = status;
  const { mode, master, leaseRemainingMs, leaseWaitMs, usage, machine, transfer, takesBatches } = status;
  const brief = {
    ...{ result, nodeInstanceNumber, pid, uptimeMs, votes },
    ...{ mode, master, leaseRemainingMs, leaseWaitMs },
    ...{ value: null, promisedId: null, acceptedId: null, members: [], peers: [], troubles: [] },
    ...(rules && { rules }),
  };
  if (listsMembers) return { ...brief, members: membersThatFit(status), reachesQuorum: hasQuorum(status) };
  return {
    ...brief,
    ...(usage && { usage: { ...usage, commandBytes: [] } }),
    ...(machine && { machine: { name: machine.name, version: machine.version, next: machine.next, lacking: [] } }),
    ...(transfer && { transfer }),
    ...(takesBatches && { takesBatches }),
    ...(clockMs !== undefined && Number.isFinite(clockMs) && { clockMs }),
  };
}

/** The first member varies, so that a client learns all addresses in the end. */
function membersThatFit({ members, uptimeMs }: StatusResult): StatusResult["members"] {
  const first = Math.floor(uptimeMs) % members.length;
  let bytes = 0;
  return [...members.slice(first), ...members.slice(0, first)]
    .map((member) => ({ ...member, memory: null, since: 0 }))
    .filter((member) => (bytes += jsonBytes(member)) <= MEMBER_BYTES);
}
