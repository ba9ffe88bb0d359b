// A node has no sockets, files or timers. Its host gives it inputs, and performs the effects that it returns.
// Names that begin with `Base` have a larger counterpart in the full server, which you do not need here.
import type { AcceptorState } from "../instance/acceptor.ts";
import type { Typed } from "./messages.ts";

/** The clock and the random numbers. They are injected, so that a seed and the inputs determine a run. */
export interface BaseEnv {
  /** Milliseconds on a monotonic clock. */
  now(): number;
  /** A random number from 0 to 1, without 1. */
  random(): number;
}

/** Timing settings, in milliseconds. */
export interface BaseSettings {
  /** How often a node sends its position to a random peer. */
  readonly syncIntervalMs: number;
  /** The first delay before a message is resent. It doubles up to `retransmitMaxMs`. */
  readonly retransmitMinMs: number;
  /** The longest delay before a message is resent. */
  readonly retransmitMaxMs: number;
  /** The initial window for a rejected proposer's random backoff. It doubles up to `backoffMaxMs`. */
  readonly backoffMinMs: number;
  /** The maximum backoff window. */
  readonly backoffMaxMs: number;
  /** How long a node that has voted waits for the decision before it takes over from the proposer. */
  readonly takeoverMs: number;
}

/** The name, clock and settings of a node. */
export type BaseOptions = { readonly name: string; readonly env: BaseEnv; readonly settings: BaseSettings };

/** An input of a node. A message comes from a node, and a request from a client. */
export type BaseInput =
  | { readonly kind: "start" }
  | { readonly kind: "message"; readonly from: string; readonly message: Typed }
  | { readonly kind: "timer"; readonly name: string }
  | { readonly kind: "request"; readonly from: string; readonly request: unknown };

/**
 * An action for the host, or an event for it to report. With `beforeSave`, it reveals no unsaved state and need not
 * wait for the save.
 */
export type BaseEffect = { readonly kind: string; readonly beforeSave?: boolean };

/** The effects that the host acts on. All others are events. */
export type Action =
  | { readonly kind: "send"; readonly to: string; readonly message: Typed }
  | { readonly kind: "respond"; readonly to: string; readonly response: unknown }
  | { readonly kind: "set_timer"; readonly name: string; readonly delayMs: number }
  | { readonly kind: "cancel_timer"; readonly name: string };

/** What a node must remember after a crash. */
export interface DurableState<V = unknown, S = unknown> {
  /** The current instance. */
  readonly instanceNumber: number;
  /** The replicated state after all earlier instances. */
  readonly snapshot: S;
  /** What the acceptor has promised and accepted. */
  readonly acceptor: AcceptorState<V>;
}

/** The stable storage of a node. */
export interface BaseStore<State> {
  /** Saves the state. Calls `done` when it is durable, or with an error. */
  save(state: State, done: (error: Error | null) => void): void;
}

/** Performs the effects of a node. */
export interface BaseOutside {
  /** Sends a message to a peer. It may get lost. */
  send(to: string, message: Typed): void;
  /** Answers a client. The answer may get lost. */
  respond(to: string, response: unknown): void;
  /** Calls `fire` after the delay, unless the timer is reset or cancelled before. */
  setTimer(name: string, delayMs: number, fire: () => void): void;
  /** Cancels the timer, if it is set. */
  cancelTimer(name: string): void;
  /** Reports an event. */
  announce(event: BaseEffect): void;
  /** Called when the state could not be saved. The node has stopped. */
  stopped(error: Error): void;
}
