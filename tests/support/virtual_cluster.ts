// A small deterministic cluster for directed tests: a virtual clock, a network and disks that do as the test says. Every datagram passes
// the codec, and every save the encoding of the state file. The same seed gives the same run.
import { EffectLoop } from "../../src/node/effect_loop.ts";
import type { Entry, Update } from "../../src/node/entry.ts";
import type { PeerMessage } from "../../src/node/messages.ts";
import { decodeState, encodeState } from "../../src/node/node_state.ts";
import { type Announcement, DEFAULT_SETTINGS, type NodeOptions, type Settings } from "../../src/node/ports.ts";
import { NEWEST_VERSION } from "../../src/node/versions/rules.ts";
import type { ReplicatedValue } from "../../src/service/replicated_value.ts";
import type { ClientRequest, ClientResponse } from "../../src/node/requests.ts";
import { PlainNode } from "../../src/mod.ts";
import { foundedStates } from "../../src/sim/world/bootstrap.ts";
import { decodeDatagram, encodePeerMessage, encodeRequests, encodeResponses } from "../../src/wire/datagram.ts";
import { formatAnnouncement, formatMessage, formatResult, formatState } from "./story.ts";

/** How a cluster is made; everything has a default. */
export interface ClusterOptions extends Partial<Pick<NodeOptions, "createMachine" | "maxSessions" | "recalls">> {
  /** The nodes that found the cluster, and run from the beginning. */
  readonly nodes?: readonly string[];
  /** Whether they have admitted each other before the test begins, in instance 0. If not, none of them runs yet. */
  readonly founded?: boolean;
  /** The version of the rules that they follow then. */
  readonly version?: number;
  readonly nodeClass?: new (options: NodeOptions) => ReplicatedValue;
  readonly settings?: Partial<Settings>;
  /** How long a datagram takes, in milliseconds. */
  readonly latencyMs?: number;
  readonly seed?: number;
  /** What the wall clock of a node reads at the beginning. */
  readonly wallMs?: (name: string) => number;
}

/** What a client was told so far. */
export type Answers = ClientResponse[];

/** A cluster in which time passes only when a test says so. */
export class VirtualCluster {
  nowMs = 0;
  /** A line for each save, datagram, decision, timer and answer, in order. */
  readonly trace: string[] = [];
  /** What each node has saved. */
  readonly disks: Map<string, string> = new Map();
  /** Every entry that anybody has learned. Two for one instance end the test. */
  readonly chain: Map<number, Entry> = new Map();
  /** What nodes said when they ended because the cluster goes on without them. */
  readonly retired: Map<string, string> = new Map();
  /** Whether a datagram is lost; also sees every one. */
  isLost: (from: string, to: string, message: PeerMessage) => boolean = () => false;
  /** Sees every answer to a client. */
  answered: (response: ClientResponse) => void = () => {};
  /** What becomes of a save. */
  saveFate: (name: string) => "done" | "fails" | "hangs" = () => "done";
  /** How long a save takes, in milliseconds. */
  saveMs = 0;
  readonly founders: ReadonlyMap<string, string>;
  readonly settings: Settings;

  #agenda: { readonly atMs: number; readonly run: () => void }[] = [];
  #machines = new Map<string, { readonly node: ReplicatedValue; readonly loop: EffectLoop }>();
  /** Machines that still run although their node has moved to another one. */
  #former = new Map<string, { readonly node: ReplicatedValue; readonly loop: EffectLoop }>();
  #cuts = new Set<string>();
  #answers = new Map<string, Answers>();
  #count = 0;
  #seed: number;

  constructor(readonly options: ClusterOptions = {}) {
    const { nodes = ["A", "B", "C"], founded = true, createMachine, settings, seed = 1, version = NEWEST_VERSION } =
      options;
    this.#seed = seed;
    this.settings = { ...DEFAULT_SETTINGS, ...settings };
    this.founders = new Map(nodes.map((name) => [name, name]));
    if (!founded) return;
    const states = foundedStates(nodes, createMachine, version);
    for (const [name, state] of states) this.disks.set(name, encodeState(state, { name, cluster: "test" }));
    for (const name of nodes) this.start(name);
  }

  // Machines.

