import { statfsSync } from "node:fs";
import { totalmem } from "node:os";
import process from "node:process";
import { getHeapStatistics } from "node:v8";
import type { CapacityReport, StatusResult } from "../protocol/requests.ts";
import { capacityOf, type HostLimits, nearlyFull, shortagesOf } from "../service/capacity.ts";
import type { NodeEvent } from "./log.ts";

/** How long the host's limits are cached. Anyone can ask for the status at any rate. */
const PROBE_INTERVAL_MS = 1000;
/** A condition is logged again only after it was absent for this long, so a store at a threshold does not fill the log. */
const QUIET_MS = 600_000;

type Usage = Pick<StatusResult, "usage" | "transfer">;

/** Compares the store and its quota with the limits of the host, for the status and the log. */
export class CapacityMonitor {
  #limits: HostLimits | null = null;
  #probedAtMs = 0;
  /** When each condition was last seen. */
  readonly #seenAtMs = new Map<string, number>();

  constructor(
    private readonly name: string,
    private readonly probe: () => HostLimits,
    private readonly log: (event: NodeEvent) => void,
    private readonly now: () => number = () => performance.now(),
  ) {}

  report({ usage, transfer }: Usage): CapacityReport[] {
    if (usage === undefined) return [];
    if (this.#limits === null || this.now() - this.#probedAtMs >= PROBE_INTERVAL_MS) {
      [this.#limits, this.#probedAtMs] = [this.probe(), this.now()];
    }
    return capacityOf(usage, transfer, this.#limits);
  }

  /** Logs each shortage when it begins. Must be called periodically. */
  check(status: Usage): void {
    for (const { resource, isNear, text, next } of shortagesOf(this.name, this.report(status))) {
      const kind = isNear ? "trouble" : "notice";
      this.#logOnce(`${kind} ${resource}`, { kind, text: `${text}; ${next}` });
    }
    const full = status.usage?.quota === undefined ? null : nearlyFull(status.usage);
    if (full !== null) this.#logOnce("full", { kind: "trouble", text: `${full.text}; ${full.next}` });
  }

  #logOnce(condition: string, event: NodeEvent): void {
    if (this.now() - (this.#seenAtMs.get(condition) ?? -Infinity) > QUIET_MS) this.log(event);
    this.#seenAtMs.set(condition, this.now());
  }
}

/** Asks the operating system, as far as the process's permissions allow without a prompt. */
export function hostLimits(directory: string): HostLimits {
  const mayAsk = (kind: "statfs" | "systemMemoryInfo") =>
    Deno.permissions.querySync({ name: "sys", kind }).state === "granted";
  return {
    heapBytes: orNull(() => getHeapStatistics().heap_size_limit || null),
    memoryBytes: orNull(() =>
      mayAsk("systemMemoryInfo") ? Math.min(totalmem(), process.constrainedMemory() || Infinity) || null : null
    ),
    freeDiskBytes: orNull(() => {
      const found = mayAsk("statfs") ? statfsSync(directory) : null;
      // Some virtual file systems report no size.
      return found?.blocks ? found.bavail * found.bsize : null;
    }),
  };
}

function orNull(ask: () => number | null): number | null {
  try {
    return ask();
  } catch {
    return null;
  }
}
