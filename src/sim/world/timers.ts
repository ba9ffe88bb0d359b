import { getOrInsert } from "./get_or_insert.ts";
import type { Scheduler, Timer } from "./events.ts";

/** The pending timers of all hosts. The scheduler is told when each is due, with a ticket that a reset invalidates. */
export class Timers {
  readonly #byNode = new Map<string, Map<string, Timer>>();

  constructor(private readonly scheduler: Scheduler, private readonly nextTicket: () => number) {}

  of(node: string): Map<string, Timer> {
    return getOrInsert(this.#byNode, node, () => new Map());
  }

  set(node: string, name: string, dueMs: number, fire: () => void): void {
    const ticket = this.nextTicket();
    this.of(node).set(name, { dueMs, ticket, fire });
    this.scheduler.timer(node, name, dueMs, ticket);
  }

  /** Returns whether the timer was set. */
  fire(node: string, name: string): boolean {
    const timer = this.of(node).get(name);
    this.of(node).delete(name);
    timer?.fire();
    return timer !== undefined;
  }

  /**
   * Postpones a node's timers after a suspension, because they use the monotonic clock, which stood still meanwhile.
   */
  delay(node: string, sleptMs: number): void {
    if (sleptMs === 0) return;
    for (const [name, { dueMs, fire }] of this.of(node)) this.set(node, name, dueMs + sleptMs, fire);
  }

  /** Schedules the timers again that fell due during a pause. */
  rescheduleOverdue(node: string, nowMs: number): void {
    for (const [name, { dueMs, ticket }] of this.of(node)) {
      if (dueMs <= nowMs) this.scheduler.timer(node, name, nowMs, ticket);
    }
  }
}
