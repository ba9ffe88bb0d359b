import type { NodeState } from "../../node/node_state.ts";
import type { PeerMessage } from "../../protocol/messages.ts";
import type { Announcement, Input, Outside } from "../../node/ports.ts";
import { type ClientRequest, IN_PROCESS } from "../../protocol/requests.ts";
import type { History } from "../checkers/history.ts";
import { historyViolation } from "../checkers/linearizability.ts";
import { SimClient } from "./client.ts";
import { APPLICATION, type Content, Datagram } from "./datagram.ts";
import type { Timer, Violation, WorldEvent } from "./events.ts";
import { CLUSTER, Host, type HostOptions } from "./host.ts";
import { applyToHost } from "./host_events.ts";
import { Observer } from "./observer.ts";
import { Timers } from "./timers.ts";
import { Twin } from "./twin.ts";
import { shortcutFor, typeOf, type WorldOptions } from "./world_options.ts";

/** Maximum number of immediate deliveries after one event. More indicate a message loop. */
const MAX_IMMEDIATE_DELIVERIES = 1000;

/**
 * A simulated cluster with its network, disks and clients. Only `step` makes something happen.
 *
 * The nodes are the real classes with the real effect loop. Saved states and some of the datagrams use the real
 * formats.
 */
export class World {
  /** The time, in milliseconds. */
  nowMs = 0;
  /** The number of events so far. */
  events = 0;
  /** The first violation. */
  violation: Violation | null = null;
  /** The hosts, by name. */
  readonly hosts: Map<string, Host> = new Map();
  /**
   * The second hosts that run under the name of a node.
   *
   * @internal
   */
  readonly twins: Map<string, Twin> = new Map();
  /** The clients. */
  readonly clients: readonly SimClient[];
  /** The datagrams in flight, by number. */
  readonly inFlight: Map<number, Datagram> = new Map();
  /**
   * What happens at once, without the scheduler.
   *
   * @internal
   */
  shortcuts: WorldOptions["shortcuts"];
  readonly #timers: Timers;
  readonly #observer: Observer;
  readonly #hostList: readonly Host[];
  /** The recipients that each sender cannot reach. */
  #cuts = new Map<string, Set<string>>();
  #immediate: Datagram[] = [];
  #nextId = 0;

  /** Creates the hosts. `start` starts them. */
  constructor(readonly options: WorldOptions) {
    this.shortcuts = options.shortcuts;
    this.#timers = new Timers(options.scheduler, () => this.#nextId++);
    this.#observer = new Observer(options.checkers, this.hosts, (violation) => this.blame(violation));
    const hostClass = options.hostClass ?? Host;
    for (const host of options.hosts) {
      const { name } = host;
      const saving = () => this.#saving(name);
      const saved = (state: NodeState) => this.#observer.check((checker) => checker.saved?.(name, state));
      const sent = (message: PeerMessage) => this.#observer.sent(name, message);
      const announcedBy: HostOptions["announcedBy"] = (node, effect) =>
        this.#observer.announced(this.hosts.get(name)!, effect, this.nowMs, node);
      const hostOptions = { ...host, trueNow: () => this.nowMs, saving, saved, sent, announcedBy };
      this.hosts.set(name, new hostClass(hostOptions, this.#outside(name, true)));
    }
    this.#hostList = [...this.hosts.values()];
    this.clients = Array.from({ length: options.clients }, (_, number) => new SimClient(number));
  }

  /** Starts all hosts. */
  start(): void {
    this.#catchErrors(() => {
      for (const host of this.hosts.values()) host.start();
      this.#deliverImmediate();
    });
  }

  /** Returns the requests and answers of all clients. */
  get history(): History {
    return this.clients.flatMap((client) => client.history);
  }

  /** Checks that the history is linearizable, in each cluster if several were bootstrapped. */
  checkHistory(): void {
    for (const history of this.options.clusters?.split(this.history) ?? [this.history]) {
      this.blame(historyViolation(history));
    }
  }

  /** Returns the pending timers of a node, by name. */
  timers(name: string): ReadonlyMap<string, Timer> {
    return this.#timers.of(name);
  }

  /** Returns whether this connection is cut. */
  isCut(from: string, to: string): boolean {
    return this.#cuts.get(from)?.has(to) ?? false;
  }

