import type { ProposeOutcome } from "../client.ts";
import { type Claim, type ClaimRead, fingerprintOf, foreignContent } from "../leases/claim.ts";
import { type Contender, ELECT_EXIT, type Step, withinWait } from "./contender.ts";
import {
  DISPLACED,
  Election,
  keyLeaseNotice,
  type Lease,
  RELEASE_MS,
  renewalMs,
  TOO_SLOW,
} from "../leases/election.ts";
import {
  belongsToOtherJob,
  isSameRun,
  type JobOptions,
  type LastRead,
  recordOf,
  RunClassifier,
} from "./run_classifier.ts";
import {
  clearingNotice,
  futureRunNotice,
  lostRunNotice,
  otherJobNotice,
  silenceNotice,
  wrongKeyNotice,
} from "./notices.ts";
import { ResultWriter } from "./result_writer.ts";
import { formatRecord, formatTime, type JobRecord } from "./record.ts";

const SIGTERM = 15;

/** Election logic for a cron job that is started on every host and that the holder of the lease runs. */
export class Job implements Contender {
  readonly #election: Election;
  readonly #classifier: RunClassifier;
  #isRunning = false;
  /** Set once the command has exited. */
  #resultWriter: ResultWriter | null = null;
  #exitCode: number | null = null;
  #lastRead: LastRead | null = null;
  /** Due time of the run that this host claimed. */
  #claimedDueMs = 0;
  /** Whether the latest failed read was refused, which shows that the configuration leads to a node. */
  #wasReadRefused = false;
  /** The previous run, if its host is presumed dead. */
  #lostRun: JobRecord | null = null;
  /** The instance of this host's last confirmed write. */
  #instance: number | null = null;
  /** Whether a read is needed to learn the outcome of the last write. */
  #needsRead = false;
  /** A probe write checks that the holder's missed renewals are not caused by a cluster outage. */
  #probe: "needed" | "sent" | "passed" = "needed";
  #startDeadlineMs: number;
  /** Set if the command may no longer start, and this host stays only to free the key of a dead holder. */
  #isFreeingKey = false;
  #reason = "";
  #wasRefused = false;

  constructor(readonly options: JobOptions) {
    this.#election = new Election(options.ttlMs, renewalMs(options.ttlMs));
    this.#classifier = new RunClassifier(options);
    this.#startDeadlineMs = options.waitMs;
  }

  get lease(): Lease | null {
    return this.#election.lease;
  }

