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
  readonly next: string;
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
  meaning: "The disk, heap limit or memory is [too small](../guides/deploy.md#size-a-node) for the quota. It is only " +
    "a notice while the store is still small.",
  fails: WARNING,
  next: "Provide more of it, or lower the quota.",
};
const TOO_MANY_READERS: Row = {
  meaning: "The node has reached [its limit](limits.md) on readers of `/events` or histories, long polls, HTTP " +
    "requests or watchers.",
  fails: WARNING,
  next: "Look for a leak in the application, or spread the clients over more nodes.",
};
const TOO_MANY_TRANSFERS: Row = {
  meaning: "HTTP clients are transferring too many large bodies or lists at once.",
  fails: WARNING,
  next: "Look for a slow or frozen client, or spread the clients over more nodes.",
};
const TOO_MANY_WRITES: Row = {
  meaning: "Too many updates or HTTP writes are waiting: the node is [overloaded](limits.md#overload).",
  fails: WARNING,
  next: "Find out who writes so much, or what slows the disks and links.",
};
const TOKEN_LIMIT: Row = {
  meaning: "A token has reached [its limit](../guides/applications.md#limit-an-application) on stored bytes or leases.",
  fails: WARNING,
  next: "Delete some of its keys or revoke its leases, or raise the limit.",
};
const BROKEN_LINK: Row = {
  meaning: "Two running nodes do not reach each other, or do so in only one direction.",
  fails: ["doctor", "status"],
  next:
    "Check the routes, and [open each node's port](../guides/deploy.md#write-the-configuration) (1234 by default) for UDP and TCP.",
};