  /** Starts a node from what is on its disk. */
  start(name: string, options: Partial<NodeOptions> = {}): void {
    const { nodeClass = PlainNode, nodes: _, ...rest } = this.options;
    const { wallMs } = this.options;
    const env = {
      now: () => this.nowMs,
      random: () => this.random(),
      ...(wallMs && { wallNow: () => wallMs(name) + this.nowMs }),
    };
    const node = new nodeClass({
      ...rest,
      founders: this.founders,
      address: name,
      name,
      env,
      ...options,
      settings: this.settings,
    });
    const owner = { name, cluster: "test" };
    const saved = this.disks.get(name);
    if (saved !== undefined) node.restore(decodeState(saved, owner));
    else this.disks.set(name, encodeState(node.save(), owner));
    const timers = new Map<string, object>();
    const loop = new EffectLoop(node, {
      save: (state, done) => {
        const fate = this.saveFate(name);
        if (fate === "fails") done(new Error("the disk is full"));
        if (fate !== "done") return;
        const text = encodeState(state, owner);
        const finish = () => {
          this.disks.set(name, text);
          this.#tell(`${name} saves ${formatState(state)}`);
          done(null);
        };
        if (this.saveMs === 0) finish();
        else this.schedule(this.saveMs, () => this.#machines.get(name)?.loop === loop && finish());
      },
    }, {
      send: (to, message) => this.send(name, to, message),
      respond: (_to, response) => this.#respond(response),
      setTimer: (timer, delayMs, fire) => {
        const ticket = {};
        timers.set(timer, ticket);
        this.schedule(delayMs, () => {
          if (timers.get(timer) !== ticket) return;
          this.#tell(`${name} wakes up to ${timer}`);
          fire();
        });
      },
      cancelTimer: (timer) => timers.delete(timer),
      announce: (event) => this.#announce(name, event),
      stopped: (error) => {
        this.#machines.delete(name);
        this.#tell(`${name} stops: ${error.message}`);
      },
    });
    this.#machines.set(name, { node, loop });
    this.#tell(`${name} starts`);
    loop.push({ kind: "start" });
  }

  /** Stops a node at once: only what is on its disk is left. */
  crash(name: string): void {
    this.#machines.get(name)?.loop.stop();
    this.#machines.delete(name);
    this.#tell(`${name} crashes`);
  }

  /** Stops a node, and nothing is left on its disk. */
  wipe(name: string): void {
    this.crash(name);
    this.disks.delete(name);
    this.#tell(`${name} loses its disk`);
  }

  /** Starts a node on another machine with an empty disk, while the old one still runs. Both get what is sent to the node. */
  move(name: string): void {
    this.#former.set(name, this.#machines.get(name)!);
    this.disks.delete(name);
    this.start(name, { join: true });
  }

  /** Lets a timer of the node go off, as its server does before a stop. */
  fire(name: string, timer: string): void {
    this.#machines.get(name)!.loop.push({ kind: "timer", name: timer });
  }

  isUp(name: string): boolean {
    return this.#machines.has(name);
  }

  node(name: string): ReplicatedValue {
    const machine = this.#machines.get(name);
    if (machine === undefined) throw new Error(`node ${name} is not running`);
    return machine.node;
  }

  /** All nodes that are up. */
  get nodes(): readonly ReplicatedValue[] {
    return [...this.#machines.values(), ...this.#former.values()].map(({ node }) => node);
  }

  /** The names of those that take themselves for the master. */
  get masters(): readonly string[] {
    return this.nodes.filter(({ isMaster }) => isMaster).map(({ name }) => name);
  }

  // Clients.

  /** A client proposes, in a session of its own; its answers will be in the list that is returned. */
  propose(name: string, value: string | null, more: Partial<Update> = {}, timeoutMs = 5000): Answers {
    const update = { value, session: [this.node(name).instanceNumber, `s${++this.#count}`, 1], ...more } as const;
    return this.request(name, { operation: "propose", requestId: `r${++this.#count}`, update, timeoutMs });
  }

  /** A client reads. */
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

  /** A client asks; what is asked again under one ID has one list of answers. */
  request(name: string, request: ClientRequest): Answers {
    const answers = this.#answers.get(request.requestId) ?? [];
    this.#answers.set(request.requestId, answers);
    if (request.operation === "propose") this.#tell(`${name} is asked to set ${request.update.value}`);
    for (const text of encodeRequests([request], "test")) {
      const datagram = decodeDatagram(text);
      if (datagram.kind !== "requests") throw new Error(`the codec refuses ${text}: ${JSON.stringify(datagram)}`);
      const inputs = datagram.requests.map((request) => ({ kind: "request", from: "client", request }) as const);
      this.#machines.get(name)?.loop.push(...inputs);
    }
    return answers;
  }

  // Time and the network.

  /** Lets time pass. */
  run(ms: number): void {
    this.runUntil(() => false, ms);
  }

  /** Lets time pass until the condition holds, but no longer than that; returns whether it holds. */
  runUntil(condition: () => boolean, limitMs = 60_000): boolean {
    const endMs = this.nowMs + limitMs;
    while (!condition()) {
      const next = this.#agenda[0];
      if (next === undefined || next.atMs > endMs) {
        this.nowMs = endMs;
        return condition();
      }
      this.#agenda.shift();
      this.nowMs = next.atMs;
      next.run();
    }
    return true;
  }

  /** Loses all that goes between these two, in both directions. */
  cut(a: string, b: string): void {
    this.#cuts.add(`${a} ${b}`).add(`${b} ${a}`);
  }

  /** Loses all that goes to a node or comes from it. */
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

  /** Every datagram arrives again. */
  heal(): void {
    this.#cuts.clear();
    this.isLost = () => false;
  }

  /** A datagram leaves, as if the node had sent it. */
  send(from: string, to: string, message: PeerMessage): void {
    const text = encodePeerMessage(message, { cluster: "test", from, leaseWindowMs: 0 });
    const datagram = decodeDatagram(text);
    if (datagram.kind !== "peer") throw new Error(`the codec refuses ${text}: ${JSON.stringify(datagram)}`);
    const isLost = this.isLost(from, to, message) || this.#cuts.has(`${from} ${to}`);
    this.#tell(`${from} -> ${to} ${formatMessage(message)}${isLost ? " (lost)" : ""}`);
    if (isLost) return;
    this.schedule(this.options.latencyMs ?? 1, () => {
      for (const machines of [this.#machines, this.#former]) {
        machines.get(to)?.loop.push({ kind: "message", from, message: datagram.message });
      }
    });
  }

  /** Uniform in [0, 1), from the seed alone. */
  random(): number {
    this.#seed = (this.#seed + 0x6d2b79f5) | 0;
    let mixed = Math.imul(this.#seed ^ (this.#seed >>> 15), this.#seed | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  }

  /** Does something after this time. */
  schedule(delayMs: number, run: () => void): void {
    const atMs = this.nowMs + delayMs;
    const after = this.#agenda.findIndex((event) => event.atMs > atMs);
    this.#agenda.splice(after < 0 ? this.#agenda.length : after, 0, { atMs, run });
  }

  #respond(response: ClientResponse): void {
    for (const text of encodeResponses([response], "test")) {
      const datagram = decodeDatagram(text);
      if (datagram.kind !== "responses") throw new Error(`the codec refuses ${text}: ${JSON.stringify(datagram)}`);
      this.#answers.get(response.requestId)?.push(...datagram.responses);
    }
    this.answered(response);
    this.#tell(`${response.node} answers ${formatResult(response)}`);
  }

  #announce(name: string, event: Announcement): void {
    this.#tell(`${name} ${formatAnnouncement(event)}`);
    if (event.kind === "retired") {
      this.retired.set(name, event.text);
      const former = this.#former.get(name);
      if (former === undefined) return this.crash(name);
      former.loop.stop();
      this.#former.delete(name);
    }
    if (event.kind !== "chosen") return;
    const { instanceNumber, entry } = event;
    const known = this.chain.get(instanceNumber) ?? entry;
    if (JSON.stringify(known) !== JSON.stringify(entry)) {
      throw new Error(
        `instance ${instanceNumber} chose ${JSON.stringify(known)}, and for ${name} ${JSON.stringify(entry)}`,
      );
    }
    this.chain.set(instanceNumber, entry);
  }

  #tell(line: string): void {
    this.trace.push(`${this.nowMs.toFixed(1).padStart(8)}  ${line}`);
  }
}
