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
   * Identifies a problem whose repair does not follow from `kind`. Nodes before 0.5 omit it, and later releases may add
   * codes.
   */
  readonly code?:
    | "diverged"
    | "kept_state"
    | "majority_unknown"
    | "newer_copy"
    | "outdated_release"
    | "outvoted"
    | "replaced_cluster"
    | "restoring"
    | "separate_clusters"
    | "stalled"
    | "waits_for_all";
  /** The node to repair; `null` if it is unknown. */
  readonly about: string | null;
  /** A description, without a full stop. Any advice follows its first colon. */
  readonly text: string;
}

/** A resource that a node or the cluster is short of. */
export interface ShortageReport {
  /** Identifies the shortage. Later releases may add codes. */
  readonly code: string;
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

/** Returns whether the problem is that a node's updates are not being decided. */
export function isStall({ code }: Diagnostic): boolean {
  return code === "stalled";
}
