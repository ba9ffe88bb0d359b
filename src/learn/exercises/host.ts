import { BaseEffectLoop } from "../../paxos/chain/effect_loop.ts";
import type { Typed } from "../../paxos/chain/messages.ts";
import { BaseOutbox } from "../../paxos/chain/outbox.ts";
import type { BaseEffect, BaseEnv, BaseInput, BaseOutside, DurableState } from "../../paxos/chain/ports.ts";
import { MalformedAnswer } from "./answer.ts";
import { type Entry, type ExerciseChain, SETTINGS } from "./exercise_chain.ts";
import type { NodeClass } from "./parts.ts";
import type { Plan } from "./plan.ts";
import type { Message } from "./run.ts";

type State = DurableState<Entry, readonly Entry[]>;

/** A node that calls its host more often than this for one input is taken to be in a loop. */
const MAX_ACTIONS = 1000;

/** What a simulated host needs from the simulation. */
export interface HostEnvironment extends BaseOutside {
  /** Called as the node sends a message, also to itself. */
  observe(node: ExerciseChain, message: Message): void;
}

/** Reports a node's effects as it makes them. `act` counts each one. */
class WatchedOutbox extends BaseOutbox {
  readonly #node: ExerciseChain;
  readonly #act: () => void;
  readonly #surroundings: HostEnvironment;

  constructor(node: ExerciseChain, act: () => void, surroundings: HostEnvironment) {
    super(node.name);
    this.#node = node;
    this.#act = act;
    this.#surroundings = surroundings;
  }

  override put(effect: BaseEffect): void {
    this.#act();
    super.put(effect);
  }

  override send(to: string, message: Typed, beforeSave?: boolean): void {
    this.#act();
    if (!this.#node.voters.includes(to) || typeof message?.type !== "string") {
      throw new MalformedAnswer(`send(to, message) needs the name of a node, and a message with a type`);
    }
    this.#surroundings.observe(this.#node, message as Message);
    super.send(to, message, beforeSave);
  }
}

/** A simulated host, with a disk that survives crashes and saves at once. */
export class Host {
  /** `null` while the host is down. */
  node: ExerciseChain | null = null;
  #loop: BaseEffectLoop<State> | null = null;
  #disk: State;
  #actionsForInput = 0;
  /** How often the node has called its host in the whole run. */
  work: number = 0;

  constructor(
    readonly name: string,
    readonly env: BaseEnv,
    readonly surroundings: HostEnvironment,
    readonly plan: Plan,
  ) {
    const { lastNumber = 0 } = plan;
    const promisedId = lastNumber === 0 ? null : { number: lastNumber, node: name };
    this.#disk = { instanceNumber: 0, snapshot: [], acceptor: { promisedId, acceptedId: null, acceptedValue: null } };
  }

  start(Node: NodeClass): void {
    const act = () => this.#countAction();
    const { surroundings } = this;
    const env = { now: () => (act(), this.env.now()), random: () => (act(), this.env.random()) };
    const node = new Node({ name: this.name, env, settings: SETTINGS, voters: this.plan.nodes });
    const out = new WatchedOutbox(node, act, surroundings);
    const offerSoon = node.offerSoon.bind(node);
    Object.assign(node, { out, offerSoon: () => (act(), offerSoon()) });
    node.restore(this.#disk);
    const save = (state: State, done: (error: null) => void) => {
      this.#disk = state;
      done(null);
    };
    this.node = node;
    this.#loop = new BaseEffectLoop<State>(node, { save }, surroundings);
    this.push({ kind: "start" });
  }

  /**
   * Stops the node. With `hasSavedAll`, the disk gets its whole state, because a node is allowed to save more than it
   * must.
   */
  crash(hasSavedAll: boolean): void {
    if (hasSavedAll) this.#disk = this.node!.save();
    this.#loop?.stop();
    this.node = this.#loop = null;
  }

  get isMaster(): boolean {
    this.#actionsForInput = 0;
    return Boolean(this.node?.isMaster);
  }

  push(input: BaseInput): void {
    this.handle(() => this.#loop?.push(input));
  }

  /** Runs one input of the node. */
  handle(input: () => void): void {
    this.#actionsForInput = 0;
    input();
  }

  #countAction(): void {
    this.work++;
    if (++this.#actionsForInput <= MAX_ACTIONS) return;
    throw new MalformedAnswer(
      `${this.name} used this.out, this.env or offerSoon ${MAX_ACTIONS} times for one input, so it is in a loop. ` +
        "Time stands still while your code runs: wait with this.out.setTimer",
    );
  }
}