  next(nowMs: number): Step {
    if (this.#resultWriter !== null) {
      return this.#resultWriter.next(nowMs) ?? { kind: "exit", code: this.#exitCode ?? 0 };
    }
    if (this.#exitCode !== null) return { kind: "exit", code: this.#exitCode };
    const step = this.#election.next(nowMs);
    const { lease } = this.#election;
    if (this.#isRunning) {
      if (lease === null) return { kind: "stop" };
    } else if (lease !== null && this.#election.isFresh(nowMs)) {
      this.#isRunning = true;
      this.#logStart(lease);
      return { kind: "start", lease, run: formatTime(this.#claimedDueMs) };
    } else if (nowMs >= this.#startDeadlineMs && this.#election.isTooSlow && this.#instance !== null) {
      this.options.log(TOO_SLOW, true);
      this.#exitCode = ELECT_EXIT.notStarted;
      this.#recordResult(true, nowMs, RELEASE_MS);
      return this.next(nowMs);
    } else if (lease === null && nowMs >= this.#startDeadlineMs && this.#reason !== "" && !this.#mayClaim(step.kind)) {
      if (!this.#election.mustOutstay(this.#startDeadlineMs, nowMs)) return { kind: "exit", code: this.#giveUp(nowMs) };
      this.#isFreeingKey = !this.options.stretchesWait;
    }
    const leftMs = this.#startDeadlineMs - nowMs;
    if (this.#needsProbe(nowMs)) {
      this.#probe = "sent";
      // The value never equals the bare token, so this write goes through consensus but changes nothing.
      const { token, ttlMs } = this.options;
      return { kind: "write", value: token, condition: { expect: token }, timeoutMs: withinWait(ttlMs, leftMs) };
    }
    if (step.kind === "wait") return step;
    if (step.kind === "look" || this.#needsRead) {
      const timeoutMs = this.#isRunning ? lease!.stopAtMs - nowMs : withinWait(this.options.ttlMs, leftMs);
      return { kind: "read", timeoutMs };
    }
    if (this.#isFreeingKey) {
      const { record, claim } = this.#lastRead!;
      const value = record && formatRecord({ ...record, state: "failed" });
      // The record keeps its fingerprint, so that no other job takes it for its own.
      return {
        ...step,
        kind: "write",
        value,
        ...(claim?.fingerprint !== undefined && { claim: { ...claim, ttlMs: 0 } }),
      };
    }
    if (this.#instance === null) this.#chooseRunToClaim(nowMs);
    const { name, token, ttlMs, identity } = this.options;
    const value = formatRecord({ state: "running", ageMs: nowMs, name, run: { dueMs: this.#claimedDueMs, token } });
    const claim: Claim = { ttlMs, fingerprint: fingerprintOf(identity, token) };
    const timeoutMs = lease === null ? withinWait(step.timeoutMs, leftMs) : step.timeoutMs;
    return { kind: "write", value, condition: step.condition, timeoutMs, claim };
  }

  onRead(found: ClaimRead, nowMs: number): void {
    if (this.#resultWriter !== null) return void this.#resultWriter.onRead(found, nowMs);
    const foreign = this.#isRunning ? null : foreignContent(found, "job");
    if (foreign !== null) return this.#refuse(wrongKeyNotice(foreign, found, this.options));
    if (found.outcome !== "value") {
      this.#noteFailure(`cannot read the value: ${found.reason}`);
      this.#lastRead = null;
      this.#wasReadRefused = found.outcome === "refused";
      // The holder could not renew during the outage either, so restart its timeout.
      if (this.lease === null) this.#election.resetTakeoverTimer();
      return this.#election.notObserved(nowMs);
    }
    const { instanceNumber } = found;
    const record = recordOf(found);
    this.#needsRead = false;
    if (record?.run.token === this.options.token) {
      this.#instance = instanceNumber;
      if (this.lease !== null) this.#election.follow(instanceNumber!);
      else this.#election.observed(instanceNumber, nowMs, true);
      return;
    }
    this.#instance = null;
    if (!this.#isRunning) return this.#contend(found, record, nowMs);
    this.#reason = `${record?.name ?? "another host"} has taken over`;
    if (nowMs < (this.lease?.stopAtMs ?? 0)) this.#reason += `; ${DISPLACED}`;
    this.#election.lose();
  }

  onWrite(outcome: ProposeOutcome, sentAtMs: number, nowMs: number): void {
    if (this.#resultWriter !== null) return this.#resultWriter.onWrite(outcome, nowMs);
    if (this.#probe === "sent") return this.#onProbeOutcome(outcome, nowMs);
    if (outcome.outcome !== "unknown") this.#wasRefused = false;
    if (outcome.outcome === "chosen" && this.#isFreeingKey) {
      this.#exitCode = ELECT_EXIT.notStarted;
      return this.options.log(clearingNotice(this.#lastRead!.record?.name ?? "the holder"), true);
    }
    if (outcome.outcome === "chosen") {
      this.#instance = outcome.instanceNumber;
      const advice = this.#election.adviceOn(nowMs - sentAtMs);
      if (advice !== null) this.options.log(advice, true);
      return this.#election.tried(outcome, sentAtMs, nowMs);
    }
    this.#noteFailure(`cannot write the value: ${outcome.reason}`);
    this.#wasRefused ||= outcome.outcome === "not_chosen" && outcome.cause === "no_room";
    this.#needsRead = true;
    this.#election.notObserved(outcome.outcome === "unknown" || this.#wasRefused ? nowMs : -Infinity);
  }

  onExit(code: number | null, nowMs: number): void {
    const { retries, waitMs, ttlMs, log } = this.options;
    if (code === null) {
      const next = retries ? ". Another host may run it again" : "";
      log(`the command was stopped, because the lease expired${this.#reason && `: ${this.#reason}`}${next}`, true);
    }
    this.#exitCode = code ?? ELECT_EXIT.signal + SIGTERM;
    this.#recordResult(this.#exitCode !== 0 && retries, nowMs, Math.max(waitMs, ttlMs));
  }

  onSignal(signal: number, nowMs: number): void {
    if (this.#isRunning && this.#resultWriter === null) return;
    if (this.#resultWriter !== null) {
      this.#resultWriter.warnIfUnrecorded();
      this.#resultWriter = null;
      return;
    }
    this.#exitCode = ELECT_EXIT.signal + signal;
    // The command has not started, so another host may take the job immediately.
    if (this.lease !== null) this.#recordResult(true, nowMs, RELEASE_MS);
  }

  /**
   * Whether to send a probe write before a takeover. A cluster may serve reads while all writes are stalled, including
   * the holder's.
   */
  #needsProbe(nowMs: number): boolean {
    const isSuspect = this.#instance === null && this.lease === null && this.#lastRead?.status.kind === "busy" &&
      nowMs >= this.#election.takeAtMs - this.options.ttlMs / 2;
    if (!isSuspect) this.#probe = "needed";
    return isSuspect && this.#probe === "needed";
  }

  #onProbeOutcome({ outcome }: ProposeOutcome, nowMs: number): void {
    this.#probe = outcome === "unknown" ? "needed" : "passed";
    if (outcome === "unknown") this.#election.resetTakeoverTimer();
    else this.#election.postponeTakeoverUntil(nowMs + this.options.ttlMs / 3);
  }

  /** Whether a last claim is allowed although the start deadline has passed. */
  #mayClaim(step: string): boolean {
    return step === "try" && !this.#needsRead && !this.#isFreeingKey;
  }

  #chooseRunToClaim(nowMs: number): void {
    const { status, record } = this.#lastRead!;
    const isRetry = status.kind === "busy" && status.isOurs;
    const dueMs = status.kind === "free" ? status.dueMs : isRetry ? record?.run.dueMs : null;
    this.#claimedDueMs = dueMs ?? this.#classifier.newRun(nowMs);
    this.#lostRun = status.kind === "busy" ? record : null;
  }

  #contend(found: ClaimRead & { outcome: "value" }, record: JobRecord | null, nowMs: number): void {
    const { value, instanceNumber, claim } = found;
    const { ttlMs, waitMs, log, name } = this.options;
    const isOtherJob = belongsToOtherJob(record, claim, this.options);
    const isLocked = claim?.keyLease !== undefined;
    const status = isLocked ? { kind: "busy", isOurs: false } as const : this.#classifier.classify(value, nowMs);
    const before = this.#lastRead;
    this.#lastRead = { instanceNumber, record, status, isOtherJob, claim, atMs: nowMs };
    // The record of an earlier run is no obstacle, so a job's command may change between two runs.
    if (isOtherJob && isSameRun(status)) return this.#refuse(otherJobNotice(record!, instanceNumber, this.options));
    if (status.kind === "done") {
      log(`${record!.name} has the job`, false);
      // Only the holder's host warns, to avoid duplicate cron mail.
      if (record!.name === name) this.#warnIfSkipped(record!.run.dueMs);
      this.#exitCode = 0;
      return;
    }
    if (status.kind === "ahead") {
      log(futureRunNotice(record!, instanceNumber, nowMs, this.options), true);
      // With --no-retry, exit rather than risk running the job twice.
      if (!this.options.retries) return void (this.#exitCode = ELECT_EXIT.notStarted);
    }
    if (status.kind !== "busy") {
      this.#reason = "no host is running the job";
      log(`candidate: ${this.#reason}`, false);
      return this.#election.observed(instanceNumber, nowMs, true);
    }
    // Stay on standby while the holder keeps renewing, in case it dies.
    if (status.isOurs && before?.instanceNumber !== instanceNumber) this.#startDeadlineMs = nowMs + waitMs;
    this.#isFreeingKey &&= nowMs >= this.#startDeadlineMs;
    // Time in which this host was suspended or could not read does not count against the holder.
    if (before !== null && nowMs - before.atMs > Math.max(ttlMs, claim?.ttlMs ?? 0) / 2) {
      this.#election.resetTakeoverTimer();
    } else if (before !== null) this.#election.excuse(nowMs - before.atMs);
    this.#election.observed(instanceNumber, nowMs, false, claim);
    const holder = record?.name ?? value!;
    const isOverdue = this.#election.isOverdue;
    const what = isOtherJob ? "a different command" : status.isOurs ? "this job" : "the job that was due before";
    this.#reason = isOverdue
      ? silenceNotice(holder, instanceNumber, this.#election, this.options)
      : `${holder} runs ${what}`;
    if (claim?.keyLease !== undefined) this.#reason = keyLeaseNotice(claim.keyLease);
    log(`candidate: ${this.#reason}`, isOverdue);
  }

  #refuse(notice: string): void {
    this.options.log(notice, true);
    this.#exitCode = ELECT_EXIT.wrongKey;
  }

  /** Logs why the command did not start in time, and returns the exit code. */
  #giveUp(nowMs: number): number {
    const { name, configHint, log } = this.options;
    const { record = null, instanceNumber = null, status, isOtherJob } = this.#lastRead ?? {};
    const { isSuspect, isOverdue, holderTtlMs } = this.#election;
    if (status?.kind === "busy" && record !== null) {
      // A short wait may end before the holder has missed a renewal. The age of its record can still show that it has
      // stopped renewing.
      if (!isOverdue && (isSuspect || this.#classifier.isOlderThan(record, holderTtlMs, nowMs))) {
        log(`giving up: ${silenceNotice(record.name, instanceNumber, this.#election, this.options)}`, true);
      }
      if (status.isOurs && !this.#needsRead && !isOverdue) return 0;
    }
    // If the previous run overran, only its host warns, to avoid duplicate cron mail.
    const isElsewhere = !this.#needsRead && record !== null && record.name !== name && !isOtherJob;
    const where = this.#lastRead === null && !this.#wasReadRefused ? `; ${configHint}` : "";
    log(`the command was not started in time: ${this.#reason}${where}`, !isElsewhere);
    return ELECT_EXIT.notStarted;
  }

  #logStart({ fence }: Lease): void {
    const { log } = this.options;
    this.#reason = "";
    log(`elected: running the command, fencing token ${fence}`, false);
    this.#warnIfSkipped(this.#claimedDueMs);
    if (this.#lostRun !== null) log(lostRunNotice(this.#lostRun, this.#claimedDueMs), true);
  }

  /** Warns if this invocation's run was merged into a later one, as happens after an outage. */
  #warnIfSkipped(runMs: number): void {
    const { dueMs } = this.#classifier;
    if (this.#classifier.isOnTime(runMs)) return;
    this.options.log(
      `the run of ${formatTime(dueMs)} could not start in time: the run of ${formatTime(runMs)} takes its place`,
      true,
    );
  }

  #recordResult(isFailed: boolean, nowMs: number, timeoutMs: number): void {
    // Another host has taken over, so there is no result to record.
    if (this.#instance === null) return;
    const { token, identity } = this.options;
    const result = this.#isRunning && { exitCode: this.#exitCode! };
    const claim: Claim = { ttlMs: 0, fingerprint: fingerprintOf(identity, token), ...result };
    const run = { dueMs: this.#claimedDueMs, token };
    const untilMs = nowMs + timeoutMs;
    const instanceNumber = this.#instance;
    this.#resultWriter = new ResultWriter({ ...this.options, run, claim, isFailed, instanceNumber, untilMs });
  }

  #noteFailure(reason: string): void {
    // The last request before the lease expires has no time left and times out. That must not replace an earlier
    // refusal as the reason.
    if (!this.#wasRefused || !this.#isRunning) this.#reason = reason;
    this.options.log(reason, false);
  }
}
