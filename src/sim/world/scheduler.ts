import type { Datagram } from "./datagram.ts";

/** Decides when things happen. See `storm.ts`. */
export interface Scheduler {
  /** Called when a datagram is sent. */
  datagram(datagram: Datagram): void;
  /** Called when a timer is set. The timer is void if its ticket has changed by then. */
  timer(node: string, name: string, dueMs: number, ticket: number): void;
  /** Called when a save begins. */
  saving(node: string): void;
}

/** A timer that has not fired. */
export interface Timer {
  /** Its time. */
  readonly dueMs: number;
  /** Distinguishes it from earlier timers of the same name. */
  readonly ticket: number;
  /** Fires the timer. */
  readonly fire: () => void;
}
