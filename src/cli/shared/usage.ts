// Reports how full the store is, for `status` and `doctor`.
import type { StoreUsage } from "../../node/requests.ts";
import { counted } from "./counted.ts";
import type { Answer } from "./reports.ts";

/** The fraction of a limit from which it is reported as a problem. */
const WARN_FROM = 0.8;

/** Returns the usage according to the node that is furthest ahead. */
function usageOf(answers: readonly Answer[]): StoreUsage | undefined {
  return answers.toSorted((a, b) => b.nodeInstanceNumber - a.nodeInstanceNumber).find(({ usage }) => usage)?.usage;
}

function fullness(bytes: number, maxBytes: number): string {
  return `${bytes} of ${maxBytes} bytes (${Math.floor(100 * bytes / maxBytes)} %)`;
}

/** Describes the store, unless it is empty. A custom state machine has no keys to count. */
export function usageSummary(answers: readonly Answer[]): string[] {
  const { bytes = 0, maxBytes = 1, keys = 0, leases = 0 } = usageOf(answers) ?? {};
  const counts = keys + leases === 0 ? "" : `, ${counted(keys, "key")}, ${counted(leases, "lease")}`;
  return bytes + leases === 0 ? [] : [`store: ${fullness(bytes, maxBytes)}${counts}`];
}

/** Describes each limit that is nearly reached. */
export function nearLimits(answers: readonly Answer[]): { readonly text: string; readonly next: string }[] {
  const { bytes = 0, maxBytes = 1, leaseBytes = 0, maxLeaseBytes = 1 } = usageOf(answers) ?? {};
  return [
    ...bytes < WARN_FROM * maxBytes ? [] : [{
      text: `the store holds ${fullness(bytes, maxBytes)}; when it is full, new values and jobs are refused`,
      next: "delete what you no longer need; to see all keys: paxos kv list",
    }],
    ...leaseBytes < WARN_FROM * maxLeaseBytes ? [] : [{
      text: `key leases take ${fullness(leaseBytes, maxLeaseBytes)}; at the limit, new ones are refused`,
      next: "revoke unused leases, or let keys share one",
    }],
  ];
}
