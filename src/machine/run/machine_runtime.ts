import { BackgroundWork } from "./background_work.ts";
import type { CallParts } from "./call_parts.ts";
import type { Queries } from "./queries/queries.ts";
import { CallRouting } from "../deploys/call_routing.ts";
import type { CommandSource } from "./commands/entry_run.ts";
import type { Entry } from "../../store/entry.ts";
import type { CommandCall, CommitResult, OperationResult, Update } from "../../store/operations.ts";
import { DENO, type Hello } from "../../protocol/heartbeat.ts";
import type { MachineNode, MachineTimer } from "./runtime_node.ts";
import { Speculation } from "./commands/speculation.ts";
import type { Pacing, Reports, Runtime, SlowCall } from "./runtime.ts";
import type { Rollout } from "../deploys/rollout.ts";
import { Maintenance } from "./maintenance.ts";
import { rowNamedBy } from "./built_ins.ts";
import { callOf } from "./call.ts";
import { machineReports } from "./reports.ts";
import { Indexer } from "../indexes/indexer.ts";
import { TimerAudit } from "../timers/timer_audit.ts";
import { TrialLog } from "../deploys/build_trial.ts";
import type { Selection } from "./commands/execution.ts";
import { isMigration } from "./maintenance_updates.ts";

/**
 * Runs a machine: its calls, timers, maintenance and deploys.
 *
 * @internal
 */
export class MachineRuntime implements Runtime {
  readonly pacing: Pacing;
  readonly queries: Queries;
  readonly background: BackgroundWork;
  readonly routing: CallRouting;
  readonly reports: Reports;
  readonly #maintenance: Maintenance;
  readonly #indexer: Indexer;
  readonly #timerAudit: TimerAudit;
  readonly #trialLog: TrialLog;
  readonly #source: CommandSource = {
    due: (now, maxBytes, others) => this.background.due(now, maxBytes, others),
    dueAfter: (call, output) => this.background.dueAfter(call, output),
    refusalOf: (call) => this.routing.refusalOf(call),
    speculate: (items, lacksSpace, limitMs) =>
      new Speculation(this.node, this.rollout, {
        migrates: items.some((item) => item.kind === "maintenance" && isMigration(item)),
        lacksSpace,
        idempotencyTtlMs: () => this.#maintenance.idempotencyTtlMs,
        pageLimits: () => this.background.pageLimits(limitMs),
      }),
  };

  constructor(private readonly node: MachineNode, readonly calls: CallParts, readonly rollout: Rollout) {
    this.pacing = calls.scheduler;
    this.queries = calls.queries;
    this.#maintenance = new Maintenance(node);
    this.#indexer = new Indexer(node, calls);
    this.#timerAudit = new TimerAudit(node);
    this.background = new BackgroundWork(
      node,
      node.replication.time,
      calls.timeLimit,
      this.#maintenance,
      calls.scheduler,
      rollout,
    );
    this.routing = new CallRouting(node, rollout, this.background);
    calls.queries.screen = (call) => this.routing.screenQuery(call);
    this.#trialLog = new TrialLog(node, rollout.trial);
    this.reports = machineReports(node, calls, rollout, this.routing, this.background, this.#timerAudit);
  }

  cuts(update: Update): boolean {
    return this.calls.execution.mayCut(update);
  }

  resultForClient(call: CommandCall, result: string): string {
    return rowNamedBy(callOf(call))?.forClient?.(this.node.state.store.rows, result) || result;
  }

  get hasDueCalls(): boolean {
    return this.background.isDue;
  }

  complete(entry: Entry, selection: Selection): Entry {
    return this.calls.execution.complete(entry, selection, this.#source);
  }

  applied(entry: Entry, results: readonly OperationResult[]): void {
    const commits = results.filter((result): result is CommitResult => result.operation.kind === "commit");
    this.calls.scheduler.decided();
    this.calls.scheduler.counts.applied(commits);
    this.calls.execution.applied(entry, results);
    this.#indexer.applied(commits);
    if (!this.rollout.isSettled) this.rollout.failures.applied(commits);
    this.#maintenance.applied(commits);
    this.background.applied(entry, commits);
  }

  skipped(): void {
    this.calls.execution.reservation.expire();
    this.calls.scheduler.decided();
  }

  review(): void {
    this.node.replication.time.review();
    if (!this.rollout.isSettled) this.#reviewBuild();
    this.#indexer.schedule();
    this.background.review();
  }

  /** Finds out what this node's build can do with the data, and how that compares with the peers' builds. */
  #reviewBuild(): void {
    this.#indexer.review();
    // A live query that was refused has read nothing, so no write would run it again.
    if (this.rollout.review()) this.calls.live.invalidateAll();
    this.routing.review();
  }

  timerFired(name: MachineTimer | "sync"): void {
    const { execution: { reservation }, live, scheduler } = this.calls;
    if (name === "sync") {
      this.node.replication.time.checkLead();
      this.#timerAudit.advance(this.routing.isMixed);
      this.rollout.trial.announce();
      this.#trialLog.review();
    }
    if (name === "reservation") reservation.expire();
    if (name === "reservation check") reservation.check();
    if (name === "next slice") scheduler.nextSlice();
    if (name === "live queries") live.runDue();
    if (name === "index slice") this.#indexer.run();
    if ((name === "index slice" || name === "sync") && this.rollout.isSettled) this.#reviewBuild();
    if (name === "machine timer" || name === "reservation" || name === "index slice" || name === "sync") this.review();
  }

  tell(known: Hello | null): Partial<Hello> {
    const { options: { runtime = DENO }, state: { program: { name, idempotencyTtlMs } } } = this.node;
    return {
      machine: name,
      idempotencyTtlMs,
      ...(runtime !== DENO && { runtime }),
      ...this.#maintenance.tell(),
      ...this.rollout.tell(known),
      ...this.routing.tell(known),
    };
  }

  hear(peer: string): void {
    this.routing.heard(peer);
    if (this.rollout.heard()) this.node.out.setTimer("machine timer", 0);
    this.#indexer.schedule();
  }

  receive(report: SlowCall): void {
    if (!("run" in report)) return this.calls.timeLimit.remember(report.overlong);
    this.calls.execution.receive(report.run);
    this.background.leaveToPeer();
    this.background.review();
  }

  leave(): boolean {
    return this.calls.execution.reservation.leave();
  }
}

/** For hosts and the simulator, which follow migrations and timers. */
export function machineRuntimeOf(
  node: { readonly execution: { readonly runtime: Runtime } } | null,
): MachineRuntime | null {
  const runtime = node?.execution.runtime;
  return runtime instanceof MachineRuntime ? runtime : null;
}
