import { sameProposalId } from "../instance/proposal_id.ts";
import type { BaseChain } from "./chain.ts";
import type { Action, BaseEffect, BaseInput, BaseOutside, BaseStore, DurableState } from "./ports.ts";

/**
 * Runs a node: processes all queued inputs, saves the state if it has changed and a message depends on it, and then
 * sends.
 *
 * This is the only place that enforces save-before-send. Inputs queue up during a save and share the next one (group
 * commit). If a save fails, the node stops without sending the messages that depended on it.
 */
export class BaseEffectLoop<State extends DurableState> {
  #inbox: BaseInput[] = [];
  /** The generation of each timer; `null` if it is not set, which is faster than deleting the key. */
  #timers = new Map<string, number | null>();
  #timerCount = 0;
  #lastSaved: State;
  #saving = false;
  #stopped = false;

  /** Restore the node first. Its state must be the one in the store. */
  constructor(
    readonly node: Pick<BaseChain, "step" | "takeEffects"> & { save(): State },
    readonly store: BaseStore<State>,
    readonly outside: BaseOutside,
  ) {
    this.#lastSaved = node.save();
  }

  /** Whether the node has stopped, after `stop` or a failed save. */
  get stopped(): boolean {
    return this.#stopped;
  }

  /** Queues inputs, and processes them unless a save is under way. */
  push(...inputs: BaseInput[]): void {
    this.#inbox.push(...inputs);
    this.#run();
  }

  /** Stops the node. Nothing happens afterwards. */
  stop(): void {
    this.#stopped = true;
    for (const [name, generation] of this.#timers) if (generation !== null) this.outside.cancelTimer(name);
    this.#timers.clear();
  }

  #run(): void {
    while (this.#inbox.length > 0 && !this.#saving && !this.#stopped) {
      const batch = this.#inbox;
      this.#inbox = [];
      for (const input of batch) this.node.step(input);
      this.#flush();
    }
  }

  #flush(): void {
    const effects = this.node.takeEffects();
    // A crash may safely lose state that no message has revealed, so the save is deferred until an effect needs it.
    if (!effects.some(needsSave)) return this.#perform(effects);
    const state = this.node.save();
    if (this.isSame(state, this.#lastSaved)) return this.#perform(effects);
    for (const effect of effects) if (isSafeBefore(effect)) this.#performOne(effect);
    this.#saving = true;
    this.store.save(state, (error) => {
      this.#saving = false;
      if (this.#stopped) return;
      if (error !== null) {
        this.stop();
        return this.outside.stopped(error);
      }
      this.#lastSaved = state;
      this.#perform(effects, isSafeBefore);
      this.#run();
    });
  }

  /** Returns whether two states are the same, so that a save can be skipped. */
  protected isSame(a: State, b: State): boolean {
    return sameDurableState(a, b);
  }

  #perform(effects: readonly BaseEffect[], isDone?: (effect: BaseEffect) => boolean): void {
    for (const effect of effects) {
      if (this.#stopped) return;
      if (!isDone?.(effect)) this.#performOne(effect);
    }
  }

  #performOne(given: BaseEffect): void {
    const effect = given as Action;
    switch (effect.kind) {
      case "send":
        return this.outside.send(effect.to, effect.message);
      case "respond":
        return this.outside.respond(effect.to, effect.response);
      case "set_timer":
        return this.#setTimer(effect.name, effect.delayMs);
      case "cancel_timer":
        // There is nothing to do if the timer is neither set nor waiting in the inbox.
        if (this.#inbox.length === 0 && !this.#timers.get(effect.name)) return;
        this.#forgetTimer(effect.name);
        return this.outside.cancelTimer(effect.name);
      default:
        return this.outside.announce(given);
    }
  }

  #setTimer(name: string, delayMs: number): void {
    this.#forgetTimer(name);
    const generation = ++this.#timerCount;
    this.#timers.set(name, generation);
    this.outside.setTimer(name, delayMs, () => {
      if (this.#timers.get(name) !== generation) return;
      this.#timers.set(name, null);
      this.push({ kind: "timer", name });
    });
  }

  /**
   * A timer may expire during a save, after the node has reset or cancelled it. Its input is then stale, and is
   * removed.
   */
  #forgetTimer(name: string): void {
    this.#timers.set(name, null);
    if (this.#inbox.length > 0) {
      this.#inbox = this.#inbox.filter((input) => input.kind !== "timer" || input.name !== name);
    }
  }
}

/** Snapshots are compared by identity, and accepted values by their IDs. */
export function sameDurableState(a: DurableState, b: DurableState): boolean {
  return a.instanceNumber === b.instanceNumber && a.snapshot === b.snapshot &&
    sameProposalId(a.acceptor.promisedId, b.acceptor.promisedId) &&
    sameProposalId(a.acceptor.acceptedId, b.acceptor.acceptedId);
}

/** Whether the effect requires a save. An accept does even with `beforeSave`, for the proposer's own vote. */
function needsSave(effect: BaseEffect): boolean {
  const { kind, beforeSave, message } = effect as BaseEffect & { readonly message: { readonly type: string } };
  if (kind === "send") return !beforeSave || message.type === "accept";
  return (kind === "respond" || kind === "chosen") && !beforeSave;
}

function isSafeBefore(effect: BaseEffect): boolean {
  return (effect.kind === "send" || effect.kind === "respond") && effect.beforeSave === true;
}