export const FINDINGS: Readonly<Record<DocumentedCode, Row>> = {
  agreement_broken: {
    meaning: "Two nodes have different values at the same instance.",
    fails: ["doctor", "status"],
    next: "Unless replicas have diverged, stop all nodes, keep their state files, and report the bug.",
  },
  blocked_tcp: {
    meaning: "A node answers, but [not over TCP](hosts.md#blocked-tcp). If the members reach each other and " +
      "`doctor` can read the node's status, this is only a notice.",
    fails: ["doctor"],
    next: "Allow TCP to the node's port.",
  },
  busy_machine: {
    meaning: "The state machine takes a third of a node's [time](machines-operation.md#how-calls-take-turns), or more.",
    fails: [],
    next: "If other calls are too slow, make the named one faster or less frequent.",
  },
  call_suspended: {
    meaning: "A command or query keeps exceeding its [time limit](machines-operation.md#the-time-limit).",
    fails: WARNING,
    next: "Check it for an endless loop, or raise `timeLimitMs`.",
  },
  checking_items: {
    meaning: "The node is comparing a new build of its machine with the stored items.",
    fails: NOT_READY,
    next: "Wait a moment.",
  },
  clock_jump: {
    meaning: "The wall clock jumped by a second or more within the last ten minutes.",
    fails: UNHEALTHY,
    next: "Find out what sets the host's clock.",
  },
  credentials: {
    meaning: "A [token file or certificate](monitoring.md#tokens-and-certificates) is unusable, or a certificate " +
      "expires soon. `status` and `doctor` also report nodes whose tokens differ.",
    fails: ["PaxosCredentials"],
    next: "Correct or renew the file on every node.",
  },
  cut_connection: BROKEN_LINK,
  damaged_state: {
    meaning: "A local node is not running, and its state is damaged, or is from a later release.",
    fails: ["doctor", "status"],
    next: "[Repair the node](../guides/recovery.md#repair-a-node). If the state is from a later release, install that.",
  },
  different_builds: {
    meaning:
      "A majority has a new version of the state machine, but no [build](machines-operation.md#which-build-runs-calls) of it has a majority.",
    fails: WARNING,
    next: "Replace the wrong build before you restart the remaining nodes.",
  },
  diverged: {
    meaning: "No majority of the members shares a state, as when two of two members differ.",
    fails: NOT_READY,
    next: "Choose the state to keep, and [recover](../guides/recovery.md#diverged-replicas).",
  },
  duplicate_node: {
    meaning: "A copy of a node's state file runs beside the original. The probes fail on the copy.",
    fails: NOT_READY,
    next: "Stop the copy.",
  },
  edited_migration: {
    meaning: "A migration in the node's file has other steps than those with which its version has taken effect.",
    fails: WARNING,
    next: "Move the new steps to a new version.",
  },
  fatal_call: {
    meaning:
      "The node refuses a call in which it has [crashed twice](machines-operation.md#calls-that-end-the-process).",
    fails: WARNING,
    next: "Fix the call that the finding names, and deploy.",
  },
  failed_timers: {
    meaning: "The commands of some timers have thrown an error or were refused, or actions have failed for good. " +
      "With actions or their results, it is a warning, which also fails `doctor` and `PaxosShortage`.",
    fails: ["PaxosFailedTimers"],
    next: "[List them](machines-operation.md#list-cancel-and-retry), then retry or cancel them.",
  },
  failing_actions: {
    meaning: "[Actions](actions.md#failures) are being retried. A single failed attempt is only a notice.",
    fails: WARNING,
    next: "See the errors with `paxos machine actions --state failing`, and repair what the actions call.",
  },
  full_disk: {
    meaning: "The disk of the local state directory is full.",
    fails: ["doctor"],
    next: "Free some space.",
  },
  full_keys: {
    meaning: "The store has 90 % of the maximum number of keys.",
    fails: WARNING,
    next: "Delete keys, or combine small values.",
  },
  full_leases: {
    meaning: "The table of key leases is 80 % full.",
    fails: WARNING,
    next: "Revoke unused leases, or let keys share one.",
  },
  full_store: {
    meaning: "The store has reached 90 % of its quota.",
    fails: WARNING,
    next: "Delete keys, or [raise the quota](../guides/operations.md#set-the-quota).",
  },
  hangs: {
    meaning: "A local node's process is running, but does not respond.",
    fails: ["doctor", "status"],
    next: "If that lasts, look at its log and its disk, then restart it.",
  },
  held_actions: {
    meaning: "A restore has [held actions back](backups.md#actions-and-timers), so no worker gets them.",
    fails: WARNING,
    next: "List them, then release or cancel them.",
  },
  index_building: {
    meaning: "The node is computing its [indexes](machines.md#indexes), as after each start.",
    fails: NOT_READY,
    next: "Wait a moment.",
  },
  index_failed: {
    meaning:
      "An [index has failed](machines-operation.md#when-an-index-fails) on an item, or does not fit in memory. " +
      "Another node runs the calls.",
    fails: NOT_READY,
    next: "Go back to the old file, fix the function, change the item, or add memory.",
  },
  index_halted: {
    meaning:
      "Like `index_failed`, but no other node takes over, so this one stays ready and runs the calls that it can.",
    fails: PROBLEM,
    next: "The same as for `index_failed`.",
  },
  kept_state: {
    meaning: "The node had keys that the others contradict, and has [kept its former " +
      "state](../guides/recovery.md#writes-lost-after-restoring-old-disks).",
    fails: PROBLEM,
    next: "Recover from that state if you need it, then delete its directory.",
  },
  large_packets_dropped: {
    meaning:
      "Only [small packets](hosts.md#firewalls-and-tunnels) reach a node. It is a notice in the same case as `blocked_tcp`.",
    fails: ["doctor"],
    next: "Clamp the TCP MSS at the tunnel, allow ICMP, or lower the hosts' MTU.",
  },
  lasting_locks: {
    meaning: "An absent node has Consul sessions without a TTL, whose locks stay held.",
    fails: [],
    next: "End those of dead clients with `paxos lease revoke`.",
  },
  lookup_failed: {
    meaning: "A peer's host name does not resolve.",
    fails: PROBLEM,
    next: "Correct the name or its DNS record.",
  },
  low_disk: LOW_CAPACITY,
  low_heap: LOW_CAPACITY,
  low_memory: LOW_CAPACITY,
  majority_lost: {
    meaning: "So many members have lost their state that no quorum can form again.",
    fails: ["/readyz", "/healthz", "doctor", "status"],
    next:
      "If their state still exists, restart them with it. Otherwise [recover the cluster](../guides/recovery.md#disaster-recovery).",
  },
  majority_unknown: {
    meaning: "Replicas differ, and a member whose state is unknown could complete a majority.",
    fails: UNHEALTHY,
    next: "Keep all state files, start the missing members, make one write, and look again.",
  },
  migration_halted: {
    meaning: "A migration has failed at an item, or waits for room. Its version is already in effect. " +
      "`/healthz` fails too if all calls have to wait.",
    fails: PROBLEM,
    next: "Fix the function and restart the nodes, correct the item with `paxos kv put --repair`, cancel the " +
      "timer with `paxos machine cancel`, or make room.",
  },
  migration_mistake: {
    meaning: "The node's file lacks a migration, or the steps of one that is unfinished.",
    fails: NOT_READY,
    next: "Correct the file as the finding says, or go back to the old one. The data is unchanged.",
  },
  misfit_items: {
    meaning: "Stored items fail a schema or a unique index. The node serves, but `set` refuses an item that still " +
      "fails its schema.",
    fails: PROBLEM,
    next: "The same as for `unfit_file`.",
  },
  missing_command: {
    meaning:
      "The node's file lacks the name of some waiting timers or actions, or a [conversion](machines.md#calls-across-versions) for them.",
    fails: WARNING,
    next: "Deploy the command again, or [redirect or cancel them](machines-operation.md#list-cancel-and-retry).",
  },
  newer_copy: {
    meaning: "A recovery may have lost writes: an old node's state file goes beyond the recovered instance.",
    fails: PROBLEM,
    next: "Keep that file and its `.log` directory, or stop all nodes and recover on its host.",
  },
  newer_file: {
    meaning: "The node's state machine has a newer version than the data, so other nodes run the calls.",
    fails: [],
    next: "Deploy the file to a majority, or go back to the old one.",
  },
  no_quorum: {
    meaning: "The node reaches no majority of voting members. `status` and `doctor` report the cause instead.",
    fails: ["/readyz", "/healthz", "doctor", "status"],
    next: "Start or reconnect the members.",
  },
  no_room: {
    meaning: "No majority of the hosts has [room for the store to grow](hosts.md#when-room-runs-out).",
    fails: WARNING,
    next: "Delete keys, or give the named hosts what they lack.",
  },
  no_usable_file: {
    meaning: "Neither the node nor any member in contact with it has a file that can run the state machine's calls. " +
      "It fails `/serving` too.",
    fails: ["/healthz", ...WARNING],
    next: "Start a node with the build that the data records, or deploy one build to a majority.",
  },
  not_a_member: {
    meaning: "The node was removed or replaced, or was never a member.",
    fails: NOT_READY,
    next: "To make it a member, start it with `--join`.",
  },
  not_created: {
    meaning: "The node has no state, and has found no cluster.",
    fails: NOT_READY,
    next:
      "If the cluster is new, [create it](configuration.md#create-a-cluster). Otherwise start the nodes that have its state.",
  },
  not_running: {
    meaning: "A local node is not running.",
    fails: ["doctor", "status"],
    next: "Start it with the command that `doctor` prints.",
  },
  older_file: {
    meaning: "The node's state machine has an older version than the data, so other nodes run the calls.",
    fails: [],
    next: "Deploy the newer file.",
  },
  older_majority: {
    meaning: "A majority, including this node, has files that are older than the data, as after a late rollback.",
    fails: NOT_READY,
    next:
      "Deploy the newer file, or [restore a backup](../guides/recovery.md#restore-a-state-machine) of the old version.",
  },
  one_way_connection: BROKEN_LINK,
  other: {
    meaning: "In the metric and in `findings` of `/status`, a problem whose code is in `detail`.",
    fails: UNHEALTHY,
    next: "Look up the `detail`, which also determines the failing checks, or run `paxos doctor`.",
  },
  other_configuration: {
    meaning: "Nodes or clients disagree on the cluster name, initial members, addresses, mode or lease length.",
    fails: PROBLEM,
    next: "Make the configurations agree, and restart the node.",
  },
  other_file: {
    meaning: "The data records another [build](machines-operation.md#which-build-runs-calls) of the same version, " +
      "so other nodes run the calls.",
    fails: [],
    next: "Finish the deploy, or roll it back.",
  },
  other_machine: {
    meaning: "The node cannot join, because it lacks the cluster's state machine or its version.",
    fails: NOT_READY,
    next: "Start it with the same `--node` file as the others.",
  },
  other_protocol: {
    meaning: "Two members have different protocols, and do not cooperate. The finding is about the one to upgrade.",
    fails: PROBLEM,
    next: "Finish the [upgrade](upgrading.md). The nodes of one release serve whenever they are a majority.",
  },
  out_of_connections: {
    meaning: "HTTP clients need more connections than the node [shares out](../guides/applications.md#share-a-node).",
    fails: WARNING,
    next: "Look for a leak in the application, or add memory or open files.",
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
    next: "Find out who reads so much, or spread the clients over more nodes.",
  },
  out_of_redacted_event_readers: TOO_MANY_READERS,
  out_of_requests: TOO_MANY_READERS,
  out_of_results: {
    meaning: "There is no room for the long results of commands.",
    fails: WARNING,
    next: "Let commands return less, or reuse clients.",
  },
  out_of_sessions: {
    meaning: "All client sessions are in use.",
    fails: WARNING,
    next: "Find the program that opens a client for each write, and let it reuse one.",
  },
  out_of_tcp_connections: {
    meaning: "The node has no open files left for clients' TCP connections.",
    fails: WARNING,
    next: "Look for a leak of clients, or raise the open-file limit.",
  },
  out_of_upload_bytes: TOO_MANY_TRANSFERS,
  out_of_watchers: TOO_MANY_READERS,
  out_of_writes: TOO_MANY_WRITES,
  outvoted: {
    meaning: "The node's state differs from a majority's, so it neither votes nor serves clients.",
    fails: NOT_READY,
    next: "[Move its state file away](../guides/recovery.md#diverged-replicas) while it is stopped.",
  },
  port_in_use: {
    meaning: "Another program, or a node with another secret, uses a local node's address.",
    fails: ["doctor", "status"],
    next: "Find the program with `ss -lunp`, or correct `secretFile`.",
  },
  proposals_exhausted: {
    meaning: "The node cannot propose, because it has seen the highest possible proposal number.",
    fails: UNHEALTHY,
    next: "Find the peer that sent it. No correct node does.",
  },
  replaced_cluster: {
    meaning: "A peer has started with a state file from before a recovery.",
    fails: PROBLEM,
    next: "Stop it, rename that file, and start it again.",
  },
  closed_keys: {
    meaning: "A restore or import in batches is unfinished, so [its keys](backups.md#closed-keys) are refused.",
    fails: PROBLEM,
    next: "Wait, or repeat the command.",
  },
  restoring: {
    meaning: "A restore of the state machine is unfinished, so its calls are refused or wait for its indexes.",
    fails: PROBLEM,
    next: "Wait, or run `paxos restore` again.",
  },
  separate_clusters: {
    meaning: "The nodes form several clusters with the same name. A cluster of one node then also fails `/readyz`.",
    fails: PROBLEM,
    next: "Keep all state files until you know which cluster has your data, and follow `doctor`.",
  },
  slow_disk: {
    meaning: "A save was [slow](monitoring.md#slow-disks) within the last minute.",
    fails: UNHEALTHY,
    next: "Find out what else uses the disk.",
  },
  stalled: {
    meaning: "The node reaches a quorum, but its updates are [not decided](http.md#stalls).",
    fails: NOT_READY,
    next: "Check the members' disks, and that large packets and TCP pass between them.",
  },
  stood_still: {
    meaning: "The process was paused or blocked for two seconds or more within the last minute.",
    fails: UNHEALTHY,
    next: "Find out what keeps the host or the application busy. If a state machine's call is named, make it " +
      "faster.",
  },
  stopped: {
    meaning: "A signal has stopped a local node's process.",
    fails: ["doctor", "status"],
    next: "Continue it with `kill -CONT`.",
  },
  switch_due: {
    meaning: "The node has a new build of the state machine. That is about to take over, or the node is still " +
      "finding out whether a majority has it.",
    fails: NOT_READY,
    next: "Wait a moment.",
  },
  switch_failed: {
    meaning: "A new version's migration has failed at once, or lacks room. The data keeps its old version.",
    fails: NOT_READY,
    next: "Go back to the old file, or proceed as for `migration_halted`.",
  },
  time_ahead: {
    meaning:
      "The [cluster time](machines-operation.md#wrong-clocks) is more than five seconds ahead of a majority's clocks, " +
      "so timers for a fixed date run early.",
    fails: [],
    next: "Check the clocks. If they are right, wait, or restore a backup into a new cluster.",
  },
  token_bytes: TOKEN_LIMIT,
  token_leases: TOKEN_LIMIT,
  token_reserve: {
    meaning: "A token has used its part of the [reserve for locks](../guides/applications.md#the-reserve-for-locks).",
    fails: WARNING,
    next: "Delete keys, or revoke the leases that it has leaked.",
  },
  unbound_calls: {
    meaning: "In the last two hours, a call that a version has changed has come without stating its version.",
    fails: [],
    next: "Bind the caller.",
  },
  undeclared_collection: {
    meaning: "A collection has items, but the machine's file lacks it.",
    fails: [],
    next: "After a rename, add `storedAs`. Otherwise delete the items with `walk`.",
  },
  unfit_file: {
    meaning: "The node's build fits the stored items less well than the one that the data records: it rejects an " +
      "item, or lacks a field or a collection. It runs no calls.",
    fails: NOT_READY,
    next: "Go back to the old file, make the field optional, add a version or `storedAs`, or repair the items.",
  },
  unlisted_calls: {
    meaning:
      "A version that has yet to take effect converts a collection, and does not list a call that seems to use it.",
    fails: [],
    next: 'Give the call a conversion or `"same"` in `calls`.',
  },
  unreachable: {
    meaning: "A node does not answer.",
    fails: ["doctor", "status"],
    next: "Run `paxos doctor` on that node's host.",
  },
  unusable_secret: {
    meaning: "The secret file can no longer be used, so the node keeps its previous secrets.",
    fails: UNHEALTHY,
    next: "Correct the file before you restart the node.",
  },
  unused_segments: {
    meaning: "A local directory holds the keys of an earlier state file.",
    fails: [],
    next: "Delete it, unless you still want to recover from that file.",
  },
  unversioned_timers: {
    meaning: "Timers that were stored without a version may be older than their command's entry in `calls`.",
    fails: [],
    next: "[State their version](upgrading.md#timers-without-a-version) before they are due, or cancel them.",
  },
  unwritable_directory: {
    meaning: "The local state directory cannot be written, or a state in it cannot be read.",
    fails: ["doctor"],
    next: "Check its owner and permissions.",
  },
  volatile_state: {
    meaning: "The state is on tmpfs, ramfs or overlayfs, and will not last. It is reported on Linux, and not under " +
      "`--dev`.",
    fails: [],
    next: "Stop the node, move its state to a persistent disk, and set `stateDir`.",
  },
  waiting: {
    meaning: "The node is starting, has no vote yet, or is receiving the store.",
    fails: NOT_READY,
    next: "Start the other members, and wait. [Create new clusters](configuration.md#create-a-cluster) without `join`.",
  },
  waiting_actions: {
    meaning: "An [action](actions.md) has been due for over a minute, and no worker has taken it.",
    fails: WARNING,
    next: "Start a worker with the data's version, or raise its `concurrency`.",
  },
  waiting_timers: {
    meaning: "Due timers cannot run, because the store is full, a migration is in progress, their command is " +
      "suspended, or they await a second try after the time limit.",
    fails: [],
    next: "Remove the cause that the finding names. They then run by themselves.",
  },
  waits_for_all: {
    meaning: "The nodes are to create the cluster by themselves, and one is missing.",
    fails: NOT_READY,
    next: "Start every initial member.",
  },
  write_refused: {
    meaning: "A write did not fit, although none of the store's limits is near.",
    fails: [],
    next: "Delete keys, or raise the quota.",
  },
  wrong_secret: {
    meaning: "A peer or this client has another secret, or none.",
    fails: PROBLEM,
    next: "Give all nodes and clients the same secret.",
  },
};
