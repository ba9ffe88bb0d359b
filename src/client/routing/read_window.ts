// Limits the reads that a client has open. Beyond the nodes' own limits, each further read would be refused or lost,
// and repeated at every node, so a burst would cost many times its work.
import { InFlightMap } from "../../common/in_flight_map.ts";
import { Queue } from "../../common/queue.ts";
import { type CallOptions, COMPLETES, DEFAULT_TIMEOUT_MS, RESERVE_SHARE, withTimeLeft } from "../api/options.ts";
import type { ReadFailure } from "../api/outcomes.ts";
import type { CallTimers } from "../transport/call_timers.ts";

/** As many reads as can wait at a node. */
export const MAX_OPEN_READS = 1024;
/** The smallest share of a kind, however many kinds there are. */
const MIN_SHARE = 16;
/** The time that a read has left is rounded down to this, because only queries with equal timeouts share a batch. */
const STEP_MS = 50;

const NO_PLACE = "earlier reads of this kind have taken most of the timeout: send fewer at once, or try again later";

type Send<T> = (options: CallOptions) => Promise<T>;

/** The reads of one kind. */
interface Lane {
  open: number;
  /** Each function starts a waiting read. */
  waiting: Queue<() => void> | undefined;
  readonly ended: () => void;
}

/** The kinds that have open reads get equal shares, so a read never waits for one of another kind to end. */
export class ReadWindow {
  readonly #lanes = new InFlightMap<string, Lane>();

  constructor(private readonly timers: CallTimers) {}

  /** Sends a read now, or with the rest of its time once an earlier one has ended. */
  run<T>(kind: string, options: CallOptions, send: Send<T>): Promise<T | ReadFailure> {
    const lane = this.#lanes.get(kind) ?? this.#add(kind);
    return this.#hasPlace(lane) ? start(lane, options, send) : this.#wait(lane, options, send);
  }

  #add(kind: string): Lane {
    const ended = (): void => {
      lane.open--;
      for (let next; this.#hasPlace(lane) && (next = lane.waiting?.shift()) !== undefined;) next();
      if (lane.open === 0) this.#lanes.delete(kind);
    };
    const lane: Lane = { open: 0, waiting: undefined, ended };
    this.#lanes.set(kind, lane);
    return lane;
  }

  #hasPlace({ open }: Lane): boolean {
    return open < Math.max(MAX_OPEN_READS / this.#lanes.size, MIN_SHARE);
  }

  #wait<T>(lane: Lane, options: CallOptions, send: Send<T>): Promise<T | ReadFailure> {
    const { timeoutMs = DEFAULT_TIMEOUT_MS } = options;
    const untilMs = performance.now() + timeoutMs;
    const waiting = lane.waiting ??= new Queue();
    return new Promise((resolve) => {
      const admit = (): void => {
        stopTimer();
        const leftMs = Math.max(untilMs - performance.now(), 1);
        const rounded = leftMs - leftMs % STEP_MS || leftMs;
        resolve(start(lane, withTimeLeft({ ...options, [COMPLETES]: true }, timeoutMs, rounded), send));
      };
      // Under steady overload, reads that began just before their deadline would all be in vain.
      const stopTimer = this.timers.start(Math.max((1 - RESERVE_SHARE) * timeoutMs, 0), () => {
        waiting.delete(admit);
        resolve({ outcome: "refused", reason: NO_PLACE, cause: "busy" });
      });
      waiting.add(admit);
    });
  }
}

function start<T>(lane: Lane, options: CallOptions, send: Send<T>): Promise<T> {
  const sending = send(options);
  lane.open++;
  sending.then(lane.ended, lane.ended);
  return sending;
}
