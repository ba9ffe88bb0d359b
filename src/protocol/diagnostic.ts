/** The kinds of problems. */
export type DiagnosticKind =
  /** This node waits to be admitted. */
  | "waiting"
  /** This node is no longer a member, or never was. */
  | "not_a_member"
  /** A peer has another cluster name, other initial members, another mode or another lease length. */
  | "other_configuration"
  /** A peer uses another secret, or none. */
  | "wrong_secret"
  /** The disk is slow. */
  | "slow_disk"
  /** The wall clock jumped. */
  | "clock_jump"
  /** The process was suspended or blocked. */
  | "stood_still"
  /** Anything else. */
  | "other";

/** A problem that a node has noticed. */
export interface Diagnostic {
  /** Its kind. */
  readonly kind: DiagnosticKind;
  /**
   * Identifies the problem, as listed in the manual's table of findings. Later releases may add codes.
   */
  readonly code?:
    | Exclude<DiagnosticKind, "other">
    | "checking_items"
    | "closed_keys"
    | "diverged"
    | "duplicate_node"
    | "index_building"
    | "index_failed"
    | "index_halted"
    | "kept_state"
    | "lookup_failed"
    | "majority_unknown"
    | "migration_halted"
    | "migration_mistake"
    | "misfit_items"
    | "newer_copy"
    | "not_created"
    | "older_majority"
    | "other_machine"
    | "other_protocol"
    | "outvoted"
    | "proposals_exhausted"
    | "replaced_cluster"
    | "restoring"
    | "separate_clusters"
    | "stalled"
    | "switch_due"
    | "switch_failed"
    | "unfit_file"
    | "unusable_secret"
    | "waits_for_all";
  /** The node to repair; `null` if it is unknown. */
  readonly about: string | null;
  /** A description, without a full stop. It may end with the advice. */
  readonly text: string;
  /** What to do, if the node can tell. */
  readonly next?: string;
}

export type DiagnosticCode = NonNullable<Diagnostic["code"]>;

/** The codes whose kind is not `other`. */
const KINDS: Readonly<Partial<Record<DiagnosticCode, DiagnosticKind>>> = {
  waiting: "waiting",
  waits_for_all: "waiting",
  not_created: "waiting",
  not_a_member: "not_a_member",
  other_configuration: "other_configuration",
  separate_clusters: "other_configuration",
  wrong_secret: "wrong_secret",
  slow_disk: "slow_disk",
  clock_jump: "clock_jump",
  stood_still: "stood_still",
};

/** Creates a diagnostic, and derives its `kind` and `text`. */
export function diagnostic(code: DiagnosticCode, about: string | null, description: string, next?: string): Diagnostic {
  const wording = next === undefined ? { text: description } : { text: `${description}: ${next}`, next };
  return { kind: KINDS[code] ?? "other", code, about, ...wording };
}

/** Returns the text without the advice that was appended to it, for output that shows `next` separately. */
export function descriptionOf({ text, next }: Pick<Diagnostic, "text" | "next">): string {
  const suffix = next && [`: ${next}`, `; ${next}`].find((suffix) => text.endsWith(suffix));
  return suffix ? text.slice(0, -suffix.length) : text;
}

/** The shortages that this release reports. */
export type FindingCode =
  | "busy_machine"
  | "call_suspended"
  | "different_builds"
  | "edited_migration"
  | "fatal_call"
  | "missing_command"
  | `${"failing" | "held" | "waiting"}_actions`
  | `${"failed" | "unversioned" | "waiting"}_timers`
  | `${"newer" | "older" | "other" | "no_usable"}_file`
  | "no_room"
  | `${"unbound" | "unlisted"}_calls`
  | "undeclared_collection"
  | "volatile_state"
  | "write_refused"
  | `full_${"store" | "keys" | "leases"}`
  | `low_${"memory" | "heap" | "disk"}`
  | `token_${"bytes" | "leases" | "reserve"}`
  | `out_of_${"sessions" | "queue" | "reads" | "watchers" | "results" | "tcp_connections"}`
  | `out_of_${"connections" | "requests" | "polls" | "writes" | "upload_bytes" | "download_bytes"}`
  | `out_of_${"lists" | "histories" | "event_readers" | "redacted_event_readers"}`;

/** A resource that a node or the cluster is short of. */
export interface FindingReport<Code extends string = string> {
  /** Identifies the shortage. Later releases may add codes. */
  readonly code: Code;
  /** The name of the token whose writes are refused, or that holds the most of what is lacking. */
  readonly token?: string;
  /** A description, without a full stop. */
  readonly text: string;
  /** What to do. */
  readonly next: string;
}

/** How long a foreign or incompatible peer counts as such after its last message, in units of `syncIntervalMs`. */
export const DIAGNOSTIC_INTERVALS = 8;

/** Returns whether the problem is that no majority of the members shares a state. */
export function isDivergence({ code }: Diagnostic): boolean {
  return code === "diverged";
}

/** Returns the text of a problem with items, without their keys and errors, which it has in parentheses. */
export function withoutItems(text: string): string {
  return text.replace(/\(.*\)/s, "(see paxos status, with the right to read every key)");
}

/** Returns whether a rollout must stop at this problem, before it replaces the nodes that still work. */
export function stopsRollout({ code }: Diagnostic): boolean {
  return code === "migration_mistake" || code === "older_majority" || code === "switch_due" ||
    code === "switch_failed" ||
    code === "index_building" || code === "index_failed" || code === "checking_items" || code === "unfit_file";
}

/** Returns whether the problem is that a node's updates are not being decided. */
export function isStall({ code }: Diagnostic): boolean {
  return code === "stalled";
}

// The notice about a cluster time that is ahead of the clocks, for the log, `status`, `doctor`, `/ui` and the metrics.

/**
 * The rate at which a cluster time that is ahead of the clocks advances. They catch up with it, even if one drifts by
 * 2.5 %.
 */
export const AHEAD_RATE = 0.95;

export type TimeAheadCode = "time_ahead";

export function timeAheadNotice(aheadMs: number): FindingReport<TimeAheadCode> {
  const lag = 1 - AHEAD_RATE;
  return {
    code: "time_ahead",
    text: `the cluster time is ${roughly(aheadMs)} ahead of the members' clocks, which will catch up in about ` +
      `${roughly(aheadMs / lag)}. Until then, a timer for a fixed date runs up to ${roughly(aheadMs)} early, ` +
      `and a delay that is added to \`now\` takes ${Math.round(100 * lag)} % longer`,
    next: "check the clocks; if they are right, wait, because the cluster time never goes back. " +
      "To start again from the right time, restore a backup into a new cluster",
  };
}

const UNITS = [["days", 86_400_000], ["hours", 3_600_000], ["minutes", 60_000]] as const;

export function roughly(ms: number): string {
  const [unit, unitMs] = UNITS.find(([, unitMs]) => ms >= 2 * unitMs) ?? ["seconds", 1000];
  const count = Math.round(ms / unitMs);
  return `${count} ${count === 1 ? "second" : unit}`;
}
