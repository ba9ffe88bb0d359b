import type { EffectLoop } from "../node/effect_loop.ts";
import type { PeerMessage } from "../node/messages.ts";
import { encodeState } from "../node/node_state.ts";
import type { Effect, Input, Outside, Store } from "../node/ports.ts";
import type { ReplicatedValue } from "../service/replicated_value.ts";
import { worldOf } from "../sim/world/cluster.ts";
import { Host, type HostOptions } from "../sim/world/host.ts";
import { emptyState, later, type MachineState, resume, stateOf } from "./machine_state.ts";
import type { Model } from "./model.ts";
import { memoryOf } from "./names.ts";

/** A sent message. */
export interface Sent {
  /** The receiver. */
  readonly to: string;
  /** Its text. */
  readonly message: PeerMessage;
}

/** The result of an input. */
export interface Outcome {
  /** The new state, or the old one if the node has thrown. */
  readonly state: MachineState;
  /** The sent messages. */
  readonly sent: readonly Sent[];
  /** The learned decisions. */
  readonly learned: readonly Extract<Effect, { kind: "chosen" }>[];
  /** The number of saves that began. */
  readonly saves: number;
  /** The exception, if there was one. */
  readonly error: string | null;
}

/** An input of a machine. */
export type Happening =
  | Extract<Input, { kind: "message" | "timer" }>
  /** It crashes, and restarts from its disk. */
  | { readonly kind: "restart" }
  /** It loses its disk, and restarts with an empty one that has this name. */
  | { readonly kind: "wipe"; readonly memory: string }
  /** Time passes, in milliseconds. */
  | { readonly kind: "tick"; readonly forMs: number };

/** Longer than any delay in a strategy, in milliseconds. So no node ever waits. */
const STEP_MS = 1000;

/**
 * One machine of the simulator, with the real node and the real effect loop. It can be put into any earlier state.
 *
 * Whatever a state omits must not influence the machine. This holds for delays, because more time passes between two inputs, and for
 * timers, because the search decides when they fire.
 */
export class Machine {
  #host: Host;
  #hostClass: typeof Host;
  #options: HostOptions;
  #nowMs = 0;
  #silent = false;
  #savesLeft = Infinity;
  #saves = 0;
  #sent: Sent[] = [];
  #learned: Outcome["learned"][number][] = [];
  /** The result of the first start. */
  readonly first: Outcome;

  /** Starts the machine. `name` is a node of the model. */
  constructor(name: string, { cluster, subject }: Model) {
    const { hosts, hostClass = Host } = worldOf(cluster, subject);
    const options = hosts.find((host) => host.name === name)!;
    const initial = options.initial ?? emptyState(options.founders, memoryOf(name, 0));
    const isResuming = () => this.#silent;
    this.#hostClass = class extends hostClass {
      protected override createLoop(node: ReplicatedValue, store: Store): EffectLoop {
        // The machine assumes that it has saved what is on its disk.
        if (isResuming()) store.save(node.save(), () => {});
        return super.createLoop(node, store);
      }
    };
    this.#options = { ...options, initial, trueNow: () => this.#nowMs, saving: () => this.#saving() };
    this.#host = this.#newHost();
    this.#host.start();
    this.first = this.#end();
  }

  /**
   * Applies an input to a state. With `saves`, the machine crashes when this many saves have finished and another one has begun, and then
   * restarts.
   */
  run(from: MachineState, happening: Happening, saves: number | null = null): Outcome {
    if (happening.kind === "tick") {
      this.#begin();
      return this.#outcome(later(from, happening.forMs));
    }
    this.#resume(from);
    this.#savesLeft = saves ?? Infinity;
    try {
      if (happening.kind === "restart") this.#restart();
      else if (happening.kind === "wipe") this.#wipe(happening.memory);
      else this.#host.push(happening);
      if (saves !== null) this.#restart();
      return this.#end();
    } catch (error) {
      return { ...this.#outcome(from), error: error instanceof Error ? error.message : String(error) };
    }
  }

  /** The node after the last input. */
  get #node(): ReplicatedValue {
    const { node, name, refusal } = this.#host;
    if (node === null) throw new Error(`node ${name} refuses to start: ${refusal}`);
    return node;
  }

  #restart(): void {
    this.#host.crash(false);
    this.#savesLeft = Infinity;
    this.#host.start();
  }

  #wipe(memory: string): void {
    this.#host.wipe();
    this.#host.disk.durable = encodeState(emptyState(this.#options.founders, memory), this.#host.owner);
    this.#host.start();
  }

  /** Restores the state, and discards the effects of starting. */
  #resume(from: MachineState): void {
    this.#silent = true;
    this.#savesLeft = Infinity;
    this.#host = this.#newHost();
    this.#host.disk.durable = from.disk;
    this.#host.start();
    this.#host.disk.durable = from.disk;
    this.#begin();
    resume(this.#node, from, this.#nowMs);
    // These effects were already handled.
    this.#node.takeEffects();
    this.#silent = false;
  }

  /** Each run uses a new machine, and so the same random numbers. */
  #newHost(): Host {
    return new this.#hostClass(this.#options, this.#outside());
  }

  #begin(): void {
    this.#nowMs += STEP_MS;
    this.#saves = 0;
    this.#sent = [];
    this.#learned = [];
  }

  #end(): Outcome {
    return this.#outcome(stateOf(this.#node, this.#host.disk.durable!, this.#nowMs));
  }

  #outcome(state: MachineState): Outcome {
    return { state, sent: this.#sent, learned: this.#learned, saves: this.#saves, error: null };
  }

  #saving(): void {
    this.#saves++;
    if (this.#savesLeft-- > 0) this.#host.disk.complete();
  }

  #outside(): Outside {
    return {
      send: (to, message) => {
        // What nodes say about themselves matters only to a chain whose version changes.
        if (!this.#silent && !("hello" in message)) this.#sent.push({ to, message });
      },
      respond: () => {},
      setTimer: () => {},
      cancelTimer: () => {},
      announce: (effect) => {
        if (effect.kind === "chosen" && !this.#silent) this.#learned.push(effect);
      },
      stopped: (error) => {
        throw error;
      },
    };
  }
}
