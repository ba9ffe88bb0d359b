import { BackgroundWork } from "./background_work.ts";
import { BaseRuntime, type CallParts } from "../calls/base_runtime.ts";
import { CallRouting } from "../deploys/call_routing.ts";
import type { ClusterTime } from "../../replica/cluster_time.ts";
import type { CommandSource } from "../calls/command_source.ts";
import { type Context, PARTS } from "../../replica/context.ts";
import type { Entry, Update } from "../../state/entry.ts";
import type { Hello } from "../../protocol/heartbeat.ts";
import type { KeyedNode } from "../runtime_node.ts";
import { KeyedSpeculation } from "./speculation.ts";
import type { Rejection, Reports, Runtime, SlowCall } from "../runtime.ts";
import type { Rollout } from "../deploys/rollout.ts";
import type { UpdateResult } from "../../state/session_records.ts";
import { Maintenance } from "./maintenance.ts";
import { builtInOf, rowNamedBy } from "../replicated/built_ins.ts";
import { callOf, isCommand, isQuery } from "../../state/calls.ts";
import { keyedReports } from "./keyed_reports.ts";
import { rulesOf } from "../../state/rules.ts";
import { Indexer } from "../indexes/indexer.ts";
import type { TimerName } from "../../replica/outbox.ts";
import { TimerAudit } from "../timers/timer_audit.ts";
import { handOverUpdate } from "../deploys/builds.ts";
import { TrialLog } from "../deploys/trial_report.ts";
import { mayCut } from "../calls/long_arguments.ts";

const NO_IDEMPOTENCY = "idempotency keys need protocol version 6: start or upgrade all nodes, and see paxos status";
const NO_BUILT_INS = "built-in commands need protocol version 6: upgrade all nodes, and see paxos status";

/**
 * Runs a machine with collections. It adds timers, maintenance and deploys to what all machines have.
 *
 * @internal
 */
export class KeyedRuntime extends BaseRuntime<KeyedNode> implements Runtime {
  readonly isKeyed = true;
  readonly isCommand = isCommand;
  protected readonly isQuery = isQuery;
  readonly background: BackgroundWork;
  readonly routing: CallRouting;
  readonly reports: Reports;
  readonly #maintenance = new Maintenance(this.node);
  readonly #indexer = new Indexer(this.node, this.calls);
  readonly #timerAudit = new TimerAudit(this.node);
  readonly #trialLog: TrialLog;
  readonly #source: CommandSource = {
    due: (now, maxBytes, others) => this.background.due(now, maxBytes, others),
    dueAfter: (update, output) => this.background.dueAfter(update, output),
    refusalOf: (update) => this.routing.refusalOf(update),
    speculate: (entry, limitMs) => {
      const page = this.background.pageLimits(limitMs);
      const { state, options: { showsErrors } } = this.node;
      return new KeyedSpeculation(state, this.rollout, entry, page, this.#maintenance.idempotencyTtlMs, showsErrors);
    },
  };

  constructor(node: KeyedNode, calls: CallParts, time: ClusterTime, readonly rollout: Rollout) {
    super(node, calls);
    this.background = new BackgroundWork(node, time, calls.timeLimit, this.#maintenance, calls.scheduler, rollout);
    this.routing = new CallRouting(node, rollout, this.background);
    calls.queryRunner.screen = (call) => this.routing.screenQuery(call);
    this.#trialLog = new TrialLog(node, rollout.trial);
    this.reports = keyedReports(node, calls, rollout, this.routing, this.background, this.#timerAudit);
  }

  cuts(update: Update): boolean {
    return mayCut(this.node, update);
  }

  resultForClient(update: Update, result: string): string {
    const { store } = this.node.state;
    return (store && isCommand(update) && rowNamedBy(callOf(update))?.forClient?.(store.rows, result)) || result;
  }

  rejectionOf(update: Update): Rejection | null {
    const { rules, store } = this.node.state;
    if (rules.hasBuiltIns) return null;
    if (update.idempotencyKey === undefined) {
      return builtInOf(callOf(update)) ? { cause: "unsupported", text: NO_BUILT_INS, needsState: true } : null;
    }
    // A node without a store is new, or its cluster is, and is about to get protocol version 6. The code `unavailable`
    // makes clients retry until then.
    if (store === null) return { cause: "busy", text: NO_IDEMPOTENCY, code: "unavailable" };
    return { cause: "unsupported", text: NO_IDEMPOTENCY };
  }

  addTo(entry: Entry | null): Entry | null {
    return this.background.addTo(entry);
  }

  complete(entry: Entry, maxBytes: number): Entry {
    const { store, version } = this.node.state;
    if (store === null || !rulesOf(entry.version ?? version).carriesOutputs) return entry;
    return this.calls.execution.complete(entry, maxBytes, this.#source);
  }

  override applied(entry: Entry, results: readonly UpdateResult[]): void {
    super.applied(entry, results);
    this.#indexer.applied(results);
    this.rollout.failures.applied(results);
    this.#maintenance.applied(results);
    this.background.applied(entry, results);
  }

  review(): void {
    this.node.time.review?.();
    this.#indexer.review();
    this.rollout.storedIndexes.sample(this.calls.timeLimit);
    // A live query that was refused has read nothing, so no write would run it again.
    if (this.rollout.announce()) this.calls.live.invalidateAll();
    this.background.review();
  }

  override timerFired(name: TimerName): void {
    if (name === "sync") {
      this.#timerAudit.advance(this.routing.isMixed);
      this.rollout.trial.announce();
      this.#trialLog.review();
    }
    if (name !== "index slice") return super.timerFired(name);
    this.#indexer.run();
    this.review();
  }

  override tell(known: Hello | null): Partial<Hello> {
    return {
      ...this.#maintenance.tell(),
      ...super.tell(known),
      ...this.rollout.tell(known),
      ...this.routing.tell(known),
    };
  }

  hear(peer: string): void {
    this.routing.heard(peer);
    // Each step of a deploy checked here depends on the members' heartbeats, and this heartbeat may be the last one
    // that it was waiting for.
    const { work, storedIndexes, trial } = this.rollout;
    if (work === "switch" || storedIndexes.isDue || trial.isPending || handOverUpdate(this.node) !== null) {
      this.node.out.setTimer("machine timer", 0);
    }
  }

  override receive(report: SlowCall): void {
    super.receive(report);
    if (!("run" in report)) return;
    this.background.leaveToPeer();
    this.background.review();
  }
}

/** For hosts and the simulator, which follow migrations and timers. */
export function keyedRuntimeOf(node: Context | null): KeyedRuntime | null {
  const runtime = node?.[PARTS].runtime;
  return runtime instanceof KeyedRuntime ? runtime : null;
}
