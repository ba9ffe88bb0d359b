import type { EffectLoop } from "../../node/effect_loop.ts";
import type { PeerMessage } from "../../protocol/messages.ts";
import { encodeState } from "../../node/node_state.ts";
import type { Effect, Input, Outside, Store } from "../../node/ports.ts";
import type { ReplicatedValue } from "../../node/replicated_value.ts";
import { worldOf } from "../world/cluster.ts";
import { Host, type HostOptions } from "../world/host.ts";
import { advanceTime, emptyState, type HostState, resume, stateOf } from "./host_state.ts";
import type { Model } from "./model.ts";

export interface Sent {
  readonly to: string;
  readonly message: PeerMessage;
}

/** The result of applying one input to a host. */
export interface Outcome {
  /** The new state, or the old one if the node has thrown. */
  readonly state: HostState;
  readonly sent: readonly Sent[];
  readonly learned: readonly Extract<Effect, { kind: "chosen" }>[];
  /** The number of saves that began. */
  readonly saves: number;
  /** The message of the exception that the node threw, if any. */
  readonly error: string | null;
}

export type HostInput =
  | Extract<Input, { kind: "message" | "timer" }>
  /** The host crashes and restarts from its disk. */
  | { readonly kind: "restart" }
  /** The host restarts with an empty disk whose storage ID is `memory`. */
  | { readonly kind: "wipe"; readonly memory: string }
  | { readonly kind: "tick"; readonly forMs: number };

/** Virtual time between inputs. It exceeds every strategy's delay, so no node is ever backing off. */
const STEP_MS = 1000;

/**
 * Runs a simulated host, with the real node and effect loop, from any recorded state.
 *
 * Nothing that `HostState` omits may affect behaviour. Delays cannot, because they elapse between inputs, and timers
 * cannot, because the search decides when they fire.
 */
export class HostRunner {
  #host: Host;
  #hostClass: typeof Host;
  #options: HostOptions;
  #nowMs = 0;
  #isResuming = false;
  #savesLeft = Infinity;
  #saves = 0;
  #sent: Sent[] = [];
  #learned: Outcome["learned"][number][] = [];
  /** The result of the first start. */
  readonly first: Outcome;

  constructor(name: string, { cluster, subject }: Model) {
    const { hosts, hostClass = Host } = worldOf(cluster, subject);
    const options = hosts.find((host) => host.name === name)!;
    const isResuming = () => this.#isResuming;
    this.#hostClass = class extends hostClass {
      protected override createLoop(node: ReplicatedValue, store: Store): EffectLoop {
        // Prime the store, so that it treats the restored state as already saved.
        if (isResuming()) store.save(node.save(), () => {});
        return super.createLoop(node, store);
      }
    };
    this.#options = { ...options, trueNow: () => this.#nowMs, saving: () => this.#saving() };
    this.#host = this.#newHost();
    this.#host.start();
    this.first = this.#end();
  }

  /** Applies an input to a state. If `saves` is set, the host crashes and restarts after that many saves finish. */
  run(from: HostState, input: HostInput, saves: number | null = null): Outcome {
    if (input.kind === "tick") {
      this.#begin();
      return this.#outcome(advanceTime(from, input.forMs));
    }
    this.#resume(from);
    this.#savesLeft = saves ?? Infinity;
    try {
      if (input.kind === "restart") this.#restart();
      else if (input.kind === "wipe") this.#wipe(input.memory);
      else this.#host.push(input);
      if (saves !== null) this.#restart();
      return this.#end();
    } catch (error) {
      return { ...this.#outcome(from), error: error instanceof Error ? error.message : String(error) };
    }
  }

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

  #wipe(storageId: string): void {
    this.#host.wipe();
    this.#host.disk.durable = encodeState(emptyState(this.#options.founders, storageId), this.#host.owner);
    this.#host.start();
  }

  /** Restores the state, and discards the effects of starting. */
  #resume(from: HostState): void {
    this.#isResuming = true;
    this.#savesLeft = Infinity;
    this.#host = this.#newHost();
    this.#host.disk.durable = from.disk;
    this.#host.start();
    this.#host.disk.durable = from.disk;
    this.#begin();
    resume(this.#node, from, this.#nowMs);
    // These effects were already handled.
    this.#node.takeEffects();
    this.#isResuming = false;
  }

  /** Each run gets a fresh host, so it draws the same random numbers. */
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

  #outcome(state: HostState): Outcome {
    return { state, sent: this.#sent, learned: this.#learned, saves: this.#saves, error: null };
  }

  #saving(): void {
    this.#saves++;
    if (this.#savesLeft-- > 0) this.#host.disk.complete();
  }

  #outside(): Outside {
    return {
      send: (to, message) => {
        // The models leave out heartbeats, which carry no votes or decisions.
        if (!this.#isResuming && message.type !== "hello") this.#sent.push({ to, message });
      },
      respond: () => {},
      setTimer: () => {},
      cancelTimer: () => {},
      announce: (effect) => {
        if (effect.kind === "chosen" && !this.#isResuming) this.#learned.push(effect);
      },
      stopped: (error) => {
        throw error;
      },
    };
  }
}
