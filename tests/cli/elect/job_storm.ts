// Simulates a cron job on several hosts in virtual time, with crashes, pauses, clock skew and cluster outages.
import type { ProposeOutcome } from "../../../src/client/client.ts";
import type { Claim } from "../../../src/client/leases/claim.ts";
import { type Lease, leaseMs } from "../../../src/client/leases/election.ts";
import { Job } from "../../../src/client/jobs/job.ts";
import type { JobOptions } from "../../../src/client/jobs/run_classifier.ts";
import { EventQueue } from "../../../src/sim/world/event_queue.ts";
import { Random } from "../../../src/machine/define/random.ts";

export interface JobStormOptions {
  readonly seed: number;
  readonly slots: number;
  readonly everyMs: number;
  /** How far each host's clock is behind. */
  readonly lateMs: readonly number[];
  readonly job?: Partial<JobOptions>;
  /** A different TTL for each host. */
  readonly ttlsMs?: readonly number[];
  /** Planted bug: contenders do not see the holder's TTL. */
  readonly ignoresTtl?: boolean;
  /** Minimum and maximum duration of the command. */
  readonly commandMs: readonly [number, number];
  /** Probabilities per run that the command fails, and that its host crashes. */
  readonly failures?: number;
  readonly crashes?: number;
  /** Probability per run that `paxos elect` is paused for up to two TTLs. */
  readonly pauses?: number;
  /** Intervals in which the cluster is unavailable. */
  readonly outages?: readonly (readonly [fromMs: number, toMs: number])[];
  /** Whether reads still succeed during an outage. */
  readonly answersReads?: boolean;
  /** Maximum message delay. */
  readonly delayMs?: number;
  /** Replaces the job implementation, to plant a bug. */
  readonly create?: (options: JobOptions) => Job;
}

/** One execution of the command. */
export interface Started {
  readonly host: number;
  /** The due time, as in PAXOS_RUN. */
  readonly run: string;
  readonly startMs: number;
  endMs: number;
  /** `null` if the lease expired or the host died. */
  code: number | null;
}

/** The result of one `paxos elect` invocation. */
export interface Exited {
  readonly host: number;
  readonly slot: number;
  readonly code: number;
  readonly atMs: number;
  /** The output that cron would mail. */
  readonly warnings: readonly string[];
}

export interface JobStormReport {
  readonly started: readonly Started[];
  readonly left: readonly Exited[];
  /** Peak number of concurrent `paxos elect` processes on one host. */
  readonly peakConcurrency: number;
}

/** An arbitrary midnight. */
export const BEGIN_MS: number = Date.UTC(2026, 0, 31);

export const JOB: Omit<JobOptions, "name" | "token" | "wallMs" | "log"> = {
  ttlMs: 60_000,
  onceMs: 60_000,
  waitMs: 600_000,
  retries: true,
  identity: "backup",
  deleteCommand: "paxos propose A --delete --key backup",
  configHint: "asked the nodes of paxos.json",
};

