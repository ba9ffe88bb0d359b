import { FollowingNode } from "../../mod.ts";
import { type Clocks, envOf } from "../../node/clock.ts";
import { EffectLoop } from "../../node/effect_loop.ts";
import type { PeerMessage } from "../../protocol/messages.ts";
import { Journal } from "../../node/log/journal.ts";
import { loadState } from "../../node/log/replay.ts";
import {
  checkInvariants,
  decodeState,
  encodeState,
  type NodeState,
  type Owner,
  StateDamage,
} from "../../node/node_state.ts";
import type { Announcement, Env, Input, NodeOptions, Outside, Store } from "../../node/ports.ts";
import type { ReplicatedValue } from "../../node/replicated_value.ts";
import { SimDisk } from "./disk.ts";
import { type Clock, HostClocks } from "./host_clocks.ts";
import { growingSizes, wholeStateOf } from "./logging.ts";
import { FlowControl } from "../../node/flow/flow_control.ts";
import { FlowLoop } from "../../node/flow/flow_loop.ts";
import { sizeOf } from "./datagram.ts";
import { finiteDisk } from "./finite_disk.ts";
import { SimLogFiles } from "./log_files.ts";
import { Random } from "../../machine/define/random.ts";

/** A class of nodes. */
export type NodeClass = new (options: NodeOptions) => ReplicatedValue;

export type { Clock };

/** The options of a host. */
export interface HostOptions extends Omit<NodeOptions, "env" | "pid"> {
  /** The class of the host's node. */
  readonly nodeClass: NodeClass;
  /** The host's clock drift and offset. */
  readonly clock: Clock;
  /** The seed of the host's random generator. */
  readonly seed: number;
  /** The initial content of the host's disk. */
  readonly initial?: NodeState;
  /** Returns the true simulated time, in milliseconds. */
  readonly trueNow: () => number;
  /**
   * Makes the disk finite, and shares it with another program until this time.
   *
   * @internal
   */
  readonly sharedUntilMs?: number;
  /**
   * Creates the builds of the state machine before that of `createMachine`, oldest first.
   *
   * @internal
   */
  readonly earlierMachines?: readonly NodeOptions["createMachine"][];
  /** Called when a save begins. */
  readonly saving: () => void;
  /** Called when a state has become durable. */
  readonly saved?: (state: NodeState) => void;
  /**
   * Whether the host has flow control, as a server does.
   *
   * @internal
   */
  readonly hasFlowControl?: boolean;
  /**
   * Called for a message that flow control sends in another form.
   *
   * @internal
   */
  readonly sent?: (message: PeerMessage) => void;
  /**
   * Called for an announcement of a second node that runs under this name, even if the host is down.
   *
   * @internal
   */
  readonly announcedBy?: (node: ReplicatedValue, effect: Announcement) => void;
}

/** The name of the simulated cluster. */
export const CLUSTER = "sim";

/** @internal */
export const CALL_MS: unique symbol = Symbol("call ms");

/** @internal */
export const BUILD: unique symbol = Symbol("build");

/** A simulated host with a disk, a clock and, while it is up, the real node and effect loop. */
export class Host {
  /** The simulated disk. */
  readonly disk: SimDisk = this.createDisk();
  /**
   * Its segments and journals.
   *
   * @internal
   */
  readonly files: SimLogFiles = new this.filesClass(this.disk, () => this.owner, () => this.options.saving());
  /** The random numbers for the node and its faults. */
  readonly random: Random;
  /** The node; `null` while the host is down. */
  node: ReplicatedValue | null = null;
  /** Why the node refuses to start, if it does. */
  refusal: string | null = null;
  /** Whether the process is paused. */
  paused = false;
  /** Whether the node was removed. It returns only if the operator lets it join. */
  retired = false;
  /** Whether the node joins an existing cluster. */
  joins: boolean;
  /** The state file and the `join` setting to return to, while the host runs without its volume. */
  volume: { readonly durable: string | null; readonly joins: boolean } | null = null;
  /** The initial members that its configuration names. */
  founders: ReadonlyMap<string, string>;
  /** The node's configured address. Datagrams are routed by name, as if every peer had heard from it. */
  address: string;
  /** Whether a copy of its disk is running. */
  isCloned = false;
  /** Performs the effects of the node. */
  readonly outside: Outside;
  /**
   * If set, every run of the state machine takes this long, all of it in its first update.
   *
   * @internal
   */
  [CALL_MS]: number | null = null;
  /**
   * The number of the installed build of the state machine.
   *
   * @internal
   */
  [BUILD] = 0;
  #backlog: Input[] = [];
  /** The messages of a step in which a command was slow. They leave when the node takes its next input. */
  #held: Parameters<Outside["send"]>[] | null = null;
  #loop: EffectLoop | null = null;
  #starts = 0;
  readonly #clocks: HostClocks;

