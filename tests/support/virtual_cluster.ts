// A deterministic cluster for scenario tests, with a virtual clock and a scriptable network and disks. Datagrams and
// saves pass through the real codecs.
import { FlowLoop } from "../../src/node/flow/flow_loop.ts";
import { EffectLoop } from "../../src/node/effect_loop.ts";
import type { Entry } from "../../src/store/entry.ts";
import type { ClientRequest, ClientResponse, ClientUpdate } from "../../src/protocol/requests.ts";
import { Journal } from "../../src/node/log/journal.ts";
import type { PeerMessage } from "../../src/protocol/messages.ts";
import { encodeState, type NodeState } from "../../src/node/node_state.ts";
import {
  type Announcement,
  DEFAULT_SETTINGS,
  type NodeOptions,
  type Outside,
  type Settings,
  type Store,
} from "../../src/node/ports.ts";
import { randomId } from "../../src/node/membership/storage_id.ts";
import type { ReplicatedValue } from "../../src/node/replicated_value.ts";
import { PlainNode } from "../../src/mod.ts";
import { EventQueue } from "../../src/sim/world/event_queue.ts";
import { utf8Bytes } from "../../src/store/limits.ts";
import {
  decodeDatagram,
  encodePeerMessage,
  encodeRequests,
  encodeResponses,
} from "../../src/protocol/wire/datagram.ts";
import type { Scheduler } from "./scheduler.ts";
import { bootstrappedStates } from "../../src/sim/world/bootstrap.ts";
import { formatAnnouncement, formatMessage, formatResult, formatState } from "./story.ts";
import { fileOf, VirtualDisks } from "./virtual_disks.ts";
import { ChainState } from "../../src/store/chain_state.ts";
import { Members } from "../../src/store/members.ts";

export interface ClusterOptions extends
  Partial<
    Pick<
      NodeOptions,
      "createMachine" | "maxSessions" | "recalls" | "logsChanges" | "datesChanges" | "sizes" | "program"
    >
  > {
  /** The initial members. */
  readonly nodes?: readonly string[];
  /** Whether the cluster starts bootstrapped and running (the default). Otherwise the test starts each node. */
  readonly founded?: boolean;
  readonly nodeClass?: new (options: NodeOptions) => ReplicatedValue;
  readonly settings?: Partial<Settings>;
  /** One-way network delay. */
  readonly latencyMs?: number;
  readonly seed?: number;
  /** Which hosts run flow control, as servers do. By default none, so that tests see whole messages. */
  readonly hasFlowControl?: (name: string) => boolean;
  /** A node's wall clock at virtual time 0. */
  readonly wallMs?: (name: string) => number;
}

/** The responses to one request so far. */
export type Answers = ClientResponse[];

/** A cluster whose time advances only in `run` and `runUntil`. */
export class VirtualCluster {
  nowMs = 0;
  /** A line for each save, datagram, decision, timer and answer, in order. */
  readonly trace: string[] = [];
  readonly disks: VirtualDisks = new VirtualDisks(() => new ChainState(new Members([]), this.options.maxSessions));
  /** Every entry that any node has learned. Conflicting entries for one instance throw. */
  readonly chain: Map<number, Entry> = new Map();
  /** The final message of each node that stopped because it was removed or replaced. */
  readonly retired: Map<string, string> = new Map();
  /** Called for every datagram; return true to drop it. */
  isLost: (from: string, to: string, message: PeerMessage) => boolean = () => false;
  /** Returns how long a message of this size takes. */
  delayMs: (from: string, to: string, bytes: number) => number = () => this.options.latencyMs ?? 1;
  /** Called for every client response. */
  answered: (response: ClientResponse) => void = () => {};
  /** Decides the outcome of each save. */
  saveFate: (name: string) => "done" | "fails" | "hangs" = () => "done";
  saveMs = 0;
  /** Per-node overrides of `saveMs`. */
  readonly saveMsOf: Map<string, number> = new Map();
  readonly founders: ReadonlyMap<string, string>;
  readonly settings: Settings;

  #events = new EventQueue<() => void>();
  #hosts = new Map<string, { readonly node: ReplicatedValue; readonly loop: EffectLoop }>();
  /** Zombies: hosts that keep running after their node has moved to another host. */
  #zombies = new Map<string, { readonly node: ReplicatedValue; readonly loop: EffectLoop }>();
  #cuts = new Set<string>();
  #busyUntilMs = new Map<string, number>();
  #answers = new Map<string, Answers>();
  /** The time of the last line of the trace. Formatting it takes longer than the rest of a line. */
  #stamp = { atMs: NaN, text: "" };
  #count = 0;
  #seed: number;

