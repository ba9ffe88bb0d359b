// All that the chain, the strategies and the service know about running users' code. `runtimes.ts` selects the
// implementation, and "State machines" in architecture.md maps this folder.
import type { Activity, CallType } from "../../protocol/activity.ts";
import type { Queries } from "./queries/queries.ts";
import type { CommandRun, Overlong } from "../../protocol/messages.ts";
import type { Diagnostic, FindingCode, FindingReport } from "../../protocol/diagnostic.ts";
import type { Selection } from "./commands/execution.ts";
import type { CommandCall, OperationResult, Update } from "../../store/operations.ts";
import type { Entry } from "../../store/entry.ts";
import type { Hello } from "../../protocol/heartbeat.ts";
import type { StatusResult } from "../../protocol/responses.ts";
import type { Refusal } from "../../store/refusals.ts";
import type { StoreUsage } from "../../protocol/status_reports.ts";
import type { MachineTimer } from "./runtime_node.ts";

/** @internal */
export interface Runtime {
  readonly pacing: Pacing;
  readonly routing: Routing;
  readonly reports: Reports;
  /** `null` without a machine. */
  readonly queries: Queries | null;

  /** Whether timers or maintenance wait for an entry. `complete` adds them. */
  readonly hasDueCalls: boolean;

  /** Returns whether this node would truncate the update's long argument when it puts the update in an entry. */
  cuts?(update: Update): boolean;
  /** Returns the result of an applied command as its client gets it. */
  resultForClient(call: CommandCall, result: string): string;
  /** Runs the selected calls and those that are due, and returns this node's own entry with its operations. */
  complete(entry: Entry, selection: Selection): Entry;
  /** Call this after each entry, before the next instance begins. */
  applied(entry: Entry, results: readonly OperationResult[]): void;
  /** Call this after a snapshot was installed. */
  skipped(): void;
  /** Call this at the start, and whenever the state has changed. */
  review(): void;
  timerFired(name: MachineTimer | "sync"): void;
  /** Returns the runtime's fields of a heartbeat to a peer. `known` is the last heartbeat from that peer. */
  tell(known: Hello | null): Partial<Hello>;
  /** Call this after each heartbeat of a peer. */
  hear(peer: string): void;
  /** Handles a peer's report of a slow call. */
  receive(report: SlowCall): void;
  /**
   * Prepares for a shutdown. Returns whether the peers would be left waiting for its reservation if this node stopped
   * now.
   */
  leave(): boolean;
}

/** @internal */
export type SlowCall = { readonly run: CommandRun } | { readonly overlong: Overlong };

/**
 * Keeps long calls and consensus from starving each other.
 *
 * @internal
 */
export interface Pacing {
  /** The end of the latest period in which running calls kept the node from handling messages. */
  readonly busyUntilMs: number;
  /** Whether the next entry must wait until the host's event loop has had a turn. */
  readonly holdsEntries: boolean;
  /** Call this during an exchange of messages, such as a Paxos round, so that slow queries do not delay it. */
  expectMessages(withinMs?: number): void;
  /** Call this when a write is refused because it has waited for too long. */
  awaitRetry(): void;
}

/**
 * Says where calls can run while the members have different files of the machine's code, as during a deploy.
 *
 * @internal
 */
export interface Routing {
  /** Whether `differsFrom` holds for any peer. */
  readonly isMixed: boolean;
  /** Returns whether the peer may be able to run other calls than this node. */
  differsFrom(peer: string): boolean;
  /** Returns whether work is waiting that this node can do, and the peer cannot. */
  hasWorkBeyond(peer: string): boolean;
  /** Returns a positive number if the peer is the better master, and a negative one if this node is. */
  compareAsMaster(peer: string): number;
  /** Returns where to send a command that this node cannot run. */
  peerForCommand(update: Update, self: { readonly isMaster: boolean }): string | null;
  peerForQuery(call: string): string | null;
  /** Returns the refusal of a query that has failed here, if the members' files explain that better than its error. */
  refusalOfQuery(call: string): Refusal | null;
  /** Returns the code of a refusal as its client gets it. */
  codeForClient(code: string, type: CallType, call: string): string;
}

/**
 * What operators see. `awaited` are the peers whose files are not known yet.
 *
 * @internal
 */
export interface Reports {
  status(awaited: readonly string[]): Pick<StatusResult, "machine" | "timers"> & { readonly troubles: Diagnostic[] };
  findings(awaited: readonly string[]): FindingReport<FindingCode>[];
  /** See `StatusResult.notices`. */
  notices?(awaited: readonly string[]): FindingReport<FindingCode>[];
  usage(): Pick<StoreUsage, "commandBytes" | "indexBytes">;
  /** Returns `null` without a machine. */
  activity(isVisible: (type: CallType, name: string) => boolean, hasQuorum: boolean): Activity | null;
  /** Returns and forgets the name of the latest slow call, if slow calls explain a pause of this length. */
  takeCauseOf(pausedMs: number): string | null;
}
