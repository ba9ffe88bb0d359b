// Lists the findings of a node and its cluster, which the log, `status`, `doctor`, `/ui` and the metrics all
// show.
import type { FindingCode, FindingReport } from "../../protocol/diagnostic.ts";
import type { StatusResult } from "../../protocol/requests.ts";
import { formatBytes } from "../../common/byte_sizes.ts";
import { MAX_KEYS } from "../../store/limits.ts";
import { describeLowSpace, describeNearlyFull, fullness, isUsedOtherwise, shortagesOf } from "./capacity.ts";
import type { TimerReport } from "../../protocol/responses.ts";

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
  // The writer has got the error, and smaller writes still fit.
  WRITE_REFUSED,
] satisfies FindingCode[];

export interface StatusFinding extends FindingReport {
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
export function statusFindings(
  name: string,
  status: Levels,
  hosts: readonly Host[] = [{ ...status, name }],
): StatusFinding[] {
  const store = storeFindings(status, hosts);
  const refusals = (status.refusals ?? []).filter(({ code }) => code !== WRITE_REFUSED || store.length === 0);
  const timers = status.timers === undefined ? [] : timerFindings(status.timers);
  return [
    ...shortagesOf(name, status.capacity, status.usage).map(({ resource, isNear, text, next }): StatusFinding => (
      { code: `low_${resource}`, level: isNear ? "warning" : "notice", source: "host", text, next }
    )),
    ...status.volatileFileSystem === undefined ? [] : [volatileState(name, status.volatileFileSystem)],
    ...store.map((report): StatusFinding => ({ ...report, level: "warning", source: "store" })),
    ...timers.map((finding): StatusFinding => ({ ...finding, source: "timers" })),
    ...refusals.map((report): StatusFinding => (
      { ...report, level: NOTICES.includes(report.code) ? "notice" : "warning", source: "refusals" }
    )),
    ...(status.notices ?? []).map((report): StatusFinding => ({ ...report, level: "notice", source: "refusals" })),
  ];
}

function volatileState(name: string, type: string): StatusFinding {
  const cause = type === "overlayfs" ? "replacing its container" : "a reboot";
  const text = `node ${name} keeps its state on ${type}, so ${cause} erases it`;
  const next = "stop the node, move its state directory to a persistent disk or volume, and set stateDir";
  return { code: "volatile_state" satisfies FindingCode, level: "notice", source: "file system", text, next };
}

function storeFindings({ usage, noRoom }: Levels, hosts: readonly Host[]): FindingReport<FindingCode>[] {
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
    ...noRoom === undefined ? [] : [{ code: "no_room" as const, ...describeLowSpace(noRoom, isStoreMinor) }],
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

const WAITS: Readonly<Record<string, readonly [reason: string, next: string]>> = {
  missing: [
    "the state machine has no such command",
    "deploy it again, or run `paxos machine cancel OLD --state all` or `paxos machine retry OLD --as NEW`",
  ],
  no_room: ["the store has no space for their writes", "delete keys, or raise the quota"],
  unavailable: [
    "they need an index or an item that a migration has yet to complete, have exceeded the time limit once, " +
    "or are older than a version that neither converts nor lists them",
    'wait for the migration or their second try, or list the command in that version\'s calls, as "same" if it is',
  ],
  suspended: ["that command is suspended", "fix the command; the log says what it has done"],
};

interface TimerFinding {
  readonly code: FindingCode;
  readonly level: "warning" | "notice";
  readonly text: string;
  readonly next: string;
}

/** A single failed attempt is only a notice, because that is what retries are for. */
function retryFinding({ count, failedAttempts, names }: NonNullable<TimerReport["retrying"]>): TimerFinding {
  const subject = `${count} ${count === 1 ? "action is" : "actions are"} being retried`;
  const attempts = failedAttempts > 1 ? ` after ${count > 1 ? "up to " : ""}${failedAttempts} failed attempts` : "";
  return {
    code: "failing_actions",
    level: count > 1 || failedAttempts > 1 ? "warning" : "notice",
    text: subject + attempts + listed(names),
    next: "see why with `paxos machine actions --state failing`",
  };
}

/** There are no names for a caller who may not see them. */
function listed(names: readonly string[], total: number = names.length): string {
  return names.length === 0 ? "" : ` (${names.join(", ")}${total > names.length ? ", ..." : ""})`;
}

/**
 * Failed timers are only a notice, because a machine may let them fail on purpose. A failed action is undone work, and
 * a failed result is work that the data does not show.
 */
function timerFindings(report: TimerReport): TimerFinding[] {
  const { failed, failedActions = 0, actionNames = 0, dropped, names, waiting, held, retrying } = report;
  const findings = waiting.map(({ name, reason }): TimerFinding => {
    if (reason === "no_worker") {
      const text = `the action ${name} has waited for a worker for over a minute`;
      const next =
        "start a worker with the data's version, or raise its concurrency; `paxos machine` shows the backlog";
      return { code: "waiting_actions", level: "warning", text, next };
    }
    const [why, next] = WAITS[reason] ?? ["they cannot run", "see the log"];
    const text = `timers of the command ${name} wait, because ${why}`;
    return reason === "missing"
      ? { code: "missing_command", level: "warning", text, next }
      : { code: "waiting_timers", level: "notice", text, next };
  });
  if (retrying) findings.push(retryFinding(retrying));
  if (held) {
    const text = `${held} ${held === 1 ? "action is" : "actions are"} held since a restore`;
    const next = "list them with `paxos machine actions --state held`, and then retry or cancel them";
    findings.push({ code: "held_actions", level: "warning", text, next });
  }
  const timers = failed - failedActions + dropped;
  const commands = names.slice(actionNames);
  const failures = Object.entries({
    actions: failedActions > 0 &&
      `${failedActions} ${failedActions === 1 ? "action has" : "actions have"} failed` +
        listed(names.slice(0, actionNames), actionNames),
    timers: timers > 0 && `${timers} ${timers === 1 ? "timer has" : "timers have"} failed` +
        (commands.length > 0 ? `, including calls of ${commands.join(", ")}` : "") +
        (dropped > 0 ? ` (${dropped} dropped to save space)` : ""),
  }).filter(([, text]) => text);
  if (failures.length === 0) return findings;
  const text = failures.map(([, text]) => text).join(", and ");
  const lists = failures.map(([kind]) => `\`paxos machine ${kind} --state failed\``).join(" and ");
  const next = `see why with ${lists}, and then retry or cancel them`;
  const level = failedActions > 0 || report.hasFailedResults ? "warning" : "notice";
  return [...findings, { code: "failed_timers", level, text, next }];
}
