import type { CapacityReport, StatusResult } from "../../protocol/requests.ts";
import { capacityOf, type HostLimits } from "../../node/status/capacity.ts";
import { statusFindings } from "../../node/status/findings.ts";
import type { NodeEvent } from "./log.ts";

/** How long the host's limits are cached. Anyone can ask for the status at any rate. */
const PROBE_INTERVAL_MS = 1000;
/**
 * A condition is logged again only after it was absent for this long, so a store at a threshold does not fill the log.
 */
const QUIET_MS = 600_000;
/** How long no write must have been refused for lack of space before the log says that the store can grow again. */
const SETTLED_MS = 10_000;

/** The `change` of a notice about a mistake in a deploy of the state machine. */
export const MACHINE_NOTICE = "machine_mistake";

type Usage = Pick<StatusResult, "usage" | "transfer" | "noRoom" | "refusals" | "notices">;

/** Compares the store and its quota with the limits of the host, for the status and the log. */
export class CapacityMonitor {
  /** See `StatusResult`. */
  volatileFileSystem: string | undefined;
  #limits: HostLimits | null = null;
  #probedAtMs = 0;
  /** When growth was last refused; `null` once the end of that has been logged. */
  #outOfSpaceAtMs: number | null = null;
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
    const nowMs = this.now();
    const { name, volatileFileSystem } = this;
    const host = { capacity: this.report(status), ...(volatileFileSystem && { volatileFileSystem }) };
    const findings = statusFindings(name, { ...status, ...host });
    for (const { code, token = "", level, text, next } of findings) {
      const key = `${level} ${code} ${token}`;
      const isNew = code === "no_room"
        ? this.#outOfSpaceAtMs === null
        : nowMs - (this.#seenAtMs.get(key) ?? -Infinity) > QUIET_MS;
      const change = status.notices?.some((notice) => notice.code === code) ? { change: MACHINE_NOTICE } : {};
      const line = { text: `${text}; ${next}` };
      if (isNew) this.log(level === "warning" ? { kind: "trouble", ...line } : { kind: "notice", ...line, ...change });
      this.#seenAtMs.set(key, nowMs);
    }
    if (status.noRoom !== undefined) this.#outOfSpaceAtMs = nowMs;
    else if (this.#outOfSpaceAtMs !== null && nowMs - this.#outOfSpaceAtMs >= SETTLED_MS) {
      this.#outOfSpaceAtMs = null;
      this.log({ kind: "notice", text: "the store has space to grow again" });
    }
  }
}
