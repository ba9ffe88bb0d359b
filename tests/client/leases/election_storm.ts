// Simulates hosts that contend for one lease over a network with loss and delay.
import type { ProposeOutcome } from "../../../src/client/client.ts";
import { Election, type Lease, leaseMs } from "../../../src/client/leases/election.ts";
import { EventQueue } from "../../../src/sim/world/event_queue.ts";
import { Random } from "../../../src/machine/define/random.ts";

export interface StormOptions {
  readonly seed: number;
  readonly ttlMs: number;
  /** Each host's clock rate relative to real time. */
  readonly rates: readonly number[];
  /** A different ttl for each host. */
  readonly ttlsMs?: readonly number[];
  /** Planted bug: contenders ignore the holder's ttl. */
  readonly ignoresTtl?: boolean;
  /** Planted bug: leases are measured from the response instead of the request. */
  readonly leaseFromAnswer?: boolean;
}

export interface StormReport {
  /** How many times a host started the command. */
  readonly terms: number;
  /** Real time between consecutive terms of different hosts. */
  readonly gapsMs: readonly number[];
  readonly violations: readonly string[];
}

interface Term {
  readonly host: number;
  readonly fence: number;
  readonly startMs: number;
  /** The worst-case end: when a command that ignores SIGTERM is killed. */
  endMs: number;
}

const STORM_TTLS = 40;
/** Minimum timer lateness, which also stops rounding errors from firing a timer early in a loop. */
const TIMER_MS = 0.001;

/** Runs one storm. Host 0 is paused more often than the others. */
export function electionStorm(
  { seed, ttlMs, rates, ttlsMs, ignoresTtl, leaseFromAnswer = false }: StormOptions,
): StormReport {
  const random = new Random(seed);
  const events = new EventQueue<() => void>();
  const terms: Term[] = [];
  let nowMs = 0;
  let lastWrite: number | null = null;
  let lastTtlMs = 0;
  let nextInstance = 0;

  const at = (atMs: number, run: () => void) =>
    events.add(Math.max(atMs, nowMs), () => {
      nowMs = Math.max(atMs, nowMs);
      run();
    });
  const delay = (): number => random.chance(0.05) ? random.wait(ttlMs) : random.wait(0.004 * ttlMs);

  const contend = (host: number, rate: number) => {
    const election = new Election(ttlsMs?.[host] ?? ttlMs);
    const offsetMs = random.between(0, 1e6);
    const local = (): number => offsetMs + nowMs * rate;
    const real = (localMs: number): number => (localMs - offsetMs) / rate;
    let pausedUntilMs = 0;
    let term: Term | null = null;

    /** Schedules a callback, deferring it while `paxos elect` is paused. The kill deadline still applies. */
    const onHost = (atMs: number, run: () => void): void =>
      at(Math.max(atMs, pausedUntilMs), () => nowMs < pausedUntilMs ? onHost(nowMs, run) : run());

    const runUnder = (lease: Lease) => {
      if (term === null) terms.push(term = { host, fence: lease.fence, startMs: nowMs, endMs: 0 });
      // A renewal has no effect once SIGTERM has been sent.
      if (term.endMs === 0 || nowMs < term.endMs - graceMs / rate) term.endMs = real(lease.killAtMs);
    };
    const { stopMs, killMs } = leaseMs(ttlsMs?.[host] ?? ttlMs);
    const graceMs = killMs - stopMs;

    const step = () => {
      const next = election.next(local());
      if (election.lease === null && term !== null) {
        const endMs = term.endMs;
        term = null;
        return onHost(endMs, step);
      }
      switch (next.kind) {
        case "wait":
          return onHost(real(next.untilMs) + TIMER_MS, step);
        case "look":
          return at(nowMs + delay(), () => {
            const seen = lastWrite;
            const holder = { ttlMs: ignoresTtl ? 0 : lastTtlMs };
            onHost(nowMs + delay(), () => {
              election.observed(seen, local(), seen === null, holder);
              step();
            });
          });
        case "try":
          return attempt(next.condition.expectInstance ?? null, next.timeoutMs);
      }
    };

    const attempt = (expected: number | null, timeoutMs: number) => {
      const sentAtMs = local();
      let isOpen = true;
      const finish = (outcome: ProposeOutcome) => {
        if (!isOpen) return;
        isOpen = false;
        election.tried(outcome, leaseFromAnswer ? local() : sentAtMs, local());
        if (election.lease !== null) runUnder(election.lease);
        step();
      };
      onHost(real(sentAtMs + timeoutMs), () => finish({ outcome: "unknown", reason: "", node: "A" }));
      // The write always arrives, even after its sender has timed out.
      at(nowMs + delay(), () => {
        const instanceNumber = nextInstance++;
        const holds = lastWrite === expected;
        if (holds) [lastWrite, lastTtlMs] = [instanceNumber, election.ttlMs];
        if (random.chance(0.1)) return;
        onHost(
          nowMs + delay(),
          () =>
            finish(
              holds
                ? { outcome: "chosen", instanceNumber, result: null, node: "A" }
                : { outcome: "not_chosen", reason: "", node: "A" },
            ),
        );
      });
    };

    const pause = () => {
      pausedUntilMs = nowMs + random.wait(ttlMs);
      at(pausedUntilMs + random.wait((host === 0 ? 2 : 6) * ttlMs), pause);
    };
    at(random.wait(5 * ttlMs), pause);
    at(random.between(0, ttlMs), step);
  };

  for (const [host, rate] of rates.entries()) contend(host, rate);
  while (nowMs < STORM_TTLS * ttlMs) events.take()?.();

  const violations: string[] = [];
  const gapsMs: number[] = [];
  for (const [index, term] of terms.entries()) {
    const before = terms[index - 1];
    if (before === undefined) continue;
    if (term.fence <= before.fence) violations.push(`fencing token ${term.fence} comes after ${before.fence}`);
    if (term.host === before.host) continue;
    gapsMs.push(term.startMs - before.endMs);
    if (term.startMs < before.endMs) {
      violations.push(`host ${term.host} begins ${before.endMs - term.startMs} ms before ${before.host} ends`);
    }
  }
  return { terms: terms.length, gapsMs, violations };
}
