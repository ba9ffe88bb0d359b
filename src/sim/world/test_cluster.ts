import { DEFAULT_SETTINGS } from "../../node/ports.ts";
import { stepCheckers } from "../checkers/all.ts";
import { NODE_TIMEOUT_MS } from "./client.ts";
import { worldOf } from "./cluster.ts";
import type { Datagram } from "./datagram.ts";
import { EventQueue } from "./event_queue.ts";
import type { WorldEvent } from "./events.ts";
import type { NodeClass } from "./host.ts";
import { World } from "./world.ts";

const NAMES: readonly string[] = ["A", "B", "C"];
const LATENCY_MS = 10;
/** Limits the unanswered proposals, because each client waits for one response at a time. */
const CLIENTS = 100;
/** More events at one moment indicate a timer that sets itself again without a delay. */
const MAX_SIMULTANEOUS_EVENTS = 10_000;

/** A message from one node of a `TestCluster` to another. */
export interface SentMessage {
  /** When it was sent, in milliseconds since the cluster's start. */
  readonly atMs: number;
  /** The sender's name. */
  readonly from: string;
  /** The receiver's name. */
  readonly to: string;
  /** Its type, such as `prepare`, `accept`, `sync`, or `hello` for a heartbeat. */
  readonly type: string;
}

/**
 * The nodes A, B and C under fake timers, for the unit test of a strategy. They have the server's default settings, a
 * message takes 10 ms, and every run is the same. A method throws as soon as a node throws or breaks a safety rule.
 */
export class TestCluster {
  /** Decides whether a message is lost. By default none is. */
  isLost: (message: SentMessage) => boolean = () => false;
  /** The messages so far, including the lost ones. */
  readonly sent: SentMessage[] = [];
  readonly #queue = new EventQueue<() => void>();
  readonly #world: World;
  /** What a node has thrown. The world keeps only its message. */
  #thrown: unknown;

  /** Starts the nodes as members of an existing cluster, without a value. */
  constructor(nodeClass: NodeClass) {
    if (typeof nodeClass !== "function") throw new TypeError("TestCluster needs a node class, such as PlainNode");
    const hosts = NAMES.map((name, seed) => ({ name, seed, clock: { rate: 1, offsetMs: 0 }, joins: false }));
    const options = worldOf({ hosts, founded: true }, { nodeClass });
    this.#world = new World({
      ...options,
      hosts: options.hosts.map((host) => ({ ...host, settings: DEFAULT_SETTINGS })),
      // A test may propose the same value twice, which storms never do.
      checkers: stepCheckers(options.chain!, true),
      describeError: (error) => String(this.#thrown ??= error),
      clients: CLIENTS,
      shortcuts: new Set(["saves", "clients"]),
      scheduler: {
        datagram: (datagram) => this.#transmit(datagram),
        timer: (node, name, dueMs, ticket) =>
          this.#queue.add(dueMs, () => {
            if (this.#world.timers(node).get(name)?.ticket === ticket) this.#step({ kind: "timer", node, name });
          }),
        saving: () => {},
      },
    });
    this.#world.start();
    this.#throwViolation();
  }

  /** Advances the clocks. Meanwhile messages arrive and timers fire, in the order of their times. */
  tick(ms: number): void {
    if (!Number.isFinite(ms) || ms < 0) throw new RangeError(`cannot advance by ${ms} ms: give a number from 0`);
    const endMs = this.#world.nowMs + ms;
    let simultaneous = 0;
    for (let dueMs = this.#queue.nextMs; dueMs !== null && dueMs <= endMs; dueMs = this.#queue.nextMs) {
      simultaneous = dueMs > this.#world.nowMs ? 0 : simultaneous + 1;
      if (simultaneous > MAX_SIMULTANEOUS_EVENTS) {
        throw new Error(`time stands still at ${Math.round(dueMs)} ms, because a timer keeps firing: give it a delay`);
      }
      this.#world.nowMs = Math.max(this.#world.nowMs, dueMs);
      this.#queue.take()!();
    }
    this.#world.nowMs = endMs;
  }

  /** Hands a value to a node, as a client that follows redirects, never retries, and gives up after 5 seconds. */
  propose(node: string, value: string): void {
    const client = this.#world.clients.findIndex(({ busy }) => !busy);
    if (client === -1) {
      throw new RangeError(`${CLIENTS} proposals are still unanswered: let more time pass between proposals`);
    }
    this.#step({ kind: "call", client, node: checked(node), operation: { type: "write", value } });
    const { clients, nowMs } = this.#world;
    const { calls } = clients[client]!;
    this.#queue.add(nowMs + NODE_TIMEOUT_MS, () => {
      if (clients[client]!.calls === calls) this.#step({ kind: "give_up", client });
    });
  }

  /** Returns the latest value that a node has learned; `null` if there is none, or if the node is not running. */
  valueAt(node: string): string | null {
    return this.#world.hosts.get(checked(node))!.node?.state.store.read("") ?? null;
  }

  /** Kills a node. Its disk survives. */
  crash(node: string): void {
    this.#step({ kind: "crash", node: checked(node) });
  }

  /** Starts a crashed node again. */
  restart(node: string): void {
    this.#step({ kind: "restart", node: checked(node) });
  }

  #transmit({ id, from, to, type }: Datagram): void {
    const message = { atMs: this.#world.nowMs, from, to, type };
    this.sent.push(message);
    const kind = this.isLost(message) ? "drop" : "deliver";
    this.#queue.add(message.atMs + LATENCY_MS, () => this.#step({ kind, datagram: id }));
  }

  #step(event: WorldEvent): void {
    this.#world.step(event);
    this.#throwViolation();
  }

  #throwViolation(): void {
    const { violation, nowMs } = this.#world;
    if (violation === null) return;
    const options = this.#thrown === undefined ? {} : { cause: this.#thrown };
    throw new Error(`after ${Math.round(nowMs)} ms: ${violation.message}`, options);
  }
}

function checked(name: string): string {
  if (!NAMES.includes(name)) throw new RangeError(`there is no node ${name}: use ${NAMES.join(", ")}`);
  return name;
}
