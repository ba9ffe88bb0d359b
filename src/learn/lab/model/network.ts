import { Random } from "../../../machine/define/random.ts";
import { getOrInsert } from "../../../sim/world/get_or_insert.ts";
import { type Act, letterOf } from "../../../sim/shrink/schedule.ts";
import type { World } from "../../../sim/world/world.ts";
import type { Flights } from "./flights.ts";

const MIN_LATENCY_MS = 2;
const JITTER_MS = 2;
const SAVE_MS = 1;

/**
 * Schedules deliveries, saves and timers. It depends only on the world's state, so a run can resume from any moment.
 */
export class Network {
  /** IDs of the messages that must not be delivered yet. */
  readonly held: Set<number> = new Set();
  /** While this is set, no other node starts an election. */
  onlyCandidate: string | null = null;
  #savedAtMs = new Map<string, number>();
  #delaysMs = new Map<string, number>();

  /** `seed` determines the latencies. */
  constructor(readonly world: World, readonly flights: Flights, readonly seed: number) {}

  /** Schedules the completion of a save that has just begun. */
  saving(name: string): void {
    this.#savedAtMs.set(name, this.world.nowMs + SAVE_MS);
  }

  /** Returns the next event and its time; `null` if there is none. */
  next(): { readonly act: Act; readonly atMs: number } | null {
    let next: { readonly act: Act; readonly atMs: number } | null = null;
    const offer = (atMs: number, act: () => Act) => {
      if (next === null || atMs < next.atMs) next = { atMs, act: act() };
    };
    for (const flight of this.flights.all) {
      if (this.held.has(flight.id)) continue;
      const dueMs = flight.sentMs + this.#delayMs(flight.from, flight.to);
      offer(dueMs, () => ({ kind: "deliver", letter: letterOf(flight, flight.sentBy), again: false }));
    }
    for (const { name, disk, paused } of this.world.hosts.values()) {
      if (paused) continue;
      if (disk.writing !== null && !disk.hung) {
        offer(this.#savedAtMs.get(name) ?? 0, () => ({ kind: "saved", node: name }));
      }
      for (const [timer, { dueMs }] of this.world.timers(name)) {
        if (timer === "election" && name !== (this.onlyCandidate ?? name)) continue;
        offer(dueMs, () => ({ kind: "timer", node: name, name: timer }));
      }
    }
    return next;
  }

  /** Each link has a fixed latency, so messages on it never overtake each other. */
  #delayMs(from: string, to: string): number {
    return getOrInsert(this.#delaysMs, `${from}>${to}`, () => {
      const random = new Random(this.seed, from.charCodeAt(0) * 256 + to.charCodeAt(0));
      return MIN_LATENCY_MS + JITTER_MS * random.unit();
    });
  }
}
