import { stepsOf, type Update } from "../../store/operations.ts";
import { jsonBytes } from "../../store/limits.ts";
import { OVERHEAD_BYTES } from "../../store/rows/changes.ts";
import type { Contents } from "../../store/rows/contents.ts";
import { isElectionFlags, storedBytes } from "../../store/rows/row.ts";
import { heapBytes } from "../../store/sizes.ts";

/** Limits the scan of a deleted prefix. The space of further keys is not counted as freed. */
const MAX_SCANNED_KEYS = 20_000;

/** Returns what a key and its value take of a resource. */
type Scale = (key: string, value: string) => number;

const inMemory: Scale = (key, value) => heapBytes(key) + heapBytes(value);

interface Prediction {
  /** What the store gains. */
  readonly weight: number;
  /** The weight of the whole values and leases that the update adds or enlarges. */
  readonly wholeWeight: number;
  /** Whether it creates a key that belongs to neither a lease nor an election. */
  readonly addsKeys: boolean;
}

/** Predicts the weight that the updates of one entry add to a store, without applying them. */
export class Growth {
  /** The keys that earlier updates shrink. Their space must not be credited twice. */
  readonly #shrunk = new Set<string>();
  readonly #scale: Scale;

  constructor(private readonly contents: Contents, isMemory: boolean) {
    this.#scale = isMemory ? inMemory : storedBytes;
  }

  /** Assumes that the conditions hold, and that a call adds nothing. */
  of(update: Update): Prediction {
    const { rows } = this.contents;
    const all = stepsOf(update);
    const written = new Map<string, string | undefined>();
    let weight = 0;
    let addsKeys = false;
    for (const step of all.some(({ op }) => op === "set" || op === "grant") ? all : []) {
      if (step.op === "grant") weight += jsonBytes(step) + OVERHEAD_BYTES;
      if (step.op === "set") {
        written.set(step.key, step.value);
        addsKeys ||= step.lease === undefined && !isElectionFlags(step.flags) && rows.get(step.key) === undefined;
      }
      if (step.op !== "delete") continue;
      for (const [key] of step.prefix ? rows.withPrefix(step.key) : [[step.key] as const]) {
        if (written.set(key, undefined).size > MAX_SCANNED_KEYS) break;
      }
    }
    let wholeWeight = weight;
    for (const [key, value] of written) {
      const whole = this.#weightOf(key, value);
      const change = whole - this.#weightOf(key, rows.get(key)?.[1]);
      if (change > 0 || !this.#shrunk.has(key)) weight += change;
      if (change > 0) wholeWeight += whole;
      if (change < 0) this.#shrunk.add(key);
    }
    return { weight, wholeWeight, addsKeys };
  }

  #weightOf(key: string, value: string | undefined): number {
    return value === undefined ? 0 : this.#scale(key, value) + OVERHEAD_BYTES;
  }
}
