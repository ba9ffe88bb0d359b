// Protocol versions. All replicas must apply an entry identically, so these rules change only through a chosen entry.
import {
  DEFAULT_QUOTA_BYTES,
  MAX_ACTIVE_SESSION_BYTES,
  MAX_ACTIVE_SESSIONS,
  MAX_COMMAND_BYTES,
  MAX_RESULT_BYTES,
  MAX_SESSION_BYTES,
  MAX_SESSIONS,
  MAX_STATE_BYTES,
} from "./limits.ts";

/** Limits and behaviour that depend on the protocol version. */
export interface Rules {
  /** How many sessions to keep. */
  readonly maxSessions: number;
  /** The largest table of sessions, in bytes. */
  readonly maxSessionBytes: number;
  /** Maximum number of active sessions. */
  readonly maxSessionsAtWork: number;
  /** Maximum size of the table of active sessions, in bytes. */
  readonly maxBytesAtWork: number;
  /** The largest state of the state machine, in bytes. */
  readonly maxStateBytes: number;
  /** The largest update that a node proposes, in bytes. */
  readonly maxCommandBytes: number;
  /** The longest result that a session remembers, in bytes. */
  readonly maxResultBytes: number;
  /** Whether results are converted to text, and commands without a valid result are rolled back. */
  readonly checksResults: boolean;
  /** Whether the state machine is reloaded from its saved state after each entry, as on a restart. */
  readonly restoresState: boolean;
  /** Whether entries carry a timestamp. */
  readonly tellsTime: boolean;
  /** Whether the replicated state records the state machine's name and version. */
  readonly namesMachine: boolean;
  /** Whether all members encrypt their messages, if they have a secret. */
  readonly sealsMessages: boolean;
  /** Whether the built-in store has revisions, transactions and leases. */
  readonly hasTransactions: boolean;
  /** Whether the chain chooses a cluster ID, which every message carries. */
  readonly hasClusterId: boolean;
  /** Whether a master lease states its duration, so that `leaseWindowMs` may differ between nodes. */
  readonly leaseHasDuration: boolean;
  /** Whether an entry may move the instance number forward. */
  readonly skipsInstances: boolean;
  /** Whether nodes without a lease may forward updates to a peer. */
  readonly forwardsUpdates: boolean;
  /** Whether checksums cover the whole replicated state, and not only the state machine. */
  readonly checksumsWholeState: boolean;
  /** Whether they may also forward removals of members and skips. */
  readonly forwardsChanges: boolean;
  /** Whether every subclass of `Values` has the store, and is asked before the end of a lease deletes a key. */
  readonly routesEveryWrite: boolean;
  /** Whether attaching a key to a lease with a lock delay counts as growth of the store. */
  readonly limitsLockDelays: boolean;
  /** Whether entries record how much time key leases have used up. */
  readonly hasLeaseClock: boolean;
  /** Whether a `set` step may have `keepRevision`. */
  readonly keepsRevisions: boolean;
  /**
   * The quota that replaces `maxStateBytes` once all members can hold a large store; 0 if the version has no quotas.
   */
  readonly defaultQuota: number;
  /**
   * Whether entries carry the outputs of a state machine's commands, and its timers.
   *
   * @internal
   */
  readonly carriesOutputs?: boolean;
  /**
   * Whether a session keeps the code and data of a refusal beside its text.
   *
   * @internal
   */
  readonly keepsRefusalCodes?: boolean;
  /**
   * Whether a request may name the HTTP token that it comes from.
   *
   * @internal
   */
  readonly namesTokens?: boolean;
  /**
   * Whether a keyed machine has built-in commands and recurrences, keeps its failed timers, and takes idempotency keys.
   *
   * @internal
   */
  readonly hasBuiltIns?: boolean;
  /**
   * Whether an error of Deno or Node.js counts as a bug of the state machine, as those of the language do.
   *
   * @internal
   */
  readonly detectsRuntimeErrors?: boolean;
  /**
   * Whether writes may take the room of failed timers, which are then dropped.
   *
   * @internal
   */
  readonly reclaimsFailedTimers?: boolean;
  /**
   * Whether a command that runs on every node may scan with a `cursor`, and `count`.
   *
   * @internal
   */
  readonly hasCursors?: boolean;
  /**
   * Whether every member can compute indexes, so that they need not be stored.
   *
   * @internal
   */
  readonly derivesIndexes?: boolean;
  /**
   * Whether calls may state their version, and the layout records which build and steps have migrated the data.
   *
   * @internal
   */
  readonly checksDeploys?: boolean;
  /**
   * Whether commands may schedule actions, whose failed results are never dropped.
   *
   * @internal
   */
  readonly hasActions?: boolean;
  /**
   * Whether an action's result can be cancelled until it has run, and actions can be held back or renamed.
   *
   * @internal
   */
  readonly hasActionLifecycle?: boolean;
  /**
   * Whether timers state their version after every switch, and not only after one that lists a changed call.
   *
   * @internal
   */
  readonly versionsTimers?: boolean;
  /**
   * Whether a status may name the items that do not fit a schema. An older node would relay them to any caller.
   *
   * @internal
   */
  readonly namesMisfits?: boolean;
  /**
   * Whether an error of Deno or Node.js is recognized by its type and code, because its stack may differ between nodes.
   *
   * @internal
   */
  readonly ignoresStacks?: boolean;
  /**
   * Whether the actions that a worker claims together may share one row for that claim.
   *
   * @internal
   */
  readonly sharesClaims?: boolean;
  /**
   * Whether an output may include those of timers. See `Output.folded`.
   *
   * @internal
   */
  readonly foldsTimers?: boolean;
  /**
   * Whether nodes know `GetRequest.batch`, `GetRequest.atLeast` and `Update.batch`.
   *
   * @internal
   */
  readonly hasBatches?: boolean;
}

