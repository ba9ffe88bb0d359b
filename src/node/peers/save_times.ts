import type { Hello } from "../../protocol/messages.ts";
import type { Context } from "../context.ts";

/** A node reports the fastest of this many saves, which filters out single stalls. */
const SAMPLES = 5;
/** A disk is slow if its saves take this much longer than twice the quorum's, besides a round trip, which would hide them. */
const MARGIN_MS = 20;
/** How long that must last, in units of `syncIntervalMs`. If all disks slow down together, the heartbeats show it sooner. */
const SLOW_INTERVALS = 4;

/**
 * Finds the members whose disks are much slower than a quorum's. Every write waits for the leader's save, so they should not lead.
 *
 * @internal
 */
export class SaveTimes {
  #samplesMs: number[] = new Array(SAMPLES).fill(0);
  #slowSinceMs = new Map<string, number>();
  #wasSlow = false;

  /** `helloOf` returns a peer's heartbeat, unless it has expired. */
  constructor(private readonly node: Context, private readonly helloOf: (name: string) => Hello | null) {}

  /** The host calls this after each save, because the node's clock stands still meanwhile. */
  add(saveMs: number): void {
    this.#samplesMs.shift();
    this.#samplesMs.push(saveMs);
  }

  /** How long this node's saves take, in whole milliseconds. */
  get ownMs(): number {
    return Math.round(Math.min(...this.#samplesMs));
  }

  isSlow(name: string): boolean {
    const { env, settings } = this.node;
    return env.now() - (this.#slowSinceMs.get(name) ?? Infinity) >= SLOW_INTERVALS * settings.syncIntervalMs;
  }

  /** Compares the members. One that reports no time, being down or of an earlier release, is neither slow nor fast. */
  review(roundTripMs: number): void {
    const { name: self, env, out, state: { members: { names, quorumSize } } } = this.node;
    const timesMs = names.map((name) => name === self ? this.ownMs : this.helloOf(name)?.saveMs);
    const quorumMs = timesMs.filter((ms) => ms !== undefined).sort((a, b) => a - b)[quorumSize - 1] ?? Infinity;
    const slow = names.filter((_, index) => (timesMs[index] ?? 0) > 2 * quorumMs + roundTripMs + MARGIN_MS);
    this.#slowSinceMs = new Map(slow.map((name) => [name, this.#slowSinceMs.get(name) ?? env.now()]));
    if (this.isSlow(self) && !this.#wasSlow) {
      const text = `node ${self} leaves the lead to the others, because its saves take ${this.ownMs} ms, and ` +
        `a quorum's ${quorumMs} ms: find out what else uses its disk`;
      out.put({ kind: "trouble", text });
    }
    this.#wasSlow = this.isSlow(self);
  }
}
