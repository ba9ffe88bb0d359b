import type { Hello } from "../../protocol/messages.ts";
import type { Context } from "../context.ts";

/** A node reports the fastest of this many saves, which filters out single stalls. */
const SAMPLES = 5;
/**
 * A disk is slow if a save takes this much longer than a round trip and two saves of a quorum. A shorter one hardly
 * delays a write.
 */
const MARGIN_MS = 20;
/**
 * How long that must last, in units of `syncIntervalMs`. If all disks slow down together, the heartbeats show it
 * sooner.
 */
const SLOW_INTERVALS = 4;

/**
 * Finds the members whose disks are much slower than a quorum's. Every write waits for the leader's save, so they
 * should not lead.
 *
 * @internal
 */
export class SaveTimes {
  #samplesMs: number[] = [];
  #slowSinceMs = new Map<string, number>();
  #wasSlow = false;

  /** `helloOf` returns a peer's heartbeat, unless it has expired. */
  constructor(private readonly node: Context, private readonly helloOf: (name: string) => Hello | null) {}

  /** The host calls this after each save, because the node cannot time it with its own clock. */
  add(saveMs: number): void {
    if (this.#samplesMs.push(saveMs) > SAMPLES) this.#samplesMs.shift();
  }

  /** How long this node's saves take, in whole milliseconds; `undefined` until there are enough of them. */
  get ownMs(): number | undefined {
    return this.#samplesMs.length < SAMPLES ? undefined : Math.round(Math.min(...this.#samplesMs));
  }

  isSlow(name: string): boolean {
    const { env, settings } = this.node;
    return env.now() - (this.#slowSinceMs.get(name) ?? Infinity) >= SLOW_INTERVALS * settings.syncIntervalMs;
  }

  /**
   * Call this periodically. A member that reports no time, for example because it is down, is neither slow nor fast.
   */
  findSlowMembers(roundTripMs: number): void {
    const { name: self, env, out, state: { members: { names, quorumSize } } } = this.node;
    const timesMs = names.map((name) => name === self ? this.ownMs : this.helloOf(name)?.saveMs);
    const quorumMs = timesMs.filter((ms) => ms !== undefined).sort((a, b) => a - b)[quorumSize - 1] ?? Infinity;
    const slow = names.filter((_, index) => (timesMs[index] ?? 0) > 2 * quorumMs + roundTripMs + MARGIN_MS);
    this.#slowSinceMs = new Map(slow.map((name) => [name, this.#slowSinceMs.get(name) ?? env.now()]));
    if (this.isSlow(self) && !this.#wasSlow) {
      const text = `the saves of node ${self} take ${this.ownMs} ms, and those of a quorum ${quorumMs} ms: ` +
        "find out what else uses its disk";
      out.put({ kind: "trouble", text });
    }
    this.#wasSlow = this.isSlow(self);
  }
}
