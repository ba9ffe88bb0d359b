import type { GetOutcome, ProposeOutcome } from "../../client/client.ts";
import { type Contender, ELECT_EXIT, MIN_LOOK_MS, type Say, type Step } from "./contender.ts";
import { Election, type Lease } from "../../client/leases/election.ts";
import { Ending } from "./ending.ts";
import { formatRecord, formatTime, type JobRecord, parseRecord } from "./record.ts";
import { Judge, type JudgeOptions, type Verdict } from "./verdict.ts";

/** The signal that ends a command whose lease is over. */
const SIGTERM = 15;
/** How long a machine that was told to end tries to hand the job on, in milliseconds. */
const RELEASE_MS = 5000;

export interface JobOptions extends JudgeOptions {
  readonly ttlMs: number;
  /** How often the holder writes. */
  readonly renewMs: number;
  /** The command must start within this time. Its end must become known within the same time. */
  readonly waitMs: number;
  readonly name: string;
  /** A random text, by which this process recognizes what it has written. */
  readonly token: string;
  /** The command that deletes the value. */
  readonly deletion: string;
  /** Says which nodes were asked. */
  readonly asked: string;
  readonly say: Say;
}

/** The last value that was read. */
interface Seen {
  readonly instanceNumber: number | null;
  readonly record: JobRecord | null;
  readonly verdict: Verdict;
  readonly atMs: number;
}

/** A command that cron starts on every machine, and that one of them runs. */
export class Job implements Contender {
  readonly #election: Election;
  readonly #judge: Judge;
  #isRunning = false;
  /** Set when the command has ended. */
  #ending: Ending | null = null;
  #code: number | null = null;
  #seen: Seen | null = null;
  /** When the run was due that this machine has claimed. */
  #claimedMs = 0;
  /** The run before, if its machine has died. */
  #lost: JobRecord | null = null;
  /** The last write of this machine that is known to be chosen. */
  #instance: number | null = null;
  /** Whether the outcome of the last write must be found out by reading. */
  #isUnsure = false;
  /** Whether a write has shown that the holder's silence is not the cluster's fault. */
  #probe: "needed" | "sent" | "passed" = "needed";
  /** When to give up. */
  #untilMs: number;
  #reason = "";

  constructor(readonly options: JobOptions) {
    this.#election = new Election(options.ttlMs, options.renewMs);
    this.#judge = new Judge(options);
    this.#untilMs = options.waitMs;
  }

  get lease(): Lease | null {
    return this.#election.lease;
  }

