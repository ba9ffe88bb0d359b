import { Scheduler } from "./scheduler.ts";
import { TimeLimit } from "./time_limit.ts";
import { CommandRunner, type Selection } from "./commands/command_runner.ts";
import type { MachineNode, MachineTimer, RuntimeNode } from "./runtime_node.ts";
import type { CommandRun, Overlong } from "../../protocol/messages.ts";
import { BackgroundWork } from "./background_work.ts";
import { Queries } from "./queries/queries.ts";
import { CallRouting } from "../deploys/call_routing.ts";
import type { CommandSource } from "./commands/entry_run.ts";
import type { Entry } from "../../store/entry.ts";
import type { CommandCall, CommitResult, OperationResult } from "../../store/operations.ts";
import type { Hello } from "../../protocol/heartbeat.ts";
import { Speculation } from "./commands/speculation.ts";
import { Rollout } from "../deploys/rollout.ts";
import { Maintenance } from "./maintenance.ts";
import { rowNamedBy } from "./built_ins.ts";
import { callOf } from "./call.ts";
import { MachineReports } from "./reports.ts";
import { Indexer } from "../indexes/indexer.ts";
import { RetryingActions } from "../actions/retrying.ts";
import { TimerAudit } from "../timers/timer_audit.ts";
import { TrialLog } from "../deploys/trial_report.ts";
import { isMigration } from "./maintenance_updates.ts";

export type { Selection };

/**
 * Runs a machine: its calls, timers, maintenance and deploys. It is all that a node knows about running users' code.
 *
 * @internal
 */
