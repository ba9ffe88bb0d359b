import type { Datagram } from "./datagram.ts";
import type { WorldEvent } from "./events.ts";

/** Decides when datagrams arrive, timers fire and saves complete. */
export interface Scheduler {
  /** Called when a datagram is sent. */
  datagram(datagram: Datagram): void;
  /** Called when a timer is set. Ignore the timer if its ticket has changed by the time it is due. */
  timer(node: string, name: string, dueMs: number, ticket: number): void;
  /** Called when a save begins. */
  saving(node: string): void;
}

/** A timer that has not fired. */
export interface Timer {
  /** When the timer is due, in true milliseconds. */
  readonly dueMs: number;
  /** Distinguishes it from earlier timers of the same name. */
  readonly ticket: number;
  /** Fires the timer. */
  readonly fire: () => void;
}

/** An event, or an action whose events depend on the state of the world when it is due. */
export type Planned = WorldEvent | (() => void);