/** Protocol version 1, from release 0.1. It also holds until a new cluster has chosen its first entry. */
const VERSION_1: Rules = {
  maxSessions: MAX_SESSIONS,
  maxSessionBytes: MAX_SESSION_BYTES,
  maxSessionsAtWork: MAX_SESSIONS,
  maxBytesAtWork: MAX_SESSION_BYTES,
  maxStateBytes: 30_000,
  maxCommandBytes: 30_000,
  maxResultBytes: Infinity,
  checksResults: false,
  restoresState: false,
  tellsTime: false,
  namesMachine: false,
  sealsMessages: false,
  hasTransactions: false,
  hasClusterId: false,
  leaseHasDuration: false,
  skipsInstances: false,
  forwardsUpdates: false,
  checksumsWholeState: false,
  forwardsChanges: false,
  routesEveryWrite: false,
  limitsLockDelays: false,
  hasLeaseClock: false,
  keepsRevisions: false,
  defaultQuota: 0,
};

/** Protocol version 2, from release 0.2. */
const VERSION_2: Rules = {
  ...VERSION_1,
  maxSessionsAtWork: MAX_ACTIVE_SESSIONS,
  maxBytesAtWork: MAX_ACTIVE_SESSION_BYTES,
  maxStateBytes: MAX_STATE_BYTES,
  maxCommandBytes: MAX_COMMAND_BYTES,
  maxResultBytes: MAX_RESULT_BYTES,
  checksResults: true,
  restoresState: true,
  tellsTime: true,
  namesMachine: true,
  sealsMessages: true,
};

/** Protocol version 3, from release 0.3. Its state is saved in format 4. */
const VERSION_3: Rules = {
  ...VERSION_2,
  hasClusterId: true,
  leaseHasDuration: true,
  skipsInstances: true,
  hasTransactions: true,
  forwardsUpdates: true,
};

/** Protocol version 4, from release 0.4. Its state is saved in format 5. */
const VERSION_4: Rules = {
  ...VERSION_3,
  checksumsWholeState: true,
  forwardsChanges: true,
  routesEveryWrite: true,
  limitsLockDelays: true,
  hasLeaseClock: true,
  keepsRevisions: true,
  defaultQuota: DEFAULT_QUOTA_BYTES,
};

/** Protocol version 5, from release 0.6. Its state is saved in format 5 too. */
const VERSION_5: Rules = { ...VERSION_4, carriesOutputs: true };

/** Protocol version 6, from release 0.7. Its state is saved in format 5 too. */
const VERSION_6: Rules = { ...VERSION_5, keepsRefusalCodes: true, namesTokens: true, hasBuiltIns: true };

/** Protocol version 7, from release 0.8. Its state is saved in format 5 too. */
const VERSION_7: Rules = {
  ...VERSION_6,
  detectsRuntimeErrors: true,
  reclaimsFailedTimers: true,
  hasCursors: true,
  derivesIndexes: true,
  checksDeploys: true,
  hasActions: true,
};

/** Protocol version 8, from release 0.9. Its state is saved in format 5 too. */
const VERSION_8: Rules = {
  ...VERSION_7,
  ignoresStacks: true,
  hasActionLifecycle: true,
  sharesClaims: true,
  foldsTimers: true,
  versionsTimers: true,
  namesMisfits: true,
  hasBatches: true,
};

/** The rules in version order. Never change a released version; append a new one. */
const VERSIONS: readonly Rules[] = [
  VERSION_1,
  VERSION_2,
  VERSION_3,
  VERSION_4,
  VERSION_5,
  VERSION_6,
  VERSION_7,
  VERSION_8,
];

/** The highest version that this program knows. */
export const NEWEST_VERSION: number = VERSIONS.length;

/** Returns the rules of a version that this program knows. */
export function rulesOf(version: number): Rules {
  const rules = VERSIONS[version - 1];
  if (rules === undefined) {
    throw new Error(`the chain has version ${version}, and this program knows ${NEWEST_VERSION}`);
  }
  return rules;
}

/**
 * Returns whether a cluster may have members that refuse a bound call. A new node reports version 1 until it has
 * joined.
 */
export function refusesBindings(protocolVersion: number): boolean {
  return protocolVersion > 1 && !rulesOf(Math.min(protocolVersion, NEWEST_VERSION)).checksDeploys;
}
