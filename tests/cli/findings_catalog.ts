// The rows of the manual's table of findings, in Markdown. They are keyed by the types that the codes have at their
// origins, so a code without a row fails the type check of the tests. After a change, run
// `deno task generate findings`.
import type { Notice } from "../../src/client/diagnosis/findings.ts";
import type { DiagnosticCode, FindingCode, TimeAheadCode } from "../../src/protocol/diagnostic.ts";
import type { ServiceCode } from "../../src/server/http/findings.ts";

/** A probe that answers 503, a command that exits with code 1, or an alert on the metric `paxos_findings`. */
export type Check =
  | "/readyz"
  | "/healthz"
  | "doctor"
  | "status"
  | "PaxosTrouble"
  | "PaxosShortage"
  | "PaxosCredentials"
  | "PaxosFailedTimers";

export interface Row {
  readonly meaning: string;
  readonly fails: readonly Check[];
}

/** The kinds that only group shortages. Such a finding always has a `code`. */
type Group = "shortage" | "low_capacity";

export type DocumentedCode =
  | DiagnosticCode
  | FindingCode
  | ServiceCode
  | TimeAheadCode
  | Exclude<Notice["kind"], Group>;

export const WARNING: readonly Check[] = ["doctor", "PaxosShortage"];
export const PROBLEM: readonly Check[] = ["doctor", "status", "PaxosTrouble"];
export const UNHEALTHY: readonly Check[] = ["/healthz", ...PROBLEM];
export const NOT_READY: readonly Check[] = ["/readyz", ...UNHEALTHY];

// Codes that share one of these objects share a row of the page.
const LOW_CAPACITY: Row = {
  meaning: "The disk, heap limit or memory is [too small](../guides/deploy.md#size-a-node) for the quota. With a " +
    "small store, this is only a notice.",
  fails: WARNING,
};
const TOO_MANY_READERS: Row = {
  meaning: "The node has reached [its limit](limits.md) on such readers or requests.",
  fails: WARNING,
};
const TOO_MANY_TRANSFERS: Row = {
  meaning: "HTTP clients are transferring too many large bodies or lists at once.",
  fails: WARNING,
};
const TOO_MANY_WRITES: Row = {
  meaning: "Too many writes are waiting: the node is [overloaded](limits.md#overload).",
  fails: WARNING,
};
const TOKEN_LIMIT: Row = {
  meaning: "A token has reached [its limit](../guides/applications.md#limit-an-application) on stored bytes or leases.",
  fails: WARNING,
};
const BROKEN_LINK: Row = {
  meaning: "Two running nodes do not reach each other, or do so in only one direction.",
  fails: ["doctor", "status"],
};
const OTHER_BUILD: Row = {
  meaning: "The node's state machine is newer or older than the data, or is another " +
    "[build](machines-operation.md#which-build-runs-calls) of its version, so other nodes run the calls.",
  fails: [],
};

