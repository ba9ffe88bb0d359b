import type { StatusResult } from "../protocol/requests.ts";

/**
 * Returns the answer to a `BRIEF_ID`. What only the format requires is empty. It has either the members or what
 * the cluster supports, because both would not fit.
 */
export function briefStatus(status: StatusResult, listsMembers: boolean): StatusResult {
  const { result, nodeInstanceNumber, pid, uptimeMs, votes, rules } = status;
  const { mode, master, leaseRemainingMs, leaseWaitMs, members, peers, usage, machine, transfer, noQuota } = status;
  const brief = {
    ...{ result, nodeInstanceNumber, pid, uptimeMs, votes },
    ...{ mode, master, leaseRemainingMs, leaseWaitMs },
    ...{ value: null, promisedId: null, acceptedId: null, members: [], peers: [], troubles: [] },
    ...(rules && { rules }),
  };
  if (listsMembers) {
    return {
      ...brief,
      members: members.map((member) => ({ ...member, memory: null, since: 0 })),
      peers: peers.map((peer) => ({ ...peer, heardMs: peer.heardMs && Math.round(peer.heardMs) })),
    };
  }
  return {
    ...brief,
    ...(usage && { usage: { ...usage, commandBytes: [] } }),
    ...(machine && { machine: { name: machine.name, version: machine.version, next: machine.next, lacking: [] } }),
    ...(transfer && { transfer }),
    ...(noQuota && { noQuota }),
  };
}