  /** Applies an event at this time. Returns `false` if it is not possible now. */
  step(event: WorldEvent, atMs: number = this.nowMs): boolean {
    if (this.violation !== null && !this.options.goesOn) return false;
    this.nowMs = Math.max(this.nowMs, atMs);
    let happened = true;
    this.#catchErrors(() => {
      happened = this.#apply(event);
      this.#deliverImmediate();
      const copies = this.twins.size === 0 ? null : [...this.twins.values()].map(({ host }) => host);
      this.#observer.moment(copies ? [...this.#hostList, ...copies] : this.#hostList);
    });
    if (happened) this.events++;
    return happened;
  }

  /** An exception in the code under test ends the run, and is reported as a violation. */
  #catchErrors(run: () => void): void {
    try {
      run();
    } catch (error) {
      const text = this.options.describeError?.(error) ?? (error instanceof Error ? error.message : error);
      this.blame({ kind: "error", message: `a node has thrown: ${text}` });
    }
  }

  /** Records a violation. */
  blame(violation: Violation | null): void {
    if (violation !== null && !this.options.tolerates?.includes(violation.kind)) this.violation ??= violation;
  }

  #apply(event: WorldEvent): boolean {
    switch (event.kind) {
      case "deliver":
      case "duplicate":
      case "drop":
        return this.#applyNetworkEvent(event.kind, event.datagram);
      case "timer":
        return !this.hosts.get(event.node)!.paused && this.#timers.fire(event.node, event.name);
      case "cut":
        this.#cuts.set(event.from, (this.#cuts.get(event.from) ?? new Set<string>()).add(event.to));
        return true;
      case "mend":
        return this.#cuts.get(event.from)?.delete(event.to) ?? false;
      case "call":
      case "retry":
      case "give_up":
        return this.#applyClientEvent(event);
      default:
        return this.#applyHostEvent(event, this.hosts.get(event.node)!);
    }
  }

  #applyHostEvent(event: Exclude<Extract<WorldEvent, { node: string }>, { client: number }>, host: Host): boolean {
    switch (event.kind) {
      case "crash":
        if (!host.up) return false;
        this.#crash(host, event.saved);
        return true;
      case "clone":
      case "stray":
        return this.#startTwin(event, host);
      case "end_clone":
        if (!host.isCloned) return false;
        this.twins.get(host.name)!.host.crash();
        this.twins.delete(host.name);
        this.#observer.check((checker) => checker.lost?.(host.name));
        return applyToHost(host, event);
      case "wipe":
      case "put_back":
      case "unmount":
      case "mount":
      case "join":
        if (!applyToHost(host, event)) return false;
        this.#observer.check((checker) => checker.lost?.(host.name));
        return true;
      case "remove": {
        const { member } = event;
        const storageId = host.node?.state.members.find(member)?.memory;
        if (storageId === undefined) return false;
        const requestId = `${this.events}`;
        const request = { operation: "remove", requestId, member, memory: storageId, timeoutMs: 10_000 } as const;
        this.#request("operator", host.name, request);
        return true;
      }
      case "request":
        this.#request(APPLICATION, host.name, event.request);
        return true;
      case "resume":
        if (!host.paused) return false;
        this.#timers.delay(host.name, host.wake());
        host.resume();
        this.#rescheduleOverdue(host);
        return true;
      case "hang_disk":
      case "mend_disk":
        host.disk.hung = event.kind === "hang_disk";
        this.#rescheduleOverdue(host);
        return true;
      default:
        return applyToHost(host, event);
    }
  }

  #startTwin(event: Twin["event"], original: Host): boolean {
    const { name, disk } = original;
    if (this.twins.has(name) || (event.kind === "clone" && (disk.durable === null || disk.rotten))) return false;
    const announce = (effect: Announcement) => this.#observer.announced(twin.host, effect, this.nowMs);
    const twin: Twin = new Twin(event, original, this.#outside(name), announce);
    this.twins.set(name, twin);
    original.isCloned = event.kind === "clone";
    twin.host.start();
    return true;
  }

  #crash(host: Host, saved: boolean | undefined): void {
    const { writing } = host.disk;
    host.crash(saved);
    if (writing !== null && host.disk.torn === null) this.#observer.survived(host, host.copyOfDisk!);
  }

  #applyNetworkEvent(kind: "deliver" | "duplicate" | "drop", id: number): boolean {
    const datagram = this.inFlight.get(id);
    if (datagram === undefined) return false;
    if (kind === "duplicate") {
      this.#transmit(datagram.from, datagram.to, datagram.type, datagram.content);
      return true;
    }
    this.inFlight.delete(id);
    if (kind === "deliver" && !this.isCut(datagram.from, datagram.to)) this.#arrive(datagram);
    return true;
  }

  #arrive(datagram: Datagram): void {
    const { from, to } = datagram;
    const decoded = datagram.read();
    if (decoded.kind === "peer") this.#push(from, to, [{ kind: "message", from, message: decoded.message }]);
    else if (decoded.kind === "requests") {
      this.#push(
        from,
        to,
        decoded.requests.map((request): Input => ({ kind: "request", from, request: asReceived(request) })),
      );
    } else if (decoded.kind === "responses") {
      const client = this.clients.find(({ address }) => address === to);
      for (const response of decoded.responses) {
        this.options.clusters?.arrived(response, this.events);
        const next = client?.receive(response, this.events) ?? null;
        if (next !== null) this.#request(to, next.to, next.request);
      }
    } else {this.blame({
        kind: "error",
        message: `${to} cannot read a datagram from ${from}: ${JSON.stringify(decoded)}`,
      });}
  }

  #push(from: string, to: string, inputs: Input[]): void {
    const twin = this.twins.get(to);
    twin?.push(from, inputs);
    if (!twin?.displaces(from)) this.hosts.get(to)?.push(...inputs);
  }

  #saving(name: string): void {
    if (this.shortcuts?.has("saves")) this.hosts.get(name)!.completeWrite();
    else this.options.scheduler.saving(name);
  }

  /** Reschedules the save and the timers that were blocked by a pause or a hung disk. */
  #rescheduleOverdue({ name: node, isWriting }: Host): void {
    if (isWriting) this.#saving(node);
    this.#timers.rescheduleOverdue(node, this.nowMs);
  }

  #applyClientEvent(event: Extract<WorldEvent, { client: number }>): boolean {
    const client = this.clients[event.client]!;
    if (event.kind === "call") {
      if (client.busy) return false;
      const { operation, node } = event;
      if (operation.type !== "read") this.#observer.check((checker) => checker.proposed?.(operation.value));
      this.#request(client.address, node, client.call(operation, this.events));
      return true;
    }
    if (!client.busy) return false;
    if (event.kind === "give_up") client.giveUp();
    else this.#request(client.address, event.node, client.retry());
    return true;
  }

  #request(from: string, to: string, request: ClientRequest): void {
    this.#observer.check((checker) => checker.requested?.(request, this.nowMs));
    this.#transmit(from, to, "requests", { kind: "requests", cluster: CLUSTER, requests: [request] });
  }

  #transmit(from: string, to: string, type: string, content: Content): void {
    const datagram = new Datagram(this.#nextId++, from, to, type, content);
    if (this.shortcuts?.has(shortcutFor(type)!)) this.#immediate.push(datagram);
    else {
      this.inFlight.set(datagram.id, datagram);
      this.options.scheduler.datagram(datagram);
    }
  }

  /** Delivers the datagrams covered by a shortcut, right after the event that sent them. */
  #deliverImmediate(): void {
    let count = 0;
    for (let next = this.#immediate.shift(); next !== undefined; next = this.#immediate.shift()) {
      if (!this.isCut(next.from, next.to)) this.#arrive(next);
      if (++count < MAX_IMMEDIATE_DELIVERIES) continue;
      this.#immediate = [];
      this.blame({ kind: "liveness", message: `${next.from} and ${next.to} ask and answer each other without end` });
    }
  }

  #outside(node: string, isOriginal = false): Outside {
    let last: { readonly message: PeerMessage; readonly content: Content } | null = null;
    return {
      send: (to, message) => {
        // A message to all nodes is one object, so it is checked only once.
        if (last?.message !== message) {
          this.#observer.sent(node, message);
          const content: Content = { kind: "peer", cluster: CLUSTER, from: node, leaseWindowMs: 0, message };
          last = { message, content };
        }
        if (isOriginal && this.twins.get(node)?.displaces(to)) return;
        this.#transmit(node, to, typeOf(message), last.content);
      },
      respond: (to, response) => {
        this.#observer.check((checker) => checker.answered?.(response));
        this.#transmit(node, to, "responses", { kind: "responses", cluster: CLUSTER, responses: [response] });
      },
      setTimer: (name, delayMs, fire) => {
        const dueMs = this.nowMs + delayMs / this.hosts.get(node)!.clockRate;
        if (!Number.isNaN(dueMs)) return this.#timers.set(node, name, dueMs, fire);
        const message = `node ${node} has set the timer "${name}" with the delay ${delayMs}`;
        this.blame({ kind: "error", message, rule: "the delay of a timer is a number of milliseconds" });
      },
      cancelTimer: (name) => void this.#timers.of(node).delete(name),
      announce: (effect) => this.#observer.announced(this.hosts.get(node)!, effect, this.nowMs),
      stopped: (error) => this.blame({ kind: "error", message: `node ${node} has stopped: ${error.message}` }),
    };
  }
}

/**
 * Lets the batches of queries with an even ID arrive as if from a client in the node's process, which gets copied
 * answers. No datagram can carry that mark.
 */
function asReceived(request: ClientRequest): ClientRequest {
  const isInProcess = request.operation === "get" && request.batch !== undefined && /[02468]$/.test(request.requestId);
  return isInProcess ? Object.assign({ [IN_PROCESS]: true }, request) : request;
}