export function jobStorm(options: JobStormOptions): JobStormReport {
  const { seed, slots, everyMs, lateMs, commandMs, failures = 0, crashes = 0, pauses = 0, outages = [] } = options;
  const { delayMs = 50, create = (job) => new Job(job) } = options;
  const random = new Random(seed);
  const events = new EventQueue<() => void>();
  const started: Started[] = [];
  const left: Exited[] = [];
  const running = lateMs.map(() => 0);
  let peakConcurrency = 0;
  let nowMs = 0;
  let stored: { readonly instanceNumber: number; readonly value: string; readonly claim: Claim | undefined } | null =
    null;
  let lastInstance = 0;

  const at = (atMs: number, run: () => void) =>
    events.add(Math.max(atMs, nowMs), () => {
      nowMs = Math.max(atMs, nowMs);
      run();
    });
  const delay = () => random.between(1, delayMs);
  /** Arrival time of a message that is sent now and retransmitted through any outage. */
  const arrival = (): number => {
    const arrivesMs = nowMs + delay();
    const outage = outages.find(([fromMs, toMs]) => arrivesMs >= fromMs && arrivesMs < toMs);
    return outage === undefined ? arrivesMs : outage[1] + delay();
  };

  const elect = (host: number, slot: number) => {
    const beginMs = nowMs;
    const local = () => nowMs - beginMs;
    const warnings: string[] = [];
    const ttlMs = options.ttlsMs?.[host] ?? options.job?.ttlMs ?? JOB.ttlMs;
    const job = create({
      ...JOB,
      ...options.job,
      ttlMs,
      name: `web-${host}`,
      token: String(10_000_000 + host * 1000 + slot),
      wallMs: BEGIN_MS + nowMs - lateMs[host]!,
      log: (text, isWarning) => void (isWarning && warnings.push(text)),
    });
    const graceMs = leaseMs(ttlMs).killMs - leaseMs(ttlMs).stopMs;
    let pausedUntilMs = 0;
    let isDead = false;
    let ended: { readonly code: number | null } | null = null;
    let command: { readonly started: Started; stopAtMs: number; isStopping: boolean } | null = null;
    let known: Lease | null = null;
    let wake = () => {};
    peakConcurrency = Math.max(peakConcurrency, ++running[host]!);

    /** Schedules a callback in `paxos elect`, deferred while that process is paused. */
    const here = (atMs: number, run: () => void): void =>
      at(atMs, () => {
        if (isDead) return;
        if (nowMs < pausedUntilMs) here(pausedUntilMs, run);
        else run();
      });
    const end = (code: number | null) => {
      if (command === null) return;
      [command.started.endMs, command.started.code] = [nowMs, code];
      command = null;
      ended = { code };
      wake();
    };
    /** Models the guard process, with a command that ignores SIGTERM. */
    const guard = (own: typeof command) => {
      if (own === null || command !== own) return;
      if (!own.isStopping && nowMs < own.stopAtMs) return at(own.stopAtMs, () => guard(own));
      own.isStopping = true;
      at(nowMs + graceMs, () => command === own && end(null));
    };
    const start = (lease: Lease, run: string) => {
      const own = {
        started: { host, run, startMs: nowMs, endMs: Infinity, code: null },
        stopAtMs: beginMs + lease.stopAtMs,
        isStopping: false,
      };
      command = own;
      started.push(own.started);
      const tookMs = random.between(...commandMs);
      const code = random.chance(failures) ? 1 : 0;
      at(nowMs + tookMs, () => command === own && end(own.isStopping ? null : code));
      guard(own);
      if (random.chance(crashes)) {
        at(nowMs + random.between(0, tookMs), () => {
          if (command !== own) return;
          isDead = true;
          running[host]!--;
          end(null);
        });
      }
      if (random.chance(pauses)) {
        at(nowMs + random.between(0, tookMs), () => void (pausedUntilMs = nowMs + random.between(0, 2 * ttlMs)));
      }
    };

    const step = (): void => {
      let isOpen = true;
      /** Advances only once, even if several events complete this step. */
      const go = () => {
        if (!isOpen) return;
        isOpen = false;
        wake = () => {};
        step();
      };
      const wakeNow = () => here(nowMs, go);
      if (ended !== null) {
        job.onExit(ended.code, local());
        ended = null;
      }
      const { lease } = job;
      if (command !== null && lease !== null && lease !== known && !command.isStopping) {
        command.stopAtMs = beginMs + lease.stopAtMs;
      }
      known = lease;
      const next = job.next(local());
      switch (next.kind) {
        case "exit":
          running[host]!--;
          return void left.push({ host, slot, code: next.code, atMs: nowMs, warnings });
        case "start":
          start(next.lease, next.run!);
          return here(nowMs, go);
        case "stop":
          wake = wakeNow;
          if (command !== null) {
            command.stopAtMs = nowMs;
            return guard(command);
          }
          return wakeNow();
        case "wait":
          wake = wakeNow;
          return here(beginMs + next.untilMs + 0.001, go);
        case "read": {
          wake = wakeNow;
          const timeoutMs = nowMs + next.timeoutMs;
          const arrivesMs = options.answersReads ? nowMs + delay() : arrival();
          if (arrivesMs > timeoutMs) {
            return here(timeoutMs, () => {
              if (isOpen) job.onRead({ outcome: "unknown", reason: "no node answers" }, local());
              go();
            });
          }
          return at(arrivesMs, () => {
            const seen = stored;
            const found = {
              outcome: "value",
              nodeInstanceNumber: lastInstance,
              node: "A",
              claim: options.ignoresTtl ? undefined : seen?.claim,
              read: "linearizable",
            } as const;
            here(nowMs + delay(), () => {
              if (isOpen) {
                job.onRead(
                  { ...found, value: seen?.value ?? null, instanceNumber: seen?.instanceNumber ?? null },
                  local(),
                );
              }
              go();
            });
          });
        }
        case "write": {
          const sentAtMs = local();
          const finish = (outcome: ProposeOutcome) => {
            if (!isOpen) return;
            job.onWrite(outcome, sentAtMs, local());
            go();
          };
          here(nowMs + next.timeoutMs, () => finish({ outcome: "unknown", reason: "no node answers", node: null }));
          const arrivesMs = arrival();
          // A client stops retransmitting after its timeout, but a node may still have the request.
          if (arrivesMs > nowMs + next.timeoutMs && random.chance(0.5)) return;
          return at(arrivesMs, () => {
            const { expect, expectInstance } = next.condition;
            const holds = expect !== undefined
              ? (stored?.value ?? null) === expect
              : stored?.instanceNumber === expectInstance;
            const instanceNumber = ++lastInstance;
            if (holds) stored = { instanceNumber, value: next.value!, claim: next.claim };
            // Some replies are lost, and the client retries.
            const answerMs = nowMs + delay() + (random.chance(0.1) ? random.between(0, 20 * delayMs) : 0);
            here(answerMs, () =>
              finish(
                holds
                  ? { outcome: "chosen", instanceNumber, result: null, node: "A" }
                  : { outcome: "not_chosen", reason: "the value has changed", node: "A" },
              ));
          });
        }
      }
    };
    here(nowMs, step);
  };

  for (let slot = 0; slot < slots; slot++) {
    for (const [host, late] of lateMs.entries()) {
      // Cron starts a job in the first seconds of a minute.
      at(slot * everyMs + late + random.between(0, 2000), () => elect(host, slot));
    }
  }
  const endMs = slots * everyMs + 7_200_000;
  for (let run = events.take(); run !== undefined && nowMs < endMs; run = events.take()) run();
  return { started, left, peakConcurrency };
}
