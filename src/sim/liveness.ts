import { EventQueue } from "./world/event_queue.ts";
import { findMaster } from "./faults/targeted_faults.ts";
import type { RecordedOperation } from "./checkers/history.ts";
import type { SimClient } from "./world/client.ts";
import type { Member } from "../node/membership/members.ts";
import type { Datagram } from "./world/datagram.ts";
import type { WorldEvent } from "./world/events.ts";
import type { Host } from "./world/host.ts";
import { Inspection } from "./world/inspection.ts";
import { canDoWithout, connectedMajority, isConnected, newestMembers } from "./faults/losses.ts";
import { OwnCommands } from "./custom_commands.ts";
import type { Scheduler } from "./world/scheduler.ts";
import type { Subject } from "./subject.ts";
import type { World } from "./world/world.ts";

/** How long the nodes may take to choose new values and agree after the faults have stopped, in milliseconds of their slowest clock. */
export const CALM_MS = 30_000;

/** The same limit in events, for nodes that compete without end. A calm usually takes a few hundred. */
const CALM_EVENTS = 10_000;

/** While connections stay lost, each client then writes so many more values. */
const PACE_WRITES = 4;
/** How long that may take, in milliseconds of the slowest clock. */
const PACE_MS = 3000;

/** How many clients write only during the calm. The other clients may still wait for an answer from the storm. */
export const CALM_CLIENTS = 3;

/** How long a datagram takes during the calm, in milliseconds. */
const DELAY_MS = 1;
/** How long an accept takes. Prepares overtake it, so proposers that never make room for each other get nothing decided. */
const ACCEPT_DELAY_MS = 4;
/** How long a save takes, in milliseconds. */
const SAVE_MS = 0.3;

const RETRY_MS = 400;

type Item =
  | WorldEvent
  | { readonly kind: "due"; readonly node: string; readonly name: string; readonly ticket: number };

/**
 * The calm after the faults. Nothing fails any more, but everything that was under way is lost. Several clients write at the same time, two
 * of them at one node. Each must soon see a new value chosen, and all running nodes must reach the same state.
 *
 * Some disks may still hang, as long as a quorum of nodes has working ones. The others must manage without them.
 */
export class LivenessPhase implements Scheduler {
  #agenda = new EventQueue<Item>();
  #askedAtMs = new Map<number, number>();
  /** How many values each client must see chosen. */
  #writes = 1;
  /** The nodes whose disks hang. Nothing is expected from them. */
  #hung: ReadonlySet<string> = new Set();

  /** The nodes that can work together while connections stay lost; `null` if all connections work. */
  #connected: ReadonlySet<string> | null = null;

  #observe: (event: WorldEvent, atMs: number) => void;
  readonly #own: OwnCommands;
  readonly #inspection: Inspection;

  /** The scheduler of the world must now use this one. `observe` is called for each event. */
  constructor(
    readonly world: World,
    readonly subject: Subject,
    observe: (event: WorldEvent, atMs: number) => void = () => {},
  ) {
    this.#observe = observe;
    this.#own = new OwnCommands(world, subject, 0);
    this.#inspection = new Inspection(world);
  }

