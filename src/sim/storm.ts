import { EventQueue } from "./world/event_queue.ts";
import { Aim, drawClocksAtBound, drawMildWeather, findMaster } from "./faults/targeted_faults.ts";
import { CALM_CLIENTS, LivenessPhase } from "./liveness.ts";
import { judgeHistory } from "./checkers/linearizability.ts";
import type { ClientOperation } from "./checkers/history.ts";
import type { Datagram } from "./world/datagram.ts";
import type { WorldEvent } from "./world/events.ts";
import { type Cluster, worldOf } from "./world/cluster.ts";
import { drawLasting, drawLostConnections } from "./faults/connections.ts";
import { drawExtraFaults, drawFiles, drawPrograms } from "./faults/extra_faults.ts";
import { OwnCommands } from "./custom_commands.ts";
import { mayGoBack, mayLose, newestMembers, removable } from "./faults/losses.ts";
import { Random } from "../machine/random.ts";
import {
  drawChanges,
  drawClocks,
  drawPlan,
  drawPowerCuts,
  drawStops,
  drawWeather,
  type Fault,
  type FaultProfile,
  STORM_MS,
} from "./faults/fault_profile.ts";
import type { Scheduler } from "./world/scheduler.ts";
import type { Genes, StormResult, Subject } from "./subject.ts";
import { World } from "./world/world.ts";

export type { Genes, StormResult, Subject } from "./subject.ts";

/** Three nodes are enough for most problems, and fastest. */
const NODE_COUNTS = [3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 4, 5, 5, 7];

/** How often a node joins an existing cluster. */
const JOIN_RATE = 0.2;

/** How often the cluster is already founded when the storm begins. */
const FOUNDED_RATE = 0.7;

/** How often a disk still hangs at the end of a storm. */
const HUNG_RATE = 0.2;
/** How often connections stay lost after the others. */
const LOST_RATE = 0.3;

/** How long a stop in good order takes at most, in milliseconds. */
const LONGEST_STOP_MS = 200;

const CLIENTS = 4;
const RETRY_MS = 400;
const PATIENCE_MS = 6000;

type Item =
  | WorldEvent
  | { readonly kind: "due"; readonly node: string; readonly name: string; readonly ticket: number }
  | { readonly kind: "fault"; readonly fault: Fault; readonly era: number }
  /** Somebody puts the older copy of a state file back. */
  | { readonly kind: "go_back"; readonly node: string }
  /** The operator removes a file that the node refuses. */
  | { readonly kind: "replace"; readonly node: string }
  | { readonly kind: "plan"; readonly call: Extract<WorldEvent, { kind: "call" }>; readonly era: number }
  | {
    readonly kind: "wait";
    readonly event: Extract<WorldEvent, { kind: "retry" | "give_up" }>;
    readonly calls: number;
  };

/** Runs a cluster through random faults, and then through a calm in which it must recover. */
export class Storm implements Scheduler {
  /** The cluster to test. */
  readonly world: World;
  /** The names of the nodes. */
  readonly nodes: readonly string[];
  /** Its machines. */
  readonly cluster: Cluster;
  /** How long the faults last, in virtual milliseconds. */
  readonly stormMs: number;
  #random: Random;
  #weather: FaultProfile;
  #calm: LivenessPhase | null = null;
  #agenda = new EventQueue<Item>();
  /** The memories that somebody has asked to remove. This may still happen. */
  #leaving = new Set<string>();
  /** Each fork makes earlier plans void. */
  #era = 0;
  #aimed: Aim | null;
  readonly #own: OwnCommands;

