// Builds the list of shortages of a node and its cluster, which the log, `status`, `doctor`, `/ui` and the metrics all
// show.
import type { ShortageCode, ShortageReport } from "../../protocol/diagnostic.ts";
import type { StatusResult } from "../../protocol/requests.ts";
import { formatBytes } from "../../common/byte_sizes.ts";
import { MAX_KEYS } from "../../store/limits.ts";
import { describeNearlyFull, describeNoRoom, fullness, isUsedOtherwise, shortagesOf } from "./capacity.ts";
import { timerFindings } from "./timer_findings.ts";

/** The fraction of the limits on leases and keys from which they are reported. */
const WARN_FROM = 0.8;
/** The fraction of a full store from which the commands of one token are named as a cause. */
const NAME_FROM = 0.1;
/** The code of a write that the store has refused although no limit is near, because it is large. */
export const WRITE_REFUSED = "write_refused";
/** The codes among the refusals of a node that are no problem by themselves. */
const NOTICES: readonly string[] = [
  "busy_machine",
  "newer_file",
  "older_file",
  "other_file",
  "other_source",
] satisfies ShortageCode[];

export interface ShortageFinding extends ShortageReport {
  /** A notice is no problem yet. */
  readonly level: "warning" | "notice";
  /** `store` and `timers` findings concern the whole cluster. */
  readonly source: "store" | "timers" | "host" | "file system" | "refusals";
}

export type Levels = Pick<
  StatusResult,
  "usage" | "timers" | "noRoom" | "capacity" | "refusals" | "notices" | "volatileFileSystem"
>;

type Host = Pick<Levels, "capacity"> & { readonly name: string };

/** `name` is that of the node which has reported the status. `hosts` are the nodes whose capacity is known. */
export function shortageFindings(
  name: string,
  status: Levels,
  hosts: readonly Host[] = [{ ...status, name }],
): ShortageFinding[] {
  const store = storeShortages(status, hosts);
  const refusals = (status.refusals ?? []).filter(({ code }) => code !== WRITE_REFUSED || store.length === 0);
  const timers = status.timers === undefined ? [] : timerFindings(status.timers);
  return [
    ...shortagesOf(name, status.capacity, status.usage).map(({ resource, isNear, text, next }): ShortageFinding => (
      { code: `low_${resource}`, level: isNear ? "warning" : "notice", source: "host", text, next }
    )),
    ...status.volatileFileSystem === undefined ? [] : [volatileState(name, status.volatileFileSystem)],
    ...store.map((report): ShortageFinding => ({ ...report, level: "warning", source: "store" })),
    ...timers.map((finding): ShortageFinding => ({ ...finding, source: "timers" })),
    ...refusals.map((report): ShortageFinding => (
      { ...report, level: NOTICES.includes(report.code) ? "notice" : "warning", source: "refusals" }
    )),
    ...(status.notices ?? []).map((report): ShortageFinding => ({ ...report, level: "notice", source: "refusals" })),
  ];
}

function volatileState(name: string, type: string): ShortageFinding {
  const cause = type === "overlayfs" ? "replacing its container" : "a reboot";
  const text = `node ${name} keeps its state on ${type}, so ${cause} erases it`;
  const next = "stop the node, move its state directory to a persistent disk or volume, and set stateDir";
  return { code: "volatile_state" satisfies ShortageCode, level: "notice", source: "file system", text, next };
}

function storeShortages({ usage, noRoom }: Levels, hosts: readonly Host[]): ShortageReport<ShortageCode>[] {
  if (usage === undefined) return [];
  const full = describeNearlyFull(usage);
  const { keys, leaseBytes, maxLeaseBytes } = usage;
  const lacking = (noRoom ?? []).flatMap(({ name, resource }) =>
    hosts.find((host) => host.name === name)?.capacity?.find((report) => report.resource === resource) ?? []
  );
  const isStoreMinor = lacking.length > 0 && lacking.every((report) => isUsedOtherwise(report, usage));
  const [token, added = 0] = usage.commandBytes?.[0] ?? [];
  const cause = added > NAME_FROM * usage.bytes
    ? `; the commands of token ${token} have added about ${formatBytes(added)}`
    : "";
  return [
    ...noRoom === undefined ? [] : [{ code: "no_room" as const, ...describeNoRoom(noRoom, isStoreMinor) }],
    ...full === null ? [] : [{ code: "full_store" as const, ...full, text: full.text + cause }],
    ...leaseBytes < WARN_FROM * maxLeaseBytes ? [] : [{
      code: "full_leases" as const,
      text: `key leases take ${fullness(leaseBytes, maxLeaseBytes)}; at the limit, new ones are refused`,
      next: "find unused leases with `paxos lease list` and end them with `paxos lease revoke ID` or " +
        "`paxos lease revoke --granted-by TOKEN`, or let keys share one",
    }],
    ...keys < (1 + WARN_FROM) / 2 * MAX_KEYS ? [] : [{
      code: "full_keys" as const,
      text: `the store has ${keys} of ${MAX_KEYS} keys; at the limit, new ones are refused${cause}`,
      next: "delete keys, or combine small values",
    }],
  ];
}