  /** `outside` performs the effects of the node. */
  constructor(readonly options: HostOptions, outside: Outside) {
    this.founders = options.founders;
    this.address = options.address ?? options.founders.get(options.name) ?? "";
    const send: Outside["send"] = (to, message) => {
      if (this.#held !== null) return void this.#held.push([to, message]);
      outside.send(to, message);
    };
    const setTimer: Outside["setTimer"] = (name, delayMs, fire) =>
      outside.setTimer(name, delayMs, name === "index slice" ? () => this.#runWithoutAdvancingTime(fire) : fire);
    this.outside = { ...outside, send, setTimer };
    this.random = new Random(options.seed, 7);
    this.#clocks = new HostClocks(options.clock, () => this.options.trueNow());
    this.joins = options.join ?? false;
    if (options.initial !== undefined) this.disk.durable = encodeState(options.initial, this.owner);
  }

  /** The node's name. */
  get name(): string {
    return this.options.name;
  }

  /** The owner of the state on its disk. */
  get owner(): Owner {
    return { name: this.name, cluster: CLUSTER };
  }

  /** The speed of the host's clock. */
  get clockRate(): number {
    return this.#clocks.rate;
  }

  /** The reading of the host's monotonic clock, in milliseconds. */
  get clockMs(): number {
    return this.#clocks.monotonicMs;
  }

  /** The reading of the host's wall clock, in milliseconds. */
  get wallMs(): number {
    return this.#clocks.wallMs;
  }

  /** Whether the host is suspended, which stops its monotonic clock. */
  get isSuspended(): boolean {
    return this.#clocks.isSuspended;
  }

  /** Changes the speed of the clock. Timers that are already set are not affected. */
  skew(rate: number): void {
    this.#clocks.skew(rate);
  }

  /** Sets the wall clock forward, or back if `byMs` is negative. The other clock is not affected. */
  setWallClock(byMs: number): void {
    this.#clocks.setWallClock(byMs);
  }

  /** Whether the node is running. It may be paused. */
  get up(): boolean {
    return this.node !== null;
  }

  /** Starts the node from its disk. The node stays down if it cannot use the state. */
  start(): void {
    try {
      this.#startNode(this.load(this.disk.durable));
    } catch (error) {
      // An undamaged file must be readable.
      if (!(error instanceof StateDamage) || !this.disk.rotten) throw error;
      this.refusal = error.message;
    }
  }

  #startNode(saved: NodeState | null): void {
    const node = this.#createNode(this.createEnv({ monotonicMs: () => this.clockMs, wallMs: () => this.wallMs }));
    let journal = this.#journalOf(node);
    const state = saved && (journal?.load(saved, this.#scratchState()) ?? saved);
    this.node = node;
    this.disk.hasRottenJournal = false;
    this.#starts++;
    if (state !== null) node.restore(state);
    // Like the real server, save before sending anything.
    if (node.membership.voter.storageId !== state?.memory) {
      this.disk.durable = encodeState(wholeStateOf(node), this.owner);
      journal = this.#journalOf(node);
    } else if (journal !== null) {
      journal.save(node.save(), () => {});
      while (this.disk.writing !== null && !this.disk.hung) this.disk.complete();
    }
    this.#loop = this.createLoop(node, journal === null ? this.store() : this.#observed(journal));
    this.#loop.push({ kind: "start" });
  }

  #createNode(env: Env): ReplicatedValue {
    const { nodeClass, earlierMachines, sizes, runWithin } = this.options;
    const build = this[BUILD];
    const createMachine = earlierMachines?.[build] ?? this.options.createMachine;
    return new nodeClass({
      ...this.options,
      ...(createMachine && { createMachine, sourceHash: build }),
      ...(createMachine && sizes && { sizes: growingSizes(sizes, () => this.node?.state.contents.weight ?? 0) }),
      ...(runWithin && { runWithin: (limitMs, run) => this.#runMachine(limitMs, run) }),
      ...(this.options.sharedUntilMs !== undefined && finiteDisk(this)),
      ...{ join: this.joins, founders: this.founders, address: this.address, env, pid: this.#starts + 1 },
    });
  }

  /** Returns an empty state for replaying a journal. It has the limits that the class of the node gives it. */
  #scratchState(): ReplicatedValue["state"] {
    return this.#createNode({ now: () => 0, random: () => 0 }).state;
  }

  #journalOf(node: ReplicatedValue): Journal | null {
    return this.options.logsChanges ? new this.journalClass(node, this.files, this.outside.stopped) : null;
  }

  /** Slices of an index are so frequent that a node would hardly run if they were as often slow as commands are. */
  #runWithoutAdvancingTime(run: () => void): void {
    const callMs = this[CALL_MS];
    this[CALL_MS] = 0;
    run();
    this[CALL_MS] = callMs;
  }

  #runMachine(limitMs: number, run: (elapsedMs: () => number) => void): number | null {
    const callMs = this[CALL_MS];
    const tookMs = this.options.runWithin!(limitMs, callMs === null ? run : () => run(() => callMs));
    const ms = tookMs === Infinity ? tookMs : callMs ?? tookMs;
    if (ms !== 0) this.#held ??= [];
    return ms;
  }

  /**
   * Whether a slow command holds the node's messages back, so that a storm should pause it.
   *
   * @internal
   */
  get isBusy(): boolean {
    return this.#held !== null && !this.paused;
  }

  #sendHeld(): void {
    const held = this.#held ?? [];
    this.#held = null;
    for (const [to, message] of held) this.outside.send(to, message);
  }

