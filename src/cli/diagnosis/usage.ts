// Reports how full the store is, for `status` and `doctor`.
import type { StoreUsage } from "../../protocol/requests.ts";
import { describeNoRoom, fullness, nearlyFull, type Shortage, shortagesOf } from "../../service/capacity.ts";
import { counted } from "../shared/counted.ts";
import type { Answer } from "./reports.ts";

/** The fraction of the limit on leases from which it is reported as a problem. */
const WARN_FROM = 0.8;

/** Returns the usage according to the node that is furthest ahead. */
function usageOf(answers: readonly Answer[]): StoreUsage | undefined {
  return answers.toSorted((a, b) => b.nodeInstanceNumber - a.nodeInstanceNumber).find(({ usage }) => usage)?.usage;
}

/** Describes the store, unless it is empty. A custom state machine has no keys to count. */
export function usageSummary(answers: readonly Answer[]): string[] {
  const { bytes = 0, maxBytes = 1, keys = 0, leases = 0 } = usageOf(answers) ?? {};
  const counts = keys + leases === 0 ? "" : `, ${counted(keys, "key")}, ${counted(leases, "lease")}`;
  return bytes + leases === 0 ? [] : [`store: ${fullness(bytes, maxBytes)}${counts}`];
}

/** Returns the resources of all nodes that do not suffice for the quota. */
export function shortages(answers: readonly Answer[]): (Shortage & { readonly node: string })[] {
  return answers.flatMap(({ name, capacity }) => shortagesOf(name, capacity).map((one) => ({ ...one, node: name })));
}

/** Describes each limit that is nearly reached. */
export function nearLimits(answers: readonly Answer[]): { readonly text: string; readonly next: string }[] {
  const usage = usageOf(answers);
  if (usage === undefined) return [];
  const [full, { leaseBytes, maxLeaseBytes }] = [nearlyFull(usage), usage];
  const noRoom = answers.find(({ noRoom }) => noRoom)?.noRoom;
  return [
    ...noRoom === undefined ? [] : [describeNoRoom(noRoom)],
    ...full === null ? [] : [full],
    ...leaseBytes < WARN_FROM * maxLeaseBytes ? [] : [{
      text: `key leases take ${fullness(leaseBytes, maxLeaseBytes)}; at the limit, new ones are refused`,
      next:
        "find unused leases with `paxos lease list` and end them with `paxos lease revoke ID`, or let keys share one",
    }],
  ];
}
