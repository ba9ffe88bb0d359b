import type { ClusterTime } from "./cluster_time.ts";
import { DueTimers } from "./commands/due_timers.ts";
import type { Execution } from "./commands/execution.ts";
import type { Scheduler } from "./commands/scheduler.ts";
import { TimeLimit } from "./commands/time_limit.ts";
import { OutdatedPeers } from "./compat/outdated_peers.ts";
import type { Context, SharedParts } from "./context.ts";
import { EntrySize } from "./entry_size.ts";
import type { PartClasses } from "./part_classes.ts";
import type { Heartbeats } from "./peers/heartbeats.ts";
import type { Room } from "./room/room.ts";
import { CallRouting } from "./versions/call_routing.ts";
import type { Rollout } from "./versions/rollout.ts";
import { Upkeep } from "./commands/upkeep.ts";

/**
 * The parts in `node[PARTS]`. Their names are not public, so they can change, and cannot clash with those of a
 * subclass.
 *
 * @internal
 */
export interface InternalParts extends SharedParts {
  /** Limits the size of a batch. */
  readonly entrySize: EntrySize;
  /** Tracks the members' free memory and disk space. */
  readonly room: Room;
  /** Shares out the node's time among the state machine's calls. */
  readonly scheduler: Scheduler;
  /** Interrupts the state machine's code when it runs for too long. */
  readonly timeLimit: TimeLimit;
  /** Migrates the data of a machine with `migrations`. */
  readonly rollout: Rollout;
  /** Finds the members that can run a call. */
  readonly routing: CallRouting;
  /** Keeps the state machine's recurrences and failed timers in order. */
  readonly upkeep: Upkeep;
  /** Proposes the state machine's timers. */
  readonly dueTimers: DueTimers;
  /** Runs the commands of this node's entries. */
  readonly execution: Execution;
}

export function buildInternalParts(
  node: Context,
  classes: Required<PartClasses>,
  heartbeats: Heartbeats,
  time: ClusterTime,
): InternalParts {
  const room = new classes.Room(node, heartbeats);
  const scheduler = new classes.Scheduler(node);
  const timeLimit = new TimeLimit(node);
  const rollout = new classes.Rollout(node, heartbeats);
  const routing = new CallRouting(node, heartbeats, rollout);
  const upkeep = new Upkeep(node, heartbeats);
  const dueTimers = new DueTimers(node, heartbeats, time, timeLimit, upkeep, scheduler, rollout);
  return {
    links: null,
    v1Peers: new classes.V1Peers(node, heartbeats),
    outdatedPeers: new OutdatedPeers(node),
    entrySize: new EntrySize(node, heartbeats),
    room,
    scheduler,
    timeLimit,
    rollout,
    routing,
    upkeep,
    dueTimers,
    execution: new classes.Execution(node, room, dueTimers, timeLimit, scheduler, rollout, routing, upkeep),
  };
}
