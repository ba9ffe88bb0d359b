import type { CapacityReport, StatusResult } from "../protocol/requests.ts";
import { capacityOf, describeNoRoom, type HostLimits, nearlyFull, shortagesOf } from "../service/capacity.ts";
import type { NodeEvent } from "./log.ts";

/** How long the host's limits are cached. Anyone can ask for the status at any rate. */
const PROBE_INTERVAL_MS = 1000;
/** A condition is logged again only after it was absent for this long, so a store at a threshold does not fill the log. */
const QUIET_MS = 600_000;
/** The end of a refusal is logged once it has lasted this long. */
const SETTLED_MS = 10_000;

type Usage = Pick<StatusResult, "usage" | "transfer" | "noRoom">;

/** Compares the store and its quota with the limits of the host, for the status and the log. */
export class CapacityMonitor {
  #limits: HostLimits | null = null;
  #probedAtMs = 0;
  #hasLoggedNoRoom = false;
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
    if (status.noRoom !== undefined) {
      const { text, next } = describeNoRoom(status.noRoom);
      if (!this.#hasLoggedNoRoom) this.log({ kind: "trouble", text: `${text}; ${next}` });
      this.#hasLoggedNoRoom = true;
      this.#seenAtMs.set("no room", this.now());
    } else if (this.#hasLoggedNoRoom && this.now() - this.#seenAtMs.get("no room")! >= SETTLED_MS) {
      this.#hasLoggedNoRoom = false;
      this.log({ kind: "notice", text: "the store has room to grow again" });
    }
  }

  #logOnce(condition: string, event: NodeEvent): void {
    if (this.now() - (this.#seenAtMs.get(condition) ?? -Infinity) > QUIET_MS) this.log(event);
    this.#seenAtMs.set(condition, this.now());
  }
}
