import { EventQueue } from "../world/event_queue.ts";
import { drawMildProfile, LeaseTargeting, preferMaster } from "../faults/targeted_faults.ts";
import { LIVENESS_CLIENTS, LivenessPhase } from "./liveness.ts";
import type { ClientOperation } from "../checkers/history.ts";
import type { Datagram } from "../world/datagram.ts";
import type { Planned, Scheduler, WorldEvent } from "../world/events.ts";
import { type Cluster, worldOf } from "../world/cluster.ts";
import { drawCluster, losesAnyDisk } from "./storm_cluster.ts";
import { ActionWorkers } from "./action_workers.ts";
import { BatchWorkload, sendsBatches } from "./batch_workload.ts";
import { CustomCommands } from "./custom_commands.ts";
import { drawIndependentFaults } from "./independent_faults.ts";
import { drawCreateRequests, drawInterruptions, drawLosses } from "../faults/bootstrap.ts";
import { drawDeploys } from "../faults/deploys.ts";
import { drawLogFaults } from "../faults/log_faults.ts";
import { SlowLinks } from "../faults/slow_links.ts";
import { drawFastProfile, drawStreams, eventOf } from "../faults/steady_load.ts";
import { FaultInjector } from "../faults/injector.ts";
import { Random } from "../../machine/define/random.ts";
import { drawPlan, drawProfile, type FaultProfile, type Plan, type Span, STORM_MS } from "../faults/fault_profile.ts";
import { StoreWorkload } from "./store_workload.ts";
import type { Genes, StormResult, Subject } from "./subject.ts";
import { World } from "../world/world.ts";

export type { Genes, StormResult, Subject } from "./subject.ts";

/** Weighted towards three nodes, which expose most bugs and run fastest. */
const NODE_COUNTS = [3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 4, 5, 5, 7];

const JOIN_RATE = 0.2;

const CLIENTS = 4;
/** The mean duration of a slow command. */
const SLOW_COMMAND_MS = 300;
/** The mean delays of the slices of an index. Without one, a build would end before anything else could happen. */
const SLICE_DELAYS_MS = [0, 5, 20, 100];
const RETRY_MS = 400;
const CLIENT_TIMEOUT_MS = 6000;

/** Runs a cluster through random faults, then through a liveness phase in which it must recover. */
export class Storm implements Scheduler {
  /** The cluster to test. */
  readonly world: World;
  /** The names of the nodes. */
  readonly nodes: readonly string[];
  /** The hosts and their initial configuration. */
  readonly cluster: Cluster;
  /** How long the faults last, in virtual milliseconds. */
  readonly stormMs: number;
  #random: Random;
  #profile: FaultProfile;
  #liveness: LivenessPhase | null = null;
  #queue = new EventQueue<Planned>();
  readonly #injector: FaultInjector;
  /** Incremented on each fork, which cancels the requests and faults planned before it. */
  #generation = 0;
  #targeting: LeaseTargeting | null;
  readonly #commands: CustomCommands;
  readonly #workload: StoreWorkload;
  readonly #workers: ActionWorkers | null;
  readonly #batches: BatchWorkload | null;
  readonly #links: SlowLinks | null;
  readonly #hasLoad: boolean;