  /** Passes inputs to the node, or keeps them while it is paused. */
  push(...inputs: Input[]): void {
    if (this.paused) return void this.#backlog.push(...inputs);
    if (this.#held !== null) this.#sendHeld();
    this.#loop?.push(...inputs);
  }

  /** Pauses the node. */
  pause(): void {
    this.paused = true;
  }

  /** Pauses the node and its monotonic clock. */
  suspend(): void {
    this.paused = true;
    this.#clocks.suspend();
  }

  /** Ends a suspension and returns its duration in milliseconds. Only the wall clock has advanced. */
  wake(): number {
    return this.#clocks.wake();
  }

  /** Resumes the node and delivers its queued inputs in one batch. */
  resume(): void {
    this.paused = false;
    this.#sendHeld();
    const backlog = this.#backlog;
    this.#backlog = [];
    if (backlog.length > 0) this.#loop?.push(...backlog);
  }

  /** Crashes the host. `saved` decides whether the pending save survives; by default that is random. */
  crash(saved?: boolean): void {
    this.#loop?.stop();
    this.#loop = this.#held = null;
    this.node = null;
    this.wake();
    this.paused = false;
    this.#backlog = [];
    this.disk.crash(this.random, saved);
    this.files.crash(this.random);
  }

  /** Crashes the host and clears its disk. */
  wipe(): void {
    this.crash(false);
    this.disk.durable = null;
    this.disk.beforeRot = null;
    this.files.wipe();
    this.refusal = null;
  }

  /**
   * Whether a save or a segment is not durable yet.
   *
   * @internal
   */
  get isWriting(): boolean {
    return this.disk.writing !== null || this.files.isWriting;
  }

  /**
   * Makes the pending save or the pending segment durable. If there are both, the other one is scheduled again.
   *
   * @internal
   */
  completeWrite(): void {
    const { disk, files } = this;
    if (disk.hung) return;
    const hasBoth = disk.writing !== null && files.isWriting;
    if (hasBoth ? this.random.chance(0.3) : files.isWriting) files.complete();
    else disk.complete();
    if (hasBoth) this.options.saving();
  }

  /**
   * The durable state with the keys from its log, as an operator's copy of the directory has it.
   *
   * @internal
   */
  get copyOfDisk(): string | null {
    const { disk: { durable }, owner } = this;
    if (durable === null || !this.options.logsChanges) return durable;
    const checkpoint = decodeState(durable, owner);
    if (checkpoint.log === undefined) return durable;
    const chain = this.#scratchState();
    return encodeState({ ...loadState(checkpoint, this.files, chain).state, snapshot: chain.save() }, owner);
  }

  /** @internal */
  protected get journalClass(): typeof Journal {
    return Journal;
  }

  /** @internal */
  protected get filesClass(): typeof SimLogFiles {
    return SimLogFiles;
  }

  /** Creates the host's disk. */
  protected createDisk(): SimDisk {
    return new SimDisk();
  }

  /** Returns the initial state of the node; `null` for a new one. */
  protected load(text: string | null): NodeState | null {
    // The real file has a checksum.
    if (this.disk.beforeRot !== null) throw new StateDamage("damaged", "its checksum is wrong");
    return text === null ? null : decodeState(text, this.owner);
  }

  /** Creates the node's source of time and randomness. */
  protected createEnv(clocks: Clocks): Env {
    return envOf(clocks, () => this.random.unit());
  }

  /** The loop that runs the node. */
  protected createLoop(node: ReplicatedValue, store: Store): EffectLoop {
    if (!this.options.hasFlowControl) return new EffectLoop(node, store, this.outside);
    return new FlowLoop(node, store, this.outside, {
      sizeOf,
      report: (direction, _peer, message) => direction === "sent" && this.options.sent?.(message),
      flowClass: this.flowClass,
    });
  }

  /** @internal */
  protected get flowClass(): typeof FlowControl {
    return FlowControl;
  }

  /** Creates a store backed by the simulated disk. */
  protected store(): Store {
    return this.#observed({
      save: (state, done) => {
        checkInvariants(state);
        // Saved states are immutable, so encoding can wait.
        this.disk.save(() => encodeState(state, this.owner), done);
        this.options.saving();
      },
    });
  }

  #observed(store: Store): Store {
    return {
      save: (state, done) =>
        store.save(state, (error) => {
          this.options.saved?.(state);
          done(error);
        }),
    };
  }
}

/** The default class of nodes. */
export const DEFAULT_NODE: NodeClass = FollowingNode;