  constructor(readonly options: ClusterOptions = {}) {
    const { nodes = ["A", "B", "C"], founded = true, createMachine, settings, seed = 1 } = options;
    this.#seed = seed;
    this.settings = { ...DEFAULT_SETTINGS, followersCountVotes: true, ...settings };
    this.founders = new Map(nodes.map((name) => [name, name]));
    if (!founded) return;
    for (const [name, state] of bootstrappedStates(nodes, createMachine)) this.disks.set(name, fileOf(name, state));
    for (const name of nodes) this.start(name);
  }

  // Hosts.

  /**
   * Writes the state files of all initial members, as the first `paxos serve` on one host does. Only the named nodes
   * run from that directory.
   */
  writeSiblingFiles(names: Iterable<string> = this.founders.keys()): void {
    const { founders, settings, options: { createMachine } } = this;
    const env = { now: () => this.nowMs, random: () => this.random() };
    const siblings = [...founders].map(([name, address]) => {
      return { name, address, memory: randomId(env), firstInstance: 1 };
    });
    for (const name of names) {
      const empty = new PlainNode({ name, founders, env, settings, ...(createMachine && { createMachine }) }).save();
      const { memory } = siblings.find((sibling) => sibling.name === name)!;
      this.disks.set(name, fileOf(name, { ...empty, memory, bootstrap: { firstInstance: 1, siblings } }));
    }
  }