  next(nowMs: number): Step {
    if (this.#ending !== null) return this.#ending.next(nowMs) ?? { kind: "leave", code: this.#code ?? 0 };
    if (this.#code !== null) return { kind: "leave", code: this.#code };
    const step = this.#election.next(nowMs);
    const { lease } = this.#election;
    if (this.#isRunning) {
      if (lease === null) return { kind: "stop" };
    } else if (lease !== null && this.#election.isFresh(nowMs)) {
      this.#isRunning = true;
      this.#tellStart(lease);
      return { kind: "start", lease, run: formatTime(this.#claimedMs) };
    } else if (lease === null && nowMs >= this.#untilMs && this.#reason !== "" && !this.#mayClaim(step.kind)) {
      return { kind: "leave", code: this.#giveUp() };
    }
    if (this.#needsProbe(nowMs)) {
      this.#probe = "sent";
      // The value is never the bare token, so this write passes through the chain and changes nothing.
      const { token, ttlMs } = this.options;
      return { kind: "write", value: token, condition: { expect: token }, timeoutMs: ttlMs };
    }
    if (step.kind === "wait") return step;
    if (step.kind === "look" || this.#isUnsure) {
      const leftMs = this.#isRunning ? lease!.stopAtMs - nowMs : Math.max(this.#untilMs - nowMs, MIN_LOOK_MS);
      return { kind: "look", timeoutMs: Math.min(leftMs, this.options.ttlMs) };
    }
    if (this.#instance === null) this.#claim(nowMs);
    const { name, token } = this.options;
    const value = formatRecord({ state: "running", ageMs: nowMs, name, run: { dueMs: this.#claimedMs, token } });
    return { kind: "write", value, condition: step.condition, timeoutMs: step.timeoutMs };
  }

  looked(found: GetOutcome, nowMs: number): void {
    if (this.#ending !== null) return void this.#ending.looked(found, nowMs);
    if (found.outcome !== "value") {
      this.#fail(`cannot read the value: ${found.reason}`);
      this.#seen = null;
      // The holder could not write either. It gets time to do that when the cluster answers again.
      if (this.lease === null) this.#election.forget();
      return this.#election.notObserved(nowMs);
    }
    const { value, instanceNumber } = found;
    const record = value === null ? null : parseRecord(value);
    this.#isUnsure = false;
    if (record?.run?.token === this.options.token) {
      this.#instance = instanceNumber;
      if (this.lease !== null) this.#election.follow(instanceNumber!);
      else this.#election.observed(instanceNumber, nowMs, true);
      return;
    }
    this.#instance = null;
    if (!this.#isRunning) return this.#contend(value, record, instanceNumber, nowMs);
    this.#reason = `${record?.name ?? "somebody"} has taken over`;
    this.#election.lose();
  }

  written(outcome: ProposeOutcome, sentAtMs: number, nowMs: number): void {
    if (this.#ending !== null) return this.#ending.written(outcome, nowMs);
    if (this.#probe === "sent") return this.#probed(outcome, nowMs);
    if (outcome.outcome === "chosen") {
      this.#instance = outcome.instanceNumber;
      const advice = this.#election.adviceOn(nowMs - sentAtMs);
      if (advice !== null) this.options.say(advice, true);
      return this.#election.tried(outcome, sentAtMs, nowMs);
    }
    this.#fail(`cannot write the value: ${outcome.reason}`);
    this.#isUnsure = true;
    this.#election.notObserved(outcome.outcome === "unknown" ? nowMs : -Infinity);
  }

  ended(code: number | null, nowMs: number): void {
    const { retries, waitMs, ttlMs, say } = this.options;
    if (code === null) {
      const next = retries ? ". Another machine may run it again" : "";
      say(`the command was stopped, because the lease is over${this.#reason && `: ${this.#reason}`}${next}`, true);
    }
    this.#code = code ?? ELECT_EXIT.signal + SIGTERM;
    this.#end(this.#code !== 0 && retries, nowMs, Math.max(waitMs, ttlMs));
  }

  interrupted(signal: number, nowMs: number): void {
    if (this.#isRunning && this.#ending === null) return;
    if (this.#ending !== null) {
      this.#ending.leave();
      this.#ending = null;
      return;
    }
    this.#code = ELECT_EXIT.signal + signal;
    // The command has not started, so another machine may have the job at once.
    if (this.lease !== null) this.#end(true, nowMs, RELEASE_MS);
  }

  /** A cluster may answer reads while writes are stuck, among them the holder's report of the end. */
  #needsProbe(nowMs: number): boolean {
    const isSuspect = this.#instance === null && this.lease === null && this.#seen?.verdict.kind === "busy" &&
      nowMs >= this.#election.takeAtMs - this.options.ttlMs / 2;
    if (!isSuspect) this.#probe = "needed";
    return isSuspect && this.#probe === "needed";
  }

  #probed({ outcome }: ProposeOutcome, nowMs: number): void {
    this.#probe = outcome === "unknown" ? "needed" : "passed";
    if (outcome === "unknown") this.#election.forget();
    else this.#election.spare(nowMs + this.options.ttlMs / 3);
  }

  /** Whether this machine may still start the command, although its time is up. */
  #mayClaim(step: string): boolean {
    return step === "try" && !this.#isUnsure;
  }

  #claim(nowMs: number): void {
    const { verdict, record } = this.#seen!;
    const isRetry = verdict.kind === "busy" && verdict.isOurs;
    const dueMs = verdict.kind === "free" ? verdict.dueMs : isRetry ? record?.run?.dueMs : null;
    this.#claimedMs = dueMs ?? this.#judge.newRun(nowMs);
    this.#lost = verdict.kind === "busy" ? record : null;
  }

  #contend(value: string | null, record: JobRecord | null, instanceNumber: number | null, nowMs: number): void {
    const { ttlMs, waitMs, say } = this.options;
    const verdict = this.#judge.judge(value, instanceNumber, nowMs);
    const before = this.#seen;
    this.#seen = { instanceNumber, record, verdict, atMs: nowMs };
    if (verdict.kind === "done") {
      say(`${record!.name} has the job`, false);
      // One machine says so, and not all of them.
      if (record!.run !== null && record!.name === this.options.name) this.#tellIfLeftOut(record!.run.dueMs);
      this.#code = 0;
      return;
    }
    if (verdict.kind === "ahead" && !this.#mayIgnore(verdict.dueMs, record!.name, nowMs)) return;
    if (verdict.kind !== "busy") {
      this.#reason = "nobody runs the job";
      say(`contends: ${this.#reason}`, false);
      return this.#election.observed(instanceNumber, nowMs, true);
    }
    this.#reason = `${record?.name ?? value} runs ${verdict.isOurs ? "this job" : "the job that was due before"}`;
    say(`contends: ${this.#reason}`, false);
    // While the run goes on, this machine stands by, in case that the other one dies.
    if (verdict.isOurs && before?.instanceNumber !== instanceNumber) this.#untilMs = nowMs + waitMs;
    // If this machine was asleep or could not read, silence in between means nothing.
    if (before !== null && nowMs - before.atMs > ttlMs / 2) this.#election.forget();
    else if (before !== null) this.#election.excuse(nowMs - before.atMs);
    this.#election.observed(instanceNumber, nowMs, false);
  }

  /** The last run was in the future, so nobody knows whether this one is due. It may run twice, unless somebody has forbidden that. */
  #mayIgnore(dueMs: number, name: string, nowMs: number): boolean {
    const { wallMs, deletion, retries, say } = this.options;
    const [there, here] = [dueMs, Math.floor(wallMs + nowMs)].map(formatTime);
    say(
      `a clock is wrong: on ${name} it was ${there} when the job ran, and here it is ${here}. Set the clocks. To forget that run: ${deletion}`,
      true,
    );
    if (!retries) this.#code = ELECT_EXIT.notStarted;
    return retries;
  }

  /** Says why the command was not started in time; returns the exit code. */
  #giveUp(): number {
    const { name, asked, say } = this.options;
    const { record = null, verdict } = this.#seen ?? {};
    if (verdict?.kind === "busy" && verdict.isOurs && !this.#isUnsure) return 0;
    // If the run before takes too long, one machine says so, and not all of them.
    const isElsewhere = !this.#isUnsure && record !== null && record.name !== name;
    const where = this.#seen === null ? `; ${asked}` : "";
    say(`the command was not started in time: ${this.#reason}${where}`, !isElsewhere);
    return ELECT_EXIT.notStarted;
  }

  #tellStart({ fence }: Lease): void {
    const { say } = this.options;
    this.#reason = "";
    say(`elected: runs the command, fence ${fence}`, false);
    this.#tellIfLeftOut(this.#claimedMs);
    if (this.#lost === null) return;
    const { name, run } = this.#lost;
    const which = run === null ? "the last run" : `the run of ${formatTime(run.dueMs)}`;
    const next = run?.dueMs === this.#claimedMs ? ". Runs it again" : "";
    say(`${which} never reported its end: ${name} may have died${next}`, true);
  }

  /** After an outage one run serves all starts that have waited. Somebody may count on each of them. */
  #tellIfLeftOut(runMs: number): void {
    const { dueMs } = this.#judge;
    if (runMs < dueMs + this.options.onceMs) return;
    this.options.say(
      `the run of ${formatTime(dueMs)} could not start in time: the run of ${formatTime(runMs)} takes its place`,
      true,
    );
  }

  #end(isFailed: boolean, nowMs: number, timeoutMs: number): void {
    // Without a write of its own, another machine has taken over.
    if (this.#instance === null) return;
    const { token } = this.options;
    const run = { dueMs: this.#claimedMs, token };
    const untilMs = nowMs + timeoutMs;
    this.#ending = new Ending({ ...this.options, run, isFailed, instanceNumber: this.#instance, untilMs }, nowMs);
  }

  #fail(reason: string): void {
    this.#reason = reason;
    this.options.say(reason, false);
  }
}