  /** Runs until the cluster has recovered. Reports a liveness violation if that takes too long. */
  run(): void {
    this.#mendAll();
    const { world } = this;
    this.#upgradeAll();
    if (world.options.apart) this.#correctFiles();
    if (!this.#hasQuorum()) return;
    const late = this.#runUntil(() => this.#isApart || (this.#chosen() && this.#converged()), CALM_MS);
    if (late !== null) {
      const message = this.#chosen() ? "the nodes still differ" : "a client has not seen a new value chosen";
      return world.blame({ kind: "liveness", message: `${late} after the last fault ${message}` });
    }
    if (this.#connected === null || this.#isApart) return;
    // Nodes that disturb each other may still get something chosen now and then.
    this.#writes += PACE_WRITES;
    const slow = this.#runUntil(() => this.#chosen(), PACE_MS);
    if (slow === null) return this.#inspect();
    const message =
      `${slow} were not enough for ${PACE_WRITES} writes of each client, although a majority is connected`;
    world.blame({ kind: "liveness", message });
  }

  #inspect(): void {
    if (this.world.violation !== null) return;
    for (const host of this.#working()) this.#inspection.ask(host);
    this.#runUntil(() => this.#inspection.isOver, PACE_MS);
  }

  /** Runs until the condition holds. If that takes too long, returns the limit. */
  #runUntil(condition: () => boolean, limitMs: number): string | null {
    const { world } = this;
    const slowest = Math.min(1, ...[...world.hosts.values()].map(({ clockRate }) => clockRate));
    const endMs = world.nowMs + limitMs / slowest;
    const lastEvent = world.events + CALM_EVENTS;
    while (world.violation === null && !condition()) {
      if (world.events > lastEvent) return `${CALM_EVENTS} events`;
      const next = this.#agenda.nextMs;
      if (next === null || next > endMs) return `${limitMs / 1000} s`;
      const item = this.#agenda.take()!;
      if (item.kind !== "due") this.#step(this.#redirected(item), next);
      else if (world.timers(item.node).get(item.name)?.ticket === item.ticket) {
        this.#step({ kind: "timer", node: item.node, name: item.name }, next);
      }
      // Members are no longer removed, because the remaining ones may need the disk that hangs.
      if (this.#hung.size > 0 && !canDoWithout(world)) {
        this.#hung = new Set();
        this.#mendDisks();
      }
      if (this.#connected !== null) this.#reviewConnections();
      this.#upgradeAll();
    }
    return null;
  }

  /** If the node of a client is gone, the client asks another one. */
  #redirected(event: WorldEvent): WorldEvent {
    if (event.kind !== "retry" || this.world.hosts.get(event.node)!.up) return event;
    return { ...event, node: this.#working().find(({ node }) => node?.seat.hasVote)?.name ?? event.node };
  }

  /** Delivers every datagram soon. */
  datagram(datagram: Datagram): void {
    const { id, type } = datagram;
    this.#inspection.see(datagram);
    this.#soon({ kind: "deliver", datagram: id }, type === "accept" ? ACCEPT_DELAY_MS : DELAY_MS);
  }

  /** Fires timers on time. */
  timer(node: string, name: string, dueMs: number, ticket: number): void {
    this.#agenda.add(Math.max(dueMs, this.world.nowMs), { kind: "due", node, name, ticket });
  }

  /** Finishes every save soon. */
  saving(node: string): void {
    this.#soon({ kind: "saved", node }, SAVE_MS);
  }

  #step(event: WorldEvent, atMs: number = this.world.nowMs): void {
    if (this.world.step(event, atMs)) this.#observe(event, atMs);
  }

  #soon(event: WorldEvent, delayMs: number): void {
    this.#agenda.add(this.world.nowMs + delayMs, event);
  }