  /** Starts a node from its saved state, if any. */
  start(name: string, options: Partial<NodeOptions> = {}): void {
    const { nodeClass = PlainNode, nodes: _, ...rest } = this.options;
    const { wallMs } = this.options;
    const env = {
      now: () => this.nowMs,
      random: () => this.random(),
      ...(wallMs && { wallNow: () => wallMs(name) + this.nowMs }),
    };
    const node = new nodeClass({
      logsChanges: true,
      ...rest,
      founders: this.founders,
      address: name,
      name,
      env,
      ...options,
      settings: this.settings,
    });
    const timers = new Map<string, object>();
    const stateFile: Store = {
      save: (state, done) => {
        const fate = this.saveFate(name);
        if (fate === "fails") done(new Error("the disk is full"));
        if (fate !== "done") return;
        const file = fileOf(name, state);
        const saveMs = this.saveMsOf.get(name) ?? this.saveMs;
        const finish = () => {
          node.membership.heartbeats.saveTimes.add(saveMs);
          if (journal === null) this.disks.set(name, file);
          else journal.save(state, () => {});
          this.#record(`${name} saves ${formatState(state)}`);
          done(null);
        };
        if (saveMs === 0) finish();
        else this.schedule(saveMs, () => this.#hosts.get(name)?.loop === loop && finish());
      },
    };
    const saved = this.disks.checkpointOf(name);
    if (saved === null) this.disks.set(name, fileOf(name, wholeStateOf(node)));
    const journal = node.options.logsChanges ? new Journal(node, this.disks.logOf(name), () => {}) : null;
    if (saved !== null) node.restore(journal?.load(saved, this.disks.createChain()) ?? saved);
    const outside: Outside = {
      send: (to, message) => this.#whenIdle(name, () => this.#transmit(name, to, message)),
      respond: (_to, response) => this.#whenIdle(name, () => this.#respond(response)),
      setTimer: (timer, delayMs, fire) => {
        const ticket = {};
        timers.set(timer, ticket);
        const wake = () => {
          if (timers.get(timer) !== ticket) return;
          this.#record(`${name} wakes up to ${timer}`);
          fire();
        };
        this.schedule(delayMs, () => this.#whenIdle(name, wake));
      },
      cancelTimer: (timer) => timers.delete(timer),
      announce: (event) => this.#announce(name, event),
      stopped: (error) => {
        this.#hosts.delete(name);
        this.#record(`${name} stops: ${error.message}`);
      },
    };
    const loop: EffectLoop = this.options.hasFlowControl?.(name)
      ? new FlowLoop(node, stateFile, outside, {
        sizeOf: (message) => utf8Bytes(encodePeerMessage(message, { cluster: "test", from: name, leaseWindowMs: 0 })),
        report: () => {},
      })
      : new EffectLoop(node, stateFile, outside);
    this.#hosts.set(name, { node, loop });
    this.#record(`${name} starts`);
    loop.push({ kind: "start" });
  }

  /** Call this in a node's step, to make that take virtual time. Its effects and the next inputs wait meanwhile. */
  block(name: string, ms: number): void {
    this.#busyUntilMs.set(name, Math.max(this.nowMs, this.#busyUntilMs.get(name) ?? 0) + ms);
  }

  #whenIdle(name: string, run: () => void): void {
    const waitMs = (this.#busyUntilMs.get(name) ?? 0) - this.nowMs;
    if (waitMs > 1e-6) this.schedule(waitMs, () => this.#whenIdle(name, run));
    else run();
  }

  /** Stops a node immediately, keeping its disk. */
  crash(name: string): void {
    this.#hosts.get(name)?.loop.stop();
    this.#hosts.delete(name);
    this.#record(`${name} crashes`);
  }

  /** Crashes a node and erases its disk. */
  wipe(name: string): void {
    this.crash(name);
    this.disks.delete(name);
    this.#record(`${name} loses its disk`);
  }

  /** Starts a node on a new host with an empty disk while the old host keeps running. Both receive its messages. */
  move(name: string): void {
    this.#zombies.set(name, this.#hosts.get(name)!);
    this.disks.delete(name);
    this.start(name, { join: true });
  }

  /** Starts a second host under a running node's name, from this state file. */
  startBeside(name: string, disk: string, options: Partial<NodeOptions> = {}): void {
    this.#zombies.set(name, this.#hosts.get(name)!);
    this.disks.set(name, disk);
    this.start(name, options);
  }

  /** Stops the first of two hosts with one name. */
  crashFirst(name: string): void {
    this.#zombies.get(name)!.loop.stop();
    this.#zombies.delete(name);
  }

  /** Fires a timer immediately, as the server does during shutdown. */
  fire(name: string, timer: string): void {
    this.#hosts.get(name)!.loop.push({ kind: "timer", name: timer });
  }

  isUp(name: string): boolean {
    return this.#hosts.has(name);
  }

  node(name: string): ReplicatedValue {
    const host = this.#hosts.get(name);
    if (host === undefined) throw new Error(`node ${name} is not running`);
    return host.node;
  }

  /** Returns a state file of a running node that has all keys, so that it can be used without its segments. */
  exportState(name: string): string {
    return encodeState(wholeStateOf(this.node(name)), { name, cluster: "test" });
  }

  /** All nodes that are up. */
  get nodes(): readonly ReplicatedValue[] {
    return [...this.#hosts.values(), ...this.#zombies.values()].map(({ node }) => node);
  }

  /** The nodes that believe they are master. */
  get masters(): readonly string[] {
    return this.nodes.filter(({ isMaster }) => isMaster).map(({ name }) => name);
  }

  // Clients.

  /** Proposes in a new session. Responses are appended to the returned array as they arrive. */
  propose(name: string, value: string | null, more: Partial<ClientUpdate> = {}, timeoutMs = 5000): Answers {
    const update = { value, session: [this.node(name).instanceNumber, `s${++this.#count}`, 1], ...more } as const;
    return this.request(name, { operation: "propose", requestId: `r${++this.#count}`, update, timeoutMs });
  }

  /** Sends a read. Responses are appended to the returned array as they arrive. */
  get(
    name: string,
    more: { readonly key?: string; readonly local?: boolean; readonly timeoutMs?: number } = {},
  ): Answers {
    return this.request(name, {
      operation: "get",
      requestId: `r${++this.#count}`,
      local: false,
      timeoutMs: 5000,
      ...more,
    });
  }

  /** Sends a request. Retries with the same request ID share one array of responses. */
  request(name: string, request: ClientRequest): Answers {
    const answers = this.#answers.get(request.requestId) ?? [];
    this.#answers.set(request.requestId, answers);
    if (request.operation === "propose") this.#record(`${name} is asked to set ${request.update.value}`);
    for (const text of encodeRequests([request], "test")) {
      const datagram = decodeDatagram(text);
      if (datagram.kind !== "requests") throw new Error(`the codec refuses ${text}: ${JSON.stringify(datagram)}`);
      const inputs = datagram.requests.map((request) => ({ kind: "request", from: "client", request }) as const);
      this.#whenIdle(name, () => this.#hosts.get(name)?.loop.push(...inputs));
    }
    return answers;
  }

  // Time and the network.

  /** Advances virtual time. */
  run(ms: number): void {
    this.runUntil(() => false, ms);
  }

  /** Advances time until the condition holds or the limit passes, and returns whether it holds. */
  runUntil(condition: () => boolean, limitMs = 60_000): boolean {
    const endMs = this.nowMs + limitMs;
    while (!condition()) {
      const { nextMs } = this.#events;
      if (nextMs === null || nextMs > endMs) {
        this.nowMs = endMs;
        return condition();
      }
      this.nowMs = nextMs;
      this.#events.take()!();
    }
    return true;
  }

  /** Hands all pending and future events to a new scheduler, which advances time from now on instead of `run`. */
  runOn(scheduler: Scheduler): void {
    scheduler.nowMs = this.nowMs;
    this.schedule = (delayMs, run) =>
      scheduler.schedule(delayMs, () => {
        this.nowMs = scheduler.nowMs;
        run();
      });
    while (this.#events.nextMs !== null) this.schedule(this.#events.nextMs - this.nowMs, this.#events.take()!);
  }

  /** Drops all datagrams between two nodes, in both directions. */
  cut(a: string, b: string): void {
    this.#cuts.add(`${a} ${b}`).add(`${b} ${a}`);
  }

  /** Cuts a node off from all initial members. */
  isolate(name: string): void {
    for (const other of this.founders.keys()) if (other !== name) this.cut(name, other);
  }

  /** A proposes x and crashes, after its accept has reached B alone. */
  abandonX(afterMs = 10): void {
    this.isLost = (_from, to, { type }) => type === "accepted" || (type === "accept" && to === "C");
    this.propose("A", "x");
    this.run(afterMs);
    this.crash("A");
    this.heal();
  }

  /** Removes all partitions and the loss filter. */
  heal(): void {
    this.#cuts.clear();
    this.isLost = () => false;
  }

  /** Injects a datagram as if `from` had sent it, by default with the recipient's cluster ID. */
  send(from: string, to: string, message: PeerMessage): void {
    const { clusterId } = this.#hosts.get(to)?.node.state ?? {};
    this.#transmit(from, to, { ...(clusterId !== undefined && { clusterId }), ...message });
  }

  #transmit(from: string, to: string, message: PeerMessage): void {
    const text = encodePeerMessage(message, { cluster: "test", from, leaseWindowMs: 0 });
    const datagram = decodeDatagram(text);
    if (datagram.kind !== "peer") throw new Error(`the codec refuses ${text}: ${JSON.stringify(datagram)}`);
    const isLost = this.isLost(from, to, message) || this.#cuts.has(`${from} ${to}`);
    this.#record(`${from} -> ${to} ${formatMessage(message)}${isLost ? " (lost)" : ""}`);
    if (isLost) return;
    this.schedule(this.delayMs(from, to, text.length), () => {
      const input = { kind: "message", from, message: datagram.message } as const;
      this.#whenIdle(to, () => this.#hosts.get(to)?.loop.push(input));
      if (this.#zombies.has(to)) this.#whenIdle(to, () => this.#zombies.get(to)?.loop.push(input));
    });
  }

  /** A seeded uniform number in [0, 1). */
  random(): number {
    this.#seed = (this.#seed + 0x6d2b79f5) | 0;
    let mixed = Math.imul(this.#seed ^ (this.#seed >>> 15), this.#seed | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  }

  schedule(delayMs: number, run: () => void): void {
    this.#events.add(this.nowMs + delayMs, run);
  }

  #respond(response: ClientResponse): void {
    for (const text of encodeResponses([response], "test")) {
      const datagram = decodeDatagram(text);
      if (datagram.kind !== "responses") throw new Error(`the codec refuses ${text}: ${JSON.stringify(datagram)}`);
      this.#answers.get(response.requestId)?.push(...datagram.responses);
    }
    this.answered(response);
    this.#record(`${response.node} answers ${formatResult(response)}`);
  }

  #announce(name: string, event: Announcement): void {
    this.#record(`${name} ${formatAnnouncement(event)}`);
    if (event.kind === "retired") {
      this.retired.set(name, event.text);
      const zombie = this.#zombies.get(name);
      if (zombie === undefined) return this.crash(name);
      zombie.loop.stop();
      this.#zombies.delete(name);
    }
    if (event.kind !== "chosen") return;
    const { instanceNumber, entry } = event;
    const known = this.chain.get(instanceNumber) ?? entry;
    if (known !== entry && JSON.stringify(known) !== JSON.stringify(entry)) {
      throw new Error(
        `instance ${instanceNumber} chose ${JSON.stringify(known)}, and for ${name} ${JSON.stringify(entry)}`,
      );
    }
    this.chain.set(instanceNumber, entry);
  }

  #record(line: string): void {
    if (this.#stamp.atMs !== this.nowMs) {
      this.#stamp = { atMs: this.nowMs, text: `${this.nowMs.toFixed(1).padStart(8)}  ` };
    }
    this.trace.push(this.#stamp.text + line);
  }
}

function wholeStateOf(node: ReplicatedValue): NodeState {
  return { ...node.save(), snapshot: node.state.save() };
}