export class MachineRuntime {
  readonly scheduler: Scheduler;
  readonly timeLimit: TimeLimit;
  readonly rollout: Rollout;
  readonly queries: Queries;
  readonly background: BackgroundWork;
  readonly routing: CallRouting;
  readonly reports: MachineReports;
  readonly timerAudit: TimerAudit;
  readonly #runner: CommandRunner;
  readonly #maintenance: Maintenance;
  readonly #indexer: Indexer;
  readonly #trialLog: TrialLog;
  readonly #source: CommandSource = {
    due: (now, maxBytes, others) => this.background.due(now, maxBytes, others),
    dueAfter: (call, output) => this.background.dueAfter(call, output),
    refusalOf: (call) => this.routing.refusalOf(call),
    speculate: ({ items, now, lacksSpace }, limitMs) =>
      new Speculation(this.node, this.rollout, {
        now,
        migrates: items.some((item) => item.kind === "maintenance" && isMigration(item)),
        lacksSpace,
        idempotencyTtlMs: () => this.#maintenance.answerExpiry.ttlMs,
        pageLimits: () => this.background.pageLimits(limitMs),
        refusalInDeploy: (error) => this.routing.refusalOfField(error),
      }),
  };

  constructor(private readonly node: MachineNode) {
    const scheduler = this.scheduler = node.createPiece(Scheduler, node);
    const timeLimit = this.timeLimit = new TimeLimit(node);
    const rollout = this.rollout = node.createPiece(Rollout, node);
    this.#runner = node.createPiece(CommandRunner, node, timeLimit, scheduler);
    this.queries = new Queries(node, scheduler, timeLimit);
    this.#maintenance = new Maintenance(node);
    this.#indexer = new Indexer(node, scheduler, timeLimit, this.queries.live);
    this.timerAudit = new TimerAudit(node);
    this.background = new BackgroundWork(node, node.replication.time, timeLimit, this.#maintenance, scheduler, rollout);
    this.routing = new CallRouting(node, rollout, this.background);
    this.queries.screen = (call) => this.routing.screenQuery(call);
    this.#trialLog = new TrialLog(node, rollout.trial);
    this.reports = new MachineReports(node, this);
  }

  /** Returns the result of an applied command as its client gets it. */
  resultForClient(call: CommandCall, result: string): string {
    return rowNamedBy(callOf(call))?.forClient?.(this.node.state.store.rows, result) || result;
  }

  /** Whether this node refuses all commands for now, and not only those that need an index or another build. */
  get stopsAllCommands(): boolean {
    return this.rollout.blocker !== null;
  }

  /** Whether timers or maintenance are due, so that there must be an entry. `complete` adds them. */
  get hasDueCalls(): boolean {
    return this.background.isDue;
  }

  /** Runs the selected calls and those that are due, and returns this node's own entry with its operations. */
  complete(entry: Entry, selection: Selection): Entry {
    if (this.rollout.work === "switch" && this.rollout.trial.hasBacklog) this.#indexer.run();
    return this.#runner.complete(entry, selection, this.#source);
  }

  /** Call this after each entry, before the next instance begins. */
  applied(entry: Entry, results: readonly OperationResult[]): void {
    const commits = results.filter((result): result is CommitResult => result.operation.kind === "commit");
    this.scheduler.decided();
    this.scheduler.counts.applied(commits);
    this.#runner.applied(entry, results);
    this.#indexer.applied(commits);
    this.rollout.applied(commits);
    this.#maintenance.applied(commits);
    this.background.applied(entry, commits);
  }

  /** Call this after a snapshot was installed. */
  skipped(): void {
    this.#runner.reservation.expire();
    this.scheduler.decided();
  }

  /** Call this once the instance after an entry has begun. */
  advanced(): void {
    if (!this.rollout.isSettled || !this.background.isIdle) return this.review();
    this.node.replication.time.review();
    this.#indexer.schedule();
  }

  /** Call this at the start, and after a snapshot was installed. */
  review(): void {
    this.node.replication.time.review();
    if (!this.rollout.isSettled) this.#reviewBuild();
    this.#indexer.schedule();
    this.background.review();
  }

  /** Finds out what this node's build can do with the data, and how that compares with the peers' builds. */
  #reviewBuild(): void {
    this.#indexer.review();
    // No write would run a live query again that was refused, or that another build has to answer from now on.
    if (this.rollout.review()) this.queries.live.invalidateAll();
    this.routing.review();
  }

  timerFired(name: MachineTimer | "sync"): void {
    const { reservation } = this.#runner;
    if (name === "sync") {
      this.node.replication.time.checkLead();
      // The first count reads every action, so it should follow a start or a transfer, and not wait for a request.
      RetryingActions.of(this.node.state.store.contents);
      this.timerAudit.advance(this.routing.isMixed);
      this.rollout.correctRecord();
      this.routing.askSilentPeers();
      this.#trialLog.review();
    }
    if (name === "reservation") reservation.expire();
    if (name === "reservation check") reservation.check();
    if (name === "next slice") this.scheduler.nextSlice();
    if (name === "live queries") this.queries.live.runDue();
    if (name === "index slice") this.#indexer.run();
    if ((name === "index slice" || name === "sync") && this.rollout.isSettled) this.#reviewBuild();
    if (name === "machine timer" || name === "reservation" || name === "index slice" || name === "sync") this.review();
  }

  /** Returns the runtime's fields of a heartbeat to a peer. `known` is the last heartbeat from that peer. */
  heartbeatFields(known: Hello | null): Partial<Hello> {
    const { name, idempotencyTtlMs } = this.node.state.program;
    return {
      machine: name,
      idempotencyTtlMs,
      ...this.#maintenance.heartbeatFields(),
      ...this.rollout.heartbeatFields(),
      ...this.routing.heartbeatFields(known),
    };
  }

  /** Call this after each heartbeat of a peer. */
  heartbeatReceived(peer: string): void {
    this.routing.heartbeatReceived(peer);
    if (this.rollout.heartbeatReceived()) this.node.out.setTimer("machine timer", 0);
    this.#indexer.schedule();
  }

  /** Handles a peer's report of a slow call. */
  receive(report: { readonly run: CommandRun } | { readonly overlong: Overlong }): void {
    if (!("run" in report)) return this.timeLimit.remember(report.overlong);
    this.#runner.receive(report.run);
    this.background.leaveToPeer();
    this.background.review();
  }

  /**
   * Prepares for a shutdown. Returns whether the peers would be left waiting for its reservation if this node stopped
   * now.
   */
  leave(): boolean {
    return this.#runner.reservation.leave();
  }
}

/** Returns `null` for a node without a machine. */
export function createRuntime(node: RuntimeNode): MachineRuntime | null {
  return node.state.hasMachine ? new MachineRuntime(node as MachineNode) : null;
}
