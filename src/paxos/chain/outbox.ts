import type { Typed } from "./messages.ts";
import type { BaseEffect } from "./ports.ts";

/** The timers of the chain, and of the strategies that work on any chain. */
export type BaseTimer = "sync" | "retransmit" | "backoff" | "takeover" | "catch up";

/** Collects the effects of a node until its host takes them. `Timer` lets the compiler check the names of timers. */
export class BaseOutbox<Timer extends string = string> {
  /** Whether the acceptor has replied since `take` was last called, so that its promise or vote may be unsaved. */
  hasVoted = false;
  #effects: BaseEffect[] = [];
  #toSelf: Typed[] = [];

  /** `name` is the name of the node. */
  constructor(readonly name: string) {}

  /** Sends a message. A message to the node itself is delivered before the next input. */
  send(to: string, message: Typed | (Typed & Record<string, unknown>), beforeSave = false): void {
    if (to === this.name) this.#toSelf.push(message);
    else this.put(beforeSave ? { kind: "send", to, message, beforeSave } : { kind: "send", to, message });
  }

  /**
   * Answers a client. A chosen value stays chosen even if this node forgets it, because a quorum has accepted it. So
   * the answer need not wait for the save, unless this node has just voted: its own vote may be part of that quorum.
   */
  respond(to: string, response: unknown): void {
    this.put(this.hasVoted ? { kind: "respond", to, response } : { kind: "respond", to, response, beforeSave: true });
  }

  /** Sets a timer, or resets it. */
  setTimer(name: Timer, delayMs: number): void {
    const got = typeof delayMs === "number" ? Number.isNaN(delayMs) && "NaN" : typeof delayMs;
    if (got) throw new Error(`the timer "${name}" needs its delay as a number of milliseconds, but got ${got}`);
    this.put({ kind: "set_timer", name, delayMs });
  }

  /** Cancels a timer. */
  cancelTimer(name: Timer): void {
    this.put({ kind: "cancel_timer", name });
  }

  /** Reports that an incoming message was ignored, and why. `isRoutine` means that a healthy cluster does that too. */
  drop(reason: string, isRoutine = false): void {
    this.put({ kind: "dropped", reason, ...(isRoutine && { isRoutine }) });
  }

  /** Adds an effect. */
  put(effect: BaseEffect | (BaseEffect & Record<string, unknown>)): void {
    this.#effects.push(effect);
  }

  /** Removes and returns the next message that the node has sent to itself. */
  takeOwn(): Typed | undefined {
    return this.#toSelf.shift();
  }

  /** Returns and removes all effects. */
  take(): BaseEffect[] {
    const effects = this.#effects;
    this.#effects = [];
    this.hasVoted = false;
    return effects;
  }
}