  /** `observe` is called for each event. */
  constructor(
    readonly genes: Genes,
    readonly subject: Subject = {},
    readonly observe: (event: WorldEvent, atMs: number) => void = () => {},
  ) {
    this.#random = new Random(genes.seed);
    this.stormMs = subject.stormMs ?? STORM_MS;
    const initialCount = subject.nodes ?? this.#random.pick(NODE_COUNTS);
    const joining = subject.joining ?? Number(subject.nodes === undefined && this.#random.chance(JOIN_RATE));
    this.nodes = ["A", "B", "C", "D", "E", "F", "G", "H"].slice(0, initialCount + joining);
    this.#profile = subject.aimed ? drawMildProfile(this.#random) : drawProfile(this.#random);
    // `load` needs a fast network, so only some seeds get it. The other kinds of faults need their share of bad
    // networks.
    this.#hasLoad = !subject.createMachine && subject.faults?.[genes.seed % subject.faults.length] === "load";
    if (this.#hasLoad) this.#profile = drawFastProfile(this.#random);
    this.#targeting = subject.aimed ? new LeaseTargeting(this.#random, this.nodes, subject.lateVotes) : null;
    this.cluster = drawCluster(this.#random, genes.seed, subject, this.nodes, initialCount);
    this.world = new World({
      ...worldOf(this.cluster, subject),
      clients: CLIENTS + LIVENESS_CLIENTS,
      scheduler: this,
    });
    this.#commands = new CustomCommands(this.world, subject, genes.seed);
    const schedule = (atMs: number, item: Planned) => this.#queue.add(atMs, item);
    this.#workload = new StoreWorkload(this.world, schedule);
    this.#workers = ActionWorkers.of(this.world, subject, schedule);
    this.#batches = sendsBatches(subject) ? new BatchWorkload(this.world, subject, genes.seed, schedule) : null;
    this.#links = subject.faults?.includes("links")
      ? new SlowLinks(this.world, genes.seed, this.stormMs, schedule)
      : null;
    this.#injector = new FaultInjector(this.world, this.stormMs, (event, atMs) => this.#step(event, atMs), schedule);
    this.#plan(genes.seed, 0);
    this.world.start();
  }

  /** Whether the storm is still in its fault phase. */
  get raging(): boolean {
    return this.#liveness === null;
  }

  /** Runs the fault phase and the liveness phase, stopping at the first violation. */
  run(): StormResult {
    const { world, genes } = this;
    this.#runFaultPhase();
    this.#liveness = new LivenessPhase(world, this.subject, this.observe);
    this.#liveness.run();
    // The linearizability checker models only the key-value store.
    if (world.violation === null && this.subject.createMachine === undefined) world.checkHistory();
    return { genes, events: world.events, virtualMs: world.nowMs, violation: world.violation };
  }

  /** Decides whether a datagram is lost, late or duplicated. */
  datagram(datagram: Datagram): void {
    if (this.#liveness !== null) return this.#liveness.datagram(datagram);
    this.#workers?.observe(datagram);
    this.#batches?.observe(datagram);
    const { id, from, to } = datagram;
    const { lossRate, duplicateRate, lateRate, lateFactor, delayMs, keepsOrder } = this.#profile;
    const random = this.#random;
    const meanMs = delayMs(from, to) * (random.chance(lateRate) ? lateFactor : 1);
    const queuedMs = this.#links === null ? 0 : this.#links.delayMs(datagram);
    if (queuedMs === null) return void this.#queue.add(this.world.nowMs, { kind: "drop", datagram: id });
    const atMs = this.world.nowMs + queuedMs + (keepsOrder ? meanMs : random.wait(meanMs)) +
      (this.#targeting?.delayMs(random, datagram, this.world.nowMs) ?? 0);
    const isLost = random.chance(lossRate) || this.#targeting?.loses(random, datagram, this.world.nowMs);
    const kind = isLost ? "drop" : "deliver";
    if (random.chance(this.#targeting?.duplicateRate(datagram, duplicateRate) ?? duplicateRate)) {
      this.#queue.add(atMs * 0.5 + this.world.nowMs * 0.5, { kind: "duplicate", datagram: id });
    }
    this.#queue.add(atMs, { kind, datagram: id });
  }

  /** Schedules a timer to fire when it is due. */
  timer(node: string, name: string, dueMs: number, ticket: number): void {
    if (this.#liveness !== null) return this.#liveness.timer(node, name, dueMs, ticket);
    if (name === "index slice") dueMs += this.#random.wait(this.#random.pick(SLICE_DELAYS_MS));
    this.#queue.add(dueMs, () => {
      if (this.world.timers(node).get(name)?.ticket === ticket) this.#step({ kind: "timer", node, name }, dueMs);
    });
  }

  /** Decides how long a save takes. */
  saving(node: string): void {
    if (this.#liveness !== null) return this.#liveness.saving(node);
    this.#queue.add(this.world.nowMs + this.#random.wait(this.#profile.saveMs), { kind: "saved", node });
  }

  #plan(seed: number, fromMs: number): void {
    const generation = ++this.#generation;
    const span = { fromMs, stormMs: this.stormMs };
    const plan = drawPlan(this.#random, this.nodes, span, 1000 * generation, new Random(this.genes.seed, 76));
    const { calls, faults } = this.#targeting?.thinned(this.#random, plan) ?? plan;
    const others = drawIndependentFaults(this.subject, seed, this.nodes, span);
    const refills = this.subject.faults?.includes("log") ? this.#planRefills(seed, span) : [];
    const { earlierBuilds } = this.subject;
    const deploys = earlierBuilds && drawDeploys(new Random(seed, 122), this.nodes, span, earlierBuilds);
    for (
      const { atMs, fault } of [faults, others, refills, deploys?.faults ?? [], this.#planBootstraps(seed, span)].flat()
    ) {
      this.#addUntilFork(atMs, () => this.#injector.inject(preferMaster(this.#random, fault, this.world.hosts), atMs));
    }
    if (this.subject.faults?.includes("store")) this.#workload.plan(seed, span);
    this.#workers?.plan(seed, span);
    if (this.subject.createMachine === undefined) this.#links?.plan(span);
    for (const [atMs, request] of this.#hasLoad ? drawStreams(seed, this.nodes, fromMs, faults) : []) {
      this.#queue.add(atMs, () => this.#step(eventOf(request, this.world), atMs));
    }
    for (const { atMs, node, operation } of calls.concat(deploys?.calls ?? [])) {
      this.#addUntilFork(atMs, () => this.#call(node, operation, atMs));
    }
  }

  /** Schedules a request or a fault that the next fork cancels. */
  #addUntilFork(atMs: number, action: () => void): void {
    const generation = this.#generation;
    this.#queue.add(atMs, () => {
      if (generation === this.#generation) action();
    });
  }

  #planRefills(seed: number, span: Span): Plan["faults"] {
    const { writesAtMs, faults } = drawLogFaults(
      new Random(seed, 98),
      this.nodes,
      span,
      this.#profile.delayMs("A", "B"),
    );
    for (const atMs of writesAtMs) this.#workload.planWrite(atMs);
    return faults;
  }

  #planBootstraps(seed: number, span: Span): Plan["faults"] {
    const { nodes, cluster: { founded, creation } } = this;
    if (creation === undefined) return [];
    const random = new Random(seed, 124);
    const delayMs = this.#profile.delayMs("A", "B");
    return [
      ...(founded ? [] : drawInterruptions(random, nodes, span.fromMs, delayMs)),
      ...(creation === "request" ? drawCreateRequests(random, nodes, span) : []),
      ...(losesAnyDisk(this.subject) ? drawLosses(random, nodes, span, delayMs) : []),
    ];
  }

  #runFaultPhase(): void {
    const { world, stormMs } = this;
    const forks = [...this.genes.forks];
    for (let next = this.#queue.nextMs; next !== null && next <= stormMs; next = this.#queue.nextMs) {
      const item = this.#queue.take()!;
      if (typeof item === "function") item();
      else this.#step(item, next);
      if (world.violation !== null) return;
      for (const fault of this.#targeting?.faults(this.#random, world.hosts) ?? []) this.#injector.inject(fault, next);
      for (const { name, isBusy } of this.subject.createMachine ? world.hosts.values() : []) {
        if (isBusy) {
          this.#injector.inject({ kind: "pause", names: [name], forMs: this.#random.wait(SLOW_COMMAND_MS) }, next);
        }
      }
      const fork = forks[0];
      if (fork !== undefined && world.events >= fork.atEvent) {
        this.#fork(fork.seed);
        forks.shift();
      }
    }
    world.nowMs = stormMs;
    this.#injector.injectPermanent(new Random(this.genes.seed, 11), this.subject.losesForGood ?? true);
  }

  /** Switches to a new seed, and redraws the fate of the datagrams in flight. */
  #fork(seed: number): void {
    this.#random = new Random(seed, this.world.events);
    this.#queue.keep((item) => !("datagram" in item));
    for (const datagram of this.world.inFlight.values()) this.datagram(datagram);
    this.#plan(seed, this.world.nowMs);
  }

  #step(event: WorldEvent, atMs: number): void {
    if (this.world.step(event, atMs)) this.observe(event, atMs);
  }

  /** The first idle client sends a request, and repeats it until it is answered or gives up. */
  #call(node: string, planned: ClientOperation, atMs: number): void {
    const client = this.world.clients.slice(0, CLIENTS).findIndex(({ busy }) => !busy);
    if (client < 0) return this.#addUntilFork(atMs + RETRY_MS, () => this.#call(node, planned, atMs + RETRY_MS));
    const isCommand = planned.type !== "read" && this.subject.sample !== undefined;
    if (isCommand && this.#batches?.replacesCommand(node, atMs, () => this.#commands.sample())) return;
    const operation = this.#commands.substitute(this.#withExpectedValue(planned, client));
    this.#step({ kind: "call", client, operation, node }, atMs);
    const calls = this.world.clients[client]!.calls;
    const whileWaiting = (dueMs: number, event: WorldEvent) =>
      this.#queue.add(dueMs, () => {
        if (this.world.clients[client]!.calls === calls) this.#step(event, dueMs);
      });
    for (let waitMs = RETRY_MS; waitMs < CLIENT_TIMEOUT_MS; waitMs += 2 * waitMs) {
      // A retry may go to any node, because the session deduplicates it.
      const target = this.#random.chance(0.5) ? node : this.#random.pick(this.nodes);
      whileWaiting(atMs + waitMs, { kind: "retry", client, node: target });
    }
    whileWaiting(atMs + CLIENT_TIMEOUT_MS, { kind: "give_up", client });
  }

  /** A compare-and-set expects the last value that the client has seen. */
  #withExpectedValue(operation: ClientOperation, client: number): ClientOperation {
    if (operation.type !== "compareAndSet") return operation;
    return { ...operation, expected: this.world.clients[client]!.lastSeen(operation.key) };
  }
}

/** Runs one storm. */
export function runStorm(genes: Genes, subject: Subject = {}): StormResult {
  return new Storm(genes, subject).run();
}