export const FINDINGS: Readonly<Record<DocumentedCode, Row>> = {
  agreement_broken: {
    meaning: "Two nodes have different values at the same instance. Unless replicas have diverged, this is a bug.",
    fails: ["doctor", "status"],
  },
  blocked_tcp: {
    meaning: "A node answers, but [not over TCP](hosts.md#blocked-tcp). If only this client is affected, it can be " +
      "a notice.",
    fails: ["doctor"],
  },
  busy_machine: {
    meaning: "The state machine takes a third of a node's [time](machines-operation.md#how-calls-take-turns), or more.",
    fails: [],
  },
  call_suspended: {
    meaning: "A command or query keeps exceeding its [time limit](machines-operation.md#the-time-limit).",
    fails: WARNING,
  },
  checking_items: {
    meaning: "The node is comparing a new build of its machine with the stored items.",
    fails: NOT_READY,
  },
  clock_jump: {
    meaning: "The wall clock jumped by a second or more within the last ten minutes.",
    fails: UNHEALTHY,
  },
  credentials: {
    meaning: "A [token file or certificate](monitoring.md#tokens-and-certificates) is unusable, a certificate " +
      "expires soon, or the nodes' tokens differ.",
    fails: ["PaxosCredentials"],
  },
  cut_connection: BROKEN_LINK,
  damaged_state: {
    meaning: "A local node's state is [damaged](../guides/recovery.md#repair-a-node), or is from a later release.",
    fails: ["doctor", "status"],
  },
  different_builds: {
    meaning:
      "A majority has a new version of the state machine, but no [build](machines-operation.md#which-build-runs-calls) of it has a majority.",
    fails: WARNING,
  },
  diverged: {
    meaning: "[No majority](../guides/recovery.md#diverged-replicas) of the members shares a state.",
    fails: NOT_READY,
  },
  duplicate_node: {
    meaning: "A copy of a node's state file runs beside the original. The probes fail on the copy.",
    fails: NOT_READY,
  },
  edited_migration: {
    meaning: "A migration in the node's build has other steps than those with which its version has taken effect.",
    fails: WARNING,
  },
  fatal_call: {
    meaning:
      "The node refuses a call in which it has [crashed twice](machines-operation.md#calls-that-end-the-process).",
    fails: WARNING,
  },
  failed_timers: {
    meaning: "[Timers](machines-operation.md#list-cancel-and-retry) have failed, or actions have failed for good. " +
      "With actions or their results, it is a warning.",
    fails: ["PaxosFailedTimers"],
  },
  failing_actions: {
    meaning: "[Actions](actions.md#failures) are being retried. A single failed attempt is only a notice.",
    fails: WARNING,
  },
  full_disk: {
    meaning: "The disk of the local state directory is full.",
    fails: ["doctor"],
  },
  full_keys: {
    meaning: "The store has 90 % of the maximum number of keys.",
    fails: WARNING,
  },
  full_leases: {
    meaning: "The table of key leases is 80 % full.",
    fails: WARNING,
  },
  full_store: {
    meaning: "The store has reached 90 % of its quota.",
    fails: WARNING,
  },
  hangs: {
    meaning: "A local node's process is running, but does not respond.",
    fails: ["doctor", "status"],
  },
  held_actions: {
    meaning: "A restore has [held actions back](backups.md#actions-and-timers), so no worker gets them.",
    fails: WARNING,
  },
  index_building: {
    meaning: "The node is computing its [indexes](machines.md#indexes), as after each start.",
    fails: NOT_READY,
  },
  index_failed: {
    meaning:
      "An [index has failed](machines-operation.md#when-an-index-fails) on an item, or does not fit in memory. " +
      "Another node runs the calls.",
    fails: NOT_READY,
  },
  index_halted: {
    meaning: "Like `index_failed`, but no other node takes over, so this one runs the calls that it can.",
    fails: PROBLEM,
  },
  kept_state: {
    meaning: "The node had keys that the others contradict, and has [kept its former " +
      "state](../guides/recovery.md#writes-lost-after-restoring-old-disks).",
    fails: PROBLEM,
  },
  large_packets_dropped: {
    meaning: "Only [small packets](hosts.md#firewalls-and-tunnels) reach a node. This too can be a notice.",
    fails: ["doctor"],
  },
  lasting_locks: {
    meaning: "An absent node has Consul sessions without a TTL, whose locks stay held.",
    fails: [],
  },
  lookup_failed: {
    meaning: "A peer's host name does not resolve.",
    fails: PROBLEM,
  },
  low_disk: LOW_CAPACITY,
  low_heap: LOW_CAPACITY,
  low_memory: LOW_CAPACITY,
  majority_lost: {
    meaning: "So many members have lost their state that only a " +
      "[recovery](../guides/recovery.md#disaster-recovery) can bring back a quorum.",
    fails: ["/readyz", "/healthz", "doctor", "status"],
  },
  majority_unknown: {
    meaning: "Replicas differ, and a member whose state is unknown could complete a majority.",
    fails: UNHEALTHY,
  },
  migration_halted: {
    meaning: "A migration has failed at an item, or waits for space. Its version is already in effect. " +
      "`/healthz` fails too if all calls have to wait.",
    fails: PROBLEM,
  },
  migration_mistake: {
    meaning: "The node's build lacks a migration, or the steps of one that is unfinished.",
    fails: NOT_READY,
  },
  misfit_items: {
    meaning: "Stored items fail a schema or a unique index, but the node serves.",
    fails: PROBLEM,
  },
  missing_command: {
    meaning:
      "The node's build lacks the name of some waiting timers or actions, or a [conversion](machines.md#calls-across-versions) for them.",
    fails: WARNING,
  },
  newer_copy: {
    meaning: "A recovery may have lost writes: an old node's state file goes beyond the recovered instance.",
    fails: PROBLEM,
  },
  newer_file: OTHER_BUILD,
  no_quorum: {
    meaning: "The node reaches no majority of voting members. `status` and `doctor` report the cause instead.",
    fails: ["/readyz", "/healthz", "doctor", "status"],
  },
  no_room: {
    meaning: "No majority of the hosts has [space for the store to grow](hosts.md#when-room-runs-out).",
    fails: WARNING,
  },
  no_usable_file: {
    meaning: "No member in contact with the node has a file that can run the state machine's calls. It fails " +
      "`/serving` too.",
    fails: ["/healthz", ...WARNING],
  },
  not_a_member: {
    meaning: "The node was removed or replaced, or was never a member.",
    fails: NOT_READY,
  },
  not_created: {
    meaning: "The node has no state, and has found no cluster. A new one must be " +
      "[created](configuration.md#create-a-cluster).",
    fails: NOT_READY,
  },
  not_running: {
    meaning: "A local node is not running.",
    fails: ["doctor", "status"],
  },
  older_file: OTHER_BUILD,
  older_majority: {
    meaning: "A majority has builds that are older than the data, as after a [late " +
      "rollback](../guides/recovery.md#restore-a-state-machine).",
    fails: NOT_READY,
  },
  one_way_connection: BROKEN_LINK,
  other: {
    meaning: "The actual code is in the label or field `detail`, and determines the failing checks.",
    fails: UNHEALTHY,
  },
  other_configuration: {
    meaning: "Nodes or clients disagree on the cluster name, initial members, addresses, mode or lease length.",
    fails: PROBLEM,
  },
  other_file: OTHER_BUILD,
  other_machine: {
    meaning: "The node cannot join, because it lacks the cluster's state machine or its version.",
    fails: NOT_READY,
  },
  other_protocol: {
    meaning: "Two members have different protocols, and do not cooperate until the [upgrade](upgrading.md) is " +
      "finished.",
    fails: PROBLEM,
  },
  out_of_connections: {
    meaning: "HTTP clients need more connections than the node [shares out](../guides/applications.md#share-a-node).",
    fails: WARNING,
  },
  out_of_download_bytes: TOO_MANY_TRANSFERS,
  out_of_event_readers: TOO_MANY_READERS,
  out_of_histories: TOO_MANY_READERS,
  out_of_lists: TOO_MANY_TRANSFERS,
  out_of_polls: TOO_MANY_READERS,
  out_of_queue: TOO_MANY_WRITES,
  out_of_reads: {
    meaning: "Too many reads are waiting.",
    fails: WARNING,
  },
  out_of_redacted_event_readers: TOO_MANY_READERS,
  out_of_requests: TOO_MANY_READERS,
  out_of_results: {
    meaning: "There is no memory for the long results of commands.",
    fails: WARNING,
  },
  out_of_sessions: {
    meaning: "All client sessions are in use.",
    fails: WARNING,
  },
  out_of_tcp_connections: {
    meaning: "The node has no open files left for clients' TCP connections.",
    fails: WARNING,
  },
  out_of_upload_bytes: TOO_MANY_TRANSFERS,
  out_of_watchers: TOO_MANY_READERS,
  out_of_writes: TOO_MANY_WRITES,
  outvoted: {
    meaning: "The node's state [differs](../guides/recovery.md#diverged-replicas) from a majority's, so it neither " +
      "votes nor serves clients.",
    fails: NOT_READY,
  },
  port_in_use: {
    meaning: "Another program, or a node with another secret, uses a local node's address.",
    fails: ["doctor", "status"],
  },
  proposals_exhausted: {
    meaning: "The node cannot propose, because it has seen the highest possible proposal number.",
    fails: UNHEALTHY,
  },
  replaced_cluster: {
    meaning: "A peer has started with a state file from before a recovery.",
    fails: PROBLEM,
  },
  closed_keys: {
    meaning: "A restore or import in batches is unfinished, so [its keys](backups.md#closed-keys) are refused.",
    fails: PROBLEM,
  },
  restoring: {
    meaning: "A restore of the state machine is unfinished, so its calls are refused or wait for its indexes.",
    fails: PROBLEM,
  },
  separate_clusters: {
    meaning: "The nodes form several clusters with the same name. A cluster of one node then also fails `/readyz`.",
    fails: PROBLEM,
  },
  slow_disk: {
    meaning: "A save was [slow](monitoring.md#slow-disks) within the last minute.",
    fails: UNHEALTHY,
  },
  stalled: {
    meaning: "The node reaches a quorum, but its updates are [not decided](http.md#stalls).",
    fails: NOT_READY,
  },
  stood_still: {
    meaning: "The process was paused or blocked for two seconds or more within the last minute.",
    fails: UNHEALTHY,
  },
  stopped: {
    meaning: "A signal has stopped a local node's process.",
    fails: ["doctor", "status"],
  },
  switch_due: {
    meaning: "The node has a new build of the state machine, which may be about to take over.",
    fails: NOT_READY,
  },
  switch_failed: {
    meaning: "A new version's migration has failed at once, or lacks space. The data keeps its old version.",
    fails: NOT_READY,
  },
  time_ahead: {
    meaning: "The [cluster time](machines-operation.md#wrong-clocks) is more than five seconds ahead of a " +
      "majority's clocks.",
    fails: [],
  },
  token_bytes: TOKEN_LIMIT,
  token_leases: TOKEN_LIMIT,
  token_reserve: {
    meaning: "A token has used its part of the [reserve for locks](../guides/applications.md#the-reserve-for-locks).",
    fails: WARNING,
  },
  unbound_calls: {
    meaning: "In the last two hours, a call that a version has changed has come without stating its version.",
    fails: [],
  },
  undeclared_collection: {
    meaning: "A collection has items, but the machine's build lacks it.",
    fails: [],
  },
  unfit_file: {
    meaning: "The node's build fits the stored items less well than the data's own build, so it runs no calls.",
    fails: NOT_READY,
  },
  unlisted_calls: {
    meaning:
      "A version that has yet to take effect converts a collection, and does not list a call that seems to use it.",
    fails: [],
  },
  unreachable: {
    meaning: "A node does not answer.",
    fails: ["doctor", "status"],
  },
  unusable_secret: {
    meaning: "The secret file can no longer be used, so the node keeps its previous secrets.",
    fails: UNHEALTHY,
  },
  unused_segments: {
    meaning: "A local directory holds the keys of an earlier state file.",
    fails: [],
  },
  unversioned_timers: {
    meaning: "Timers [without a version](upgrading.md#timers-without-a-version) may be older than their command's " +
      "entry in `calls`.",
    fails: [],
  },
  unwritable_directory: {
    meaning: "The local state directory cannot be written, or a state in it cannot be read.",
    fails: ["doctor"],
  },
  volatile_state: {
    meaning: "The state is on tmpfs, ramfs or overlayfs, and will not last. Only Linux reports it.",
    fails: [],
  },
  waiting: {
    meaning: "The node is starting, has no vote yet, or is receiving the store.",
    fails: NOT_READY,
  },
  waiting_actions: {
    meaning: "An [action](actions.md) has been due for over a minute, and no worker has taken it.",
    fails: WARNING,
  },
  waiting_timers: {
    meaning: "Due timers cannot run yet, as in a full store or during a migration.",
    fails: [],
  },
  waits_for_all: {
    meaning: "The nodes are to create the cluster by themselves, and one is missing.",
    fails: NOT_READY,
  },
  write_refused: {
    meaning: "A write did not fit, although none of the store's limits is near.",
    fails: [],
  },
  wrong_secret: {
    meaning: "A peer or this client has another secret, or none.",
    fails: PROBLEM,
  },
};