  #mendAll(): void {
    const { world } = this;
    this.#reviewConnections();
    if (canDoWithout(world)) {
      this.#hung = new Set([...world.hosts.values()].filter(({ disk }) => disk.hung).map(({ name }) => name));
    }
    this.#mendDisks();
    for (const host of world.hosts.values()) {
      const { name: node } = host;
      if (host.disk.rotten && !host.up) this.#step({ kind: "wipe", node });
      for (const kind of ["resume", "restart"] as const) this.#step({ kind, node });
      if (host.disk.writing !== null) this.saving(node);
      for (const [name, { dueMs, ticket }] of world.timers(node)) this.timer(node, name, dueMs, ticket);
    }
  }

  /** Whether several clusters were founded, which no file brings together. */
  get #isApart(): boolean {
    return (this.world.options.apart?.founded.size ?? 0) > 1;
  }

  /** All nodes get the same file. */
  #correctFiles(): void {
    const hosts = [...this.world.hosts.values()];
    const founders = hosts.filter(({ joins }) => !joins).map(({ name }) => name);
    for (const { name: node } of hosts) {
      this.#step({ kind: "crash", node });
      this.#step({ kind: "configure", node, founders });
    }
  }

  /** A node can go back only until all have the next version. If it went back later, its operator installs the newest program again. */
  #upgradeAll(): void {
    const hosts = [...this.world.hosts.values()];
    const old = hosts.filter(({ program }) => program === "first");
    if (old.length === 0 || !hosts.some(needsNewest)) return;
    for (const { name: node } of old) {
      this.#step({ kind: "crash", node });
      this.#step({ kind: "install", node, program: "newest" });
    }
  }

  /** Connections stay lost only while one voter still reaches a majority. */
  #reviewConnections(): void {
    const { world } = this;
    const names = [...world.hosts.keys()];
    const lost = names.flatMap((from) => names.map((to) => ({ from, to }))).filter(({ from, to }) =>
      world.isCut(from, to)
    );
    // Nodes of the first release need all connections.
    const mayStay = lost.length > 0 && this.subject.losesForGood !== false &&
      [...world.hosts.values()].every(({ program }) => program === "newest");
    this.#connected = mayStay ? connectedMajority(world) : null;
    if (this.#connected === null) { for (const connection of lost) this.#step({ kind: "mend", ...connection }); }
  }

  #mendDisks(): void {
    for (const node of this.world.hosts.keys()) if (!this.#hung.has(node)) this.#step({ kind: "mend_disk", node });
  }

  /**
   * Returns whether a majority of the members has its memory. This is true after a storm, but perhaps not in a shortened run, where nothing
   * can be expected then.
   */
  #hasQuorum(): boolean {
    const members = newestMembers(this.world);
    const isThere = ({ name, memory }: Member) => {
      const node = this.world.hosts.get(name)?.node;
      return node !== undefined && (memory === null || node === null || node.seat.memory === memory);
    };
    return 2 * members.filter(isThere).length > members.length;
  }

  /** Returns whether each client has seen enough values chosen. If the outcome was unknown, the client asks again. */
  #chosen(): boolean {
    const clients = this.world.clients.slice(-CALM_CLIENTS);
    const up = this.#working().filter(({ node }) => node?.seat.hasVote).map(({ name }) => name);
    const waiting = clients.filter(({ history }) => history.filter(this.#isAnswered).length < this.#writes);
    for (const client of waiting) {
      if (!client.busy && this.#isPatient(client)) this.#call(client, client === clients[0] ? up.at(-1) : up[0]);
    }
    return waiting.length === 0;
  }

  /** A state machine of the user's own may refuse a command. That is an answer, too. */
  #isAnswered = ({ outcome }: RecordedOperation): boolean =>
    outcome.type === "chosen" || (outcome.type === "not_chosen" && this.subject.createMachine !== undefined);

  /** Returns whether the last request of the client is long enough ago. Otherwise the node would still not know the outcome. */
  #isPatient({ number, history }: SimClient): boolean {
    const last = history.at(-1);
    return (last !== undefined && this.#isAnswered(last)) ||
      this.world.nowMs >= (this.#askedAtMs.get(number) ?? -Infinity) + RETRY_MS;
  }

  /** Lets the client ask until it gets an answer. */
  #call({ number, history }: SimClient, node: string | undefined): void {
    if (node === undefined) return;
    const { nowMs } = this.world;
    this.#askedAtMs.set(number, nowMs);
    const value = `${1_000_000 * (number + 1) + history.length}`;
    const operation = this.#own.instead({ type: "write", value });
    this.#step({ kind: "call", client: number, operation, node });
    for (let waitMs = RETRY_MS; waitMs < CALM_MS; waitMs += RETRY_MS) {
      this.#agenda.add(nowMs + waitMs, { kind: "retry", client: number, node });
    }
  }

  /** Returns whether all nodes can vote in the same instance. */
  #converged(): boolean {
    const nodes = this.#working().filter((host) => this.#isNearMaster(host)).map(({ node }) => node);
    return nodes.every((node) => node?.instanceNumber === nodes[0]?.instanceNumber && node?.seat.hasVote);
  }

  /** A request for a seat is passed on only once. So while connections stay lost, a node must reach the master or one of its neighbours. */
  #isNearMaster({ name }: Host): boolean {
    const { world } = this;
    const master = this.#connected === null ? null : findMaster(world.hosts.values());
    return master === null ||
      [...world.hosts.values()].some(({ name: relay, node }) =>
        node?.seat.hasVote && isConnected(world, name, relay) && isConnected(world, relay, master)
      );
  }

  /** Returns the machines from which everything is expected. Removed nodes are not among them. */
  #working(): Host[] {
    const members = newestMembers(this.world);
    // While connections stay lost, a new node may reach nobody whom its file names, and a removed one no majority that lets it end.
    const mayJoin = ({ joins, node }: Host) =>
      joins && (this.#connected === null || (node!.instanceNumber > 0 && !node!.seat.wasMember));
    const isWanted = (host: Host) =>
      (mayJoin(host) || members.some(({ name }) => name === host.name)) && (this.#connected?.has(host.name) ?? true);
    return [...this.world.hosts.values()].filter((host) => host.up && !this.#hung.has(host.name) && isWanted(host));
  }
}

/** Returns whether the machine has changed the version of the rules, or may help to do so. Its old program then refuses its file. */
function needsNewest({ node, refusal, disk }: Host): boolean {
  if (node === null) return refusal !== null && !disk.rotten;
  return node.state.version > 1 || node.paxos.acceptor.acceptedValue?.version !== undefined;
}
