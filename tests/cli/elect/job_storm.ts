// Cron on several machines, on a virtual clock: crashes, pauses, clocks that differ, and a cluster that is away for a while.
import type { ProposeOutcome } from "../../../src/client/client.ts";
import { type Lease, leaseMs } from "../../../src/client/leases/election.ts";
import { Job, type JobOptions } from "../../../src/cli/elect/job.ts";
import { EventQueue } from "../../../src/sim/world/event_queue.ts";
import { Random } from "../../../src/machine/random.ts";

export interface JobStormOptions {
  /** Everything else is a function of it. */
  readonly seed: number;
  readonly slots: number;
  readonly everyMs: number;
  /** By how much each machine's clock is late. */
  readonly lateMs: readonly number[];
  readonly job?: Partial<JobOptions>;
  /** How long a command takes at least and at most. */
  readonly commandMs: readonly [number, number];
  /** How often a command fails, and how often a machine dies while it runs one. */
  readonly failures?: number;
  readonly crashes?: number;
  /** How often `paxos elect` is stopped for up to two ttls while it runs a command. */
  readonly pauses?: number;
  /** When the cluster does not answer. */
  readonly outages?: readonly (readonly [fromMs: number, toMs: number])[];
  /** Whether it still answers reads then. */
  readonly answersReads?: boolean;
  /** How long a message takes at most. */
  readonly delayMs?: number;
  /** A defect: a job that is wrong in some way. */
  readonly create?: (options: JobOptions) => Job;
}

/** One start of the command. */
export interface Started {
  readonly machine: number;
  /** The time of the run, as the command sees it. */
  readonly run: string;
  readonly startMs: number;
  endMs: number;
  /** `null` if the lease was over or the machine died. */
  code: number | null;
}

/** What a `paxos elect` has come to. */
export interface Left {
  readonly machine: number;
  readonly slot: number;
  readonly code: number;
  readonly atMs: number;
  /** What cron sends by mail. */
  readonly troubles: readonly string[];
}

export interface JobStormReport {
  readonly started: readonly Started[];
  readonly left: readonly Left[];
  /** How many `paxos elect` ran at the same time on one machine at most. */
  readonly mostAtOnce: number;
}

/** Midnight of some day. */
export const BEGIN_MS: number = Date.UTC(2026, 0, 31);

export const JOB: Omit<JobOptions, "name" | "token" | "wallMs" | "say"> = {
  ttlMs: 60_000,
  renewMs: 10_000 / 3,
  onceMs: 60_000,
  waitMs: 600_000,
  retries: true,
  deletion: "paxos propose A --delete --key backup",
  asked: "asked the nodes of paxos.json",
};

