// Moves the instance number forward, so that a rebuilt cluster repeats no fencing token, ETag or revision.
import { setBounded } from "../../common/bounded_map.ts";
import type { Context } from "../context.ts";

/** Maximum number of targets that wait. The one that was requested longest ago is dropped first. */
const MAX_TARGETS = 64;

/** Proposes the skips that clients have asked for. */
export class InstanceSkip {
  /**
   * The deadline of each target. With a common deadline, a request with a long timeout would keep an abandoned one
   * alive.
   */
  readonly #deadlines = new Map<number, number>();

  constructor(readonly node: Context) {}

  /**
   * The instance to reach; 0 once no client waits for it. A skip that lingered would keep replacing this node's
   * updates.
   */
  get target(): number {
    if (this.#deadlines.size === 0) return 0;
    const nowMs = this.node.env.now();
    for (const [target, untilMs] of this.#deadlines) if (untilMs <= nowMs) this.#deadlines.delete(target);
    return Math.max(0, ...this.#deadlines.keys());
  }

  /** Proposes to continue at this instance, until `untilMs`. Returns whether that is further than before. */
  request(target: number, untilMs: number): boolean {
    const earlier = this.target > this.node.instanceNumber ? this.target : 0;
    setBounded(this.#deadlines, target, Math.max(this.#deadlines.get(target) ?? untilMs, untilMs), MAX_TARGETS);
    return target > earlier;
  }

  /**
   * Drops all targets.
   *
   * @internal
   */
  leaveCluster(): void {
    this.#deadlines.clear();
  }
}