  /** `observe` is called for each event. */
  constructor(
    readonly genes: Genes,
    readonly subject: Subject = {},
    readonly observe: (event: WorldEvent, atMs: number) => void = () => {},
  ) {
    this.#random = new Random(genes.seed);
    this.stormMs = subject.stormMs ?? STORM_MS;
    const founders = subject.nodes ?? this.#random.pick(NODE_COUNTS);
    const joining = subject.joining ?? Number(subject.nodes === undefined && this.#random.chance(JOIN_RATE));
    this.nodes = ["A", "B", "C", "D", "E", "F", "G", "H"].slice(0, founders + joining);
    this.#weather = subject.aimed ? drawMildWeather(this.#random) : drawWeather(this.#random);
    this.#aimed = subject.aimed ? new Aim(this.#random, this.nodes) : null;
    const clocks = (subject.aimed ? drawClocksAtBound : drawClocks)(this.#random, this.nodes.length);
    const programs = subject.faults?.includes("versions") && drawPrograms(genes.seed, this.nodes);
    const files = subject.faults?.includes("files") && drawFiles(genes.seed, this.nodes.slice(0, founders));
    const isFounded = subject.founded ?? (subject.aimed || this.#random.chance(FOUNDED_RATE));
    this.cluster = {
      founded: isFounded && !files,
      // Small tables overflow often, which would take years with normal ones.
      maxSessions: this.#random.pick([2, 4, 512]),
      hosts: this.nodes.map((name, index) => ({
        name,
        clock: clocks[index]!,
        seed: genes.seed * 8 + index,
        joins: index >= founders,
        ...(programs && { program: programs[index]! }),
        ...(files && files[index] && { file: files[index] }),
      })),
    };
    this.world = new World({
      ...worldOf(this.cluster, subject),
      clients: CLIENTS + CALM_CLIENTS,
      scheduler: this,
    });
    this.#own = new OwnCommands(this.world, subject, genes.seed);
    this.#plan(genes.seed, 0);
    this.world.start();
  }

  /** Whether faults still happen. */
  get raging(): boolean {
    return this.#calm === null;
  }

  /** Runs the storm and the calm, or stops at the first violation. */
  run(): StormResult {
    const { world, genes } = this;
    this.#rage();
    this.#calm = new LivenessPhase(world, this.subject, this.observe);
    this.#calm.run();
    // Clients can only check the answers of the usual state machine.
    const isOne = (world.options.apart?.founded.size ?? 0) <= 1;
    if (world.violation === null && this.subject.createMachine === undefined && isOne) {
      world.blame(judgeHistory(world.history));
    }
    return { genes, events: world.events, virtualMs: world.nowMs, violation: world.violation };
  }

  /** Decides whether a datagram is lost, late or duplicated. */
  datagram(datagram: Datagram): void {
    if (this.#calm !== null) return this.#calm.datagram(datagram);
    const { id, from, to } = datagram;
    const { lossRate, duplicateRate, lateRate, lateFactor, delayMs } = this.#weather;
    const random = this.#random;
    const meanMs = delayMs(from, to) * (random.chance(lateRate) ? lateFactor : 1);
    const atMs = this.world.nowMs + random.wait(meanMs) + (this.#aimed?.delayMs(random, datagram) ?? 0);
    const isLost = random.chance(lossRate) || this.#aimed?.loses(random, datagram, this.world.nowMs);
    const kind = isLost ? "drop" : "deliver";
    if (random.chance(this.#aimed?.duplicateRate(datagram, duplicateRate) ?? duplicateRate)) {
      this.#agenda.add(atMs * 0.5 + this.world.nowMs * 0.5, { kind: "duplicate", datagram: id });
    }
    this.#agenda.add(atMs, { kind, datagram: id });
  }

  /** Lets a timer go off when it is due. */
  timer(node: string, name: string, dueMs: number, ticket: number): void {
    if (this.#calm !== null) return this.#calm.timer(node, name, dueMs, ticket);
    this.#agenda.add(dueMs, { kind: "due", node, name, ticket });
  }

  /** Decides how long a save takes. */
  saving(node: string): void {
    if (this.#calm !== null) return this.#calm.saving(node);
    this.#agenda.add(this.world.nowMs + this.#random.wait(this.#weather.saveMs), { kind: "saved", node });
  }

  #plan(seed: number, fromMs: number): void {
    const era = ++this.#era;
    const { stormMs } = this;
    const span = { fromMs, stormMs };
    const plan = drawPlan(this.#random, this.nodes, span, 1000 * era, new Random(this.genes.seed, 76));
    const { calls, faults } = this.#aimed?.thinned(this.#random, plan) ?? plan;
    const changes = drawChanges(new Random(seed, 75), this.nodes, span, this.subject.restless ?? false);
    const powerCuts = drawPowerCuts(new Random(seed, 77), this.nodes, span);
    const stops = drawStops(new Random(seed, 83), this.nodes, span);
    const lost = drawLostConnections(new Random(seed, 79), this.nodes, span);
    const extra = drawExtraFaults(this.subject.faults ?? [], seed, this.nodes, span);
    for (const { atMs, fault } of [...faults, ...changes, ...powerCuts, ...stops, ...lost, ...extra]) {
      this.#agenda.add(atMs, { kind: "fault", fault, era });
    }
    for (const { atMs, node, operation } of calls) {
      this.#agenda.add(atMs, { kind: "plan", call: { kind: "call", client: 0, operation, node }, era });
    }
  }

  #rage(): void {
    const { world, stormMs } = this;
    const forks = [...this.genes.forks];
    for (let next = this.#agenda.nextMs; next !== null && next <= stormMs; next = this.#agenda.nextMs) {
      this.#do(this.#agenda.take()!, next);
      if (world.violation !== null) return;
      for (const fault of this.#aimed?.faults(this.#random, world.hosts) ?? []) this.#breakExactly(fault, next);
      const fork = forks[0];
      if (fork !== undefined && world.events >= fork.atEvent) {
        this.#fork(fork.seed);
        forks.shift();
      }
    }
    world.nowMs = stormMs;
    this.#breakForGood();
  }

  /** In some storms a disk still hangs at the end, or connections stay lost, and the others must manage without them. */
  #breakForGood(): void {
    const random = new Random(this.genes.seed, 11);
    const [node, hangs] = [random.pick(this.nodes), random.chance(HUNG_RATE)];
    if (hangs) return this.#step({ kind: "hang_disk", node }, this.stormMs);
    if (this.subject.losesForGood === false || !random.chance(LOST_RATE)) return;
    const lost = drawLasting(random, this.nodes, findMaster(this.world.hosts.values()));
    for (const [from, to] of lost) this.#step({ kind: "cut", from, to }, this.stormMs);
  }

  /** New random numbers also apply to datagrams that are already on their way. */
  #fork(seed: number): void {
    this.#random = new Random(seed, this.world.events);
    this.#agenda.keep((item) => !("datagram" in item));
    for (const datagram of this.world.inFlight.values()) this.datagram(datagram);
    this.#plan(seed, this.world.nowMs);
  }

  #do(item: Item, atMs: number): void {
    switch (item.kind) {
      case "due":
        if (this.world.timers(item.node).get(item.name)?.ticket !== item.ticket) return;
        return this.#step({ kind: "timer", node: item.node, name: item.name }, atMs);
      case "go_back":
        return this.#goBack(item.node, atMs);
      case "replace":
        if (this.world.hosts.get(item.node)!.refusal === null) return;
        this.#step({ kind: "wipe", node: item.node }, atMs);
        return this.#step({ kind: "restart", node: item.node }, atMs);
      case "plan":
        if (item.era === this.#era) this.#call(item.call, atMs);
        return;
      case "wait":
        if (this.world.clients[item.event.client]!.calls === item.calls) this.#step(item.event, atMs);
        return;
      case "fault":
        if (item.era === this.#era) this.#break(item.fault, atMs);
        return;
      default:
        return this.#step(item, atMs);
    }
  }

  #step(what: WorldEvent, atMs: number): void {
    if (this.world.step(what, atMs)) this.observe(what, atMs);
  }

  /** The first idle client sends a request, and repeats it until it is answered or gives up. */
  #call(call: Extract<WorldEvent, { kind: "call" }>, atMs: number): void {
    const client = this.world.clients.slice(0, CLIENTS).findIndex(({ busy }) => !busy);
    if (client < 0) return void this.#agenda.add(atMs + RETRY_MS, { kind: "plan", call, era: this.#era });
    this.#step({ ...call, client, operation: this.#own.instead(this.#operation(call.operation, client)) }, atMs);
    const calls = this.world.clients[client]!.calls;
    for (let waitMs = RETRY_MS; waitMs < PATIENCE_MS; waitMs += 2 * waitMs) {
      // It may ask any node again, because its session prevents duplicates.
      const node = this.#random.chance(0.5) ? call.node : this.#random.pick(this.nodes);
      this.#agenda.add(atMs + waitMs, { kind: "wait", event: { kind: "retry", client, node }, calls });
    }
    this.#agenda.add(atMs + PATIENCE_MS, { kind: "wait", event: { kind: "give_up", client }, calls });
  }

  /** A compare-and-set expects the last value that the client has seen. */
  #operation(operation: ClientOperation, client: number): ClientOperation {
    if (operation.type !== "compareAndSet") return operation;
    return { ...operation, expected: this.world.clients[client]!.lastSeen(operation.key) };
  }

  #break(fault: Fault, atMs: number): void {
    const isAimed = fault.kind !== "cut" && !["configure", "install", "rot", "spoil", "put_back"].includes(fault.kind);
    this.#breakExactly(isAimed ? { ...fault, names: this.#aim(fault.names) } : fault, atMs);
  }

  #breakExactly(fault: Fault, atMs: number): void {
    const mendedMs = Math.min(atMs + fault.forMs, this.stormMs);
    const both = (broken: WorldEvent, mended: WorldEvent) => {
      this.#step(broken, atMs);
      this.#agenda.add(mendedMs, mended);
    };
    if (fault.kind === "cut") {
      for (const [from, to] of fault.connections) both({ kind: "cut", from, to }, { kind: "mend", from, to });
      return;
    }
    for (const node of fault.names) {
      if (fault.kind === "crash") both({ kind: "crash", node }, { kind: "restart", node });
      if (fault.kind === "stop") {
        this.#step({ kind: "leave", node }, atMs);
        this.#agenda.add(atMs + Math.min(fault.forMs, LONGEST_STOP_MS), { kind: "crash", node });
        this.#agenda.add(mendedMs + LONGEST_STOP_MS, { kind: "restart", node });
      }
      if (fault.kind === "spoil") {
        this.#step({ kind: "crash", node }, atMs);
        both({ kind: "spoil", node }, { kind: "restart", node });
      }
      if (fault.kind === "put_back") {
        this.#step({ kind: "back_up", node }, atMs);
        this.#agenda.add(mendedMs, { kind: "go_back", node });
      }
      if (fault.kind === "pause") both({ kind: "pause", node }, { kind: "resume", node });
      if (fault.kind === "suspend") both({ kind: "suspend", node }, { kind: "resume", node });
      if (fault.kind === "disk") both({ kind: "hang_disk", node }, { kind: "mend_disk", node });
      if (fault.kind === "install") both({ kind: "crash", node }, { kind: "install", node, program: fault.program });
      if (fault.kind === "configure") {
        both({ kind: "crash", node }, { kind: "configure", node, founders: this.#founders });
      }
      if (fault.kind === "set_clock") this.#step({ kind: "set_clock", node, byMs: fault.byMs }, atMs);
      if (fault.kind === "rot" || fault.kind === "wipe") this.#lose(fault.kind, node, atMs, mendedMs);
      if (fault.kind === "remove") this.#remove(node, atMs, mendedMs);
    }
  }

  get #founders(): readonly string[] {
    return this.cluster.hosts.filter(({ joins }) => !joins).map(({ name }) => name);
  }

  /** Half of the faults hit the master, because this tests leases best. */
  #aim(names: readonly string[]): readonly string[] {
    const master = findMaster(this.world.hosts.values());
    if (master === null || names.includes(master) || this.#random.chance(0.5)) return names;
    return [master, ...names.slice(1)];
  }

  /** A node with a damaged file refuses to start until somebody removes the file. A node with a lost disk starts again. */
  #lose(kind: "rot" | "wipe", node: string, atMs: number, mendedMs: number): void {
    // While files differ, a lost disk may be the only one that knows a cluster.
    if (this.world.options.apart || !mayLose(node, this.world, this.#leaving)) return;
    this.#step({ kind: "crash", node }, atMs);
    this.#step({ kind, node }, atMs);
    this.#agenda.add(mendedMs, { kind: "restart", node });
    if (kind === "rot") this.#agenda.add(mendedMs, { kind: "replace", node });
  }

  /** The machine crashes and starts from an older copy of its state, as soon as that does no harm. */
  #goBack(node: string, atMs: number): void {
    if (this.world.options.apart) return;
    if (!mayGoBack(node, this.world, this.#leaving)) {
      return void this.#agenda.add(atMs + RETRY_MS / 4, { kind: "go_back", node });
    }
    this.#step({ kind: "crash", node }, atMs);
    this.#step({ kind: "put_back", node }, atMs);
    this.#agenda.add(atMs + 1, { kind: "restart", node });
  }

  /** Any node can be asked to remove a member. Its operator later lets it join again. */
  #remove(member: string, atMs: number, mendedMs: number): void {
    if (this.world.options.apart) return;
    const memory = removable(member, this.world, this.#leaving);
    if (memory === null) return;
    this.#leaving.add(memory);
    for (const { name } of newestMembers(this.world)) this.#step({ kind: "remove", node: name, member }, atMs);
    this.#agenda.add(mendedMs, { kind: "join", node: member });
  }
}

/** Runs one storm. */
export function runStorm(genes: Genes, subject: Subject = {}): StormResult {
  return new Storm(genes, subject).run();
}