export function jobStorm(options: JobStormOptions): JobStormReport {
  const { seed, slots, everyMs, lateMs, commandMs, failures = 0, crashes = 0, pauses = 0, outages = [] } = options;
  const { delayMs = 50, create = (job) => new Job(job) } = options;
  const random = new Random(seed);
  const agenda = new EventQueue<() => void>();
  const started: Started[] = [];
  const left: Left[] = [];
  const running = lateMs.map(() => 0);
  let mostAtOnce = 0;
  let nowMs = 0;
  let standing: { readonly instanceNumber: number; readonly value: string } | null = null;
  let lastInstance = 0;

  const at = (atMs: number, run: () => void) =>
    agenda.add(Math.max(atMs, nowMs), () => {
      nowMs = Math.max(atMs, nowMs);
      run();
    });
  const delay = () => random.between(1, delayMs);
  /** When a message that is sent now, and again and again, gets through. */
  const arrival = (): number => {
    const arrivesMs = nowMs + delay();
    const outage = outages.find(([fromMs, toMs]) => arrivesMs >= fromMs && arrivesMs < toMs);
    return outage === undefined ? arrivesMs : outage[1] + delay();
  };

  const elect = (machine: number, slot: number) => {
    const beginMs = nowMs;
    const local = () => nowMs - beginMs;
    const troubles: string[] = [];
    const job = create({
      ...JOB,
      ...options.job,
      name: `web-${machine}`,
      token: String(10_000_000 + machine * 1000 + slot),
      wallMs: BEGIN_MS + nowMs - lateMs[machine]!,
      say: (text, isTrouble) => void (isTrouble && troubles.push(text)),
    });
    const { ttlMs } = { ...JOB, ...options.job };
    const graceMs = leaseMs(ttlMs).killMs - leaseMs(ttlMs).stopMs;
    let pausedUntilMs = 0;
    let isDead = false;
    let ended: { readonly code: number | null } | null = null;
    let command: { readonly started: Started; stopAtMs: number; isStopping: boolean } | null = null;
    let known: Lease | null = null;
    let wake = () => {};
    mostAtOnce = Math.max(mostAtOnce, ++running[machine]!);

    /** Not while `paxos elect` is stopped; its guard works on. */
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
    /** The guard. A stubborn command does not heed SIGTERM. */
    const guard = (own: typeof command) => {
      if (own === null || command !== own) return;
      if (!own.isStopping && nowMs < own.stopAtMs) return at(own.stopAtMs, () => guard(own));
      own.isStopping = true;
      at(nowMs + graceMs, () => command === own && end(null));
    };
    const start = (lease: Lease, run: string) => {
      const own = {
        started: { machine, run, startMs: nowMs, endMs: Infinity, code: null },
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
          running[machine]!--;
          end(null);
        });
      }
      if (random.chance(pauses)) {
        at(nowMs + random.between(0, tookMs), () => void (pausedUntilMs = nowMs + random.between(0, 2 * ttlMs)));
      }
    };

    const step = (): void => {
      let isOpen = true;
      /** The next step comes once, whatever ends this one. */
      const go = () => {
        if (!isOpen) return;
        isOpen = false;
        wake = () => {};
        step();
      };
      const wakeNow = () => here(nowMs, go);
      if (ended !== null) {
        job.ended(ended.code, local());
        ended = null;
      }
      const { lease } = job;
      if (command !== null && lease !== null && lease !== known && !command.isStopping) {
        command.stopAtMs = beginMs + lease.stopAtMs;
      }
      known = lease;
      const next = job.next(local());
      switch (next.kind) {
        case "leave":
          running[machine]!--;
          return void left.push({ machine, slot, code: next.code, atMs: nowMs, troubles });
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
        case "look": {
          wake = wakeNow;
          const timeoutMs = nowMs + next.timeoutMs;
          const arrivesMs = options.answersReads ? nowMs + delay() : arrival();
          if (arrivesMs > timeoutMs) {
            return here(timeoutMs, () => {
              if (isOpen) job.looked({ outcome: "unknown", reason: "no node answers" }, local());
              go();
            });
          }
          return at(arrivesMs, () => {
            const seen = standing;
            const found = {
              outcome: "value",
              nodeInstanceNumber: lastInstance,
              node: "A",
              read: "linearizable",
            } as const;
            here(nowMs + delay(), () => {
              if (isOpen) {
                job.looked(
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
            job.written(outcome, sentAtMs, local());
            go();
          };
          here(nowMs + next.timeoutMs, () => finish({ outcome: "unknown", reason: "no node answers", node: null }));
          const arrivesMs = arrival();
          // A client that has given up does not send again, but a node may still have the request.
          if (arrivesMs > nowMs + next.timeoutMs && random.chance(0.5)) return;
          return at(arrivesMs, () => {
            const { expect, expectInstance } = next.condition;
            const holds = expect !== undefined
              ? (standing?.value ?? null) === expect
              : standing?.instanceNumber === expectInstance;
            const instanceNumber = ++lastInstance;
            if (holds) standing = { instanceNumber, value: next.value! };
            // Some answers are lost, and the client asks again.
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
    for (const [machine, late] of lateMs.entries()) {
      // Cron starts a job in the first seconds of a minute.
      at(slot * everyMs + late + random.between(0, 2000), () => elect(machine, slot));
    }
  }
  const endMs = slots * everyMs + 7_200_000;
  for (let run = agenda.take(); run !== undefined && nowMs < endMs; run = agenda.take()) run();
  return { started, left, mostAtOnce };
}
