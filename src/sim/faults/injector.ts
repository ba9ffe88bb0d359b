import type { Random } from "../../machine/define/random.ts";
import type { Planned, WorldEvent } from "../world/events.ts";
import type { World } from "../world/world.ts";
import { createRequests } from "./bootstrap.ts";
import { drawPermanentPartition, linksExcept } from "./connections.ts";
import type { Fault } from "./fault_profile.ts";
import { hostEvents } from "./hosts.ts";
import { hasClone, isBootstrapping, mayLoseDisk, mayRollBack, newestMembers, storageIdIfRemovable } from "./losses.ts";
import { operate, remount } from "./operator.ts";
import { findMaster } from "./targeted_faults.ts";

const PERMANENT_HANG_RATE = 0.2;
const PERMANENT_PARTITION_RATE = 0.3;
const MAX_SHUTDOWN_MS = 200;
const ROLLBACK_RETRY_MS = 100;
const CREATE_RETRY_MS = 50;
const ALONE_MS = 1200;

/** Turns each fault into the events that cause it now and heal it later. */
export class FaultInjector {
  /** Storage IDs whose removal has been requested and may be chosen at any time. */
  readonly #leaving = new Set<string>();

  constructor(
    private readonly world: World,
    private readonly stormMs: number,
    private readonly step: (event: WorldEvent, atMs: number) => void,
    private readonly schedule: (atMs: number, item: Planned) => void,
  ) {}

  inject(fault: Fault, atMs: number): void {
    const healAtMs = Math.min(atMs + fault.forMs, this.stormMs);
    const failThenHeal = (fail: WorldEvent, heal: WorldEvent) => {
      this.step(fail, atMs);
      this.schedule(healAtMs, heal);
    };
    if (fault.kind === "cut") {
      for (const [from, to] of fault.connections) failThenHeal({ kind: "cut", from, to }, { kind: "mend", from, to });
      return;
    }
    if (fault.kind === "clone" || fault.kind === "stray" || fault.kind === "move" || fault.kind === "lose_majority") {
      const { now = [], later = [] } = hostEvents(this.world, fault, this.#leaving) ?? {};
      for (const event of now) this.step(event, atMs);
      for (const event of later) this.schedule(healAtMs, event);
      return;
    }
    if (fault.kind === "skip" || fault.kind === "unmount" || fault.kind === "remove_wrong") {
      const events = operate(this.world, fault, this.#leaving);
      for (const event of events) this.step(event, atMs);
      if (events.length === 0 || fault.kind === "skip") return;
      const node = fault.names[0]!;
      if (fault.kind === "unmount") return this.schedule(healAtMs, () => this.#remount(healAtMs));
      this.schedule(healAtMs, { kind: "restart", node: fault.names[1]! });
      return this.schedule(healAtMs, { kind: "join", node });
    }
    for (const node of fault.names) {
      if (fault.kind === "crash") failThenHeal({ kind: "crash", node }, { kind: "restart", node });
      if (fault.kind === "stop") {
        this.step({ kind: "leave", node }, atMs);
        this.schedule(atMs + Math.min(fault.forMs, MAX_SHUTDOWN_MS), { kind: "crash", node });
        this.schedule(healAtMs + MAX_SHUTDOWN_MS, { kind: "restart", node });
      }
      if (fault.kind === "spoil") {
        this.step({ kind: "crash", node }, atMs);
        failThenHeal({ kind: "spoil", node }, { kind: "restart", node });
      }
      if (fault.kind === "put_back") {
        this.step({ kind: "back_up", node }, atMs);
        this.schedule(healAtMs, () => this.#rollBack(node, healAtMs));
      }
      if (fault.kind === "pause") failThenHeal({ kind: "pause", node }, { kind: "resume", node });
      if (fault.kind === "suspend") failThenHeal({ kind: "suspend", node }, { kind: "resume", node });
      if (fault.kind === "disk") failThenHeal({ kind: "hang_disk", node }, { kind: "mend_disk", node });
      if (fault.kind === "deploy") failThenHeal({ kind: "crash", node }, { kind: "deploy", node, build: fault.build });
      if (fault.kind === "configure") {
        const founders = this.world.options.hosts.filter(({ join }) => !join).map(({ name }) => name);
        failThenHeal({ kind: "crash", node }, { kind: "configure", node, founders });
      }
      if (fault.kind === "set_clock") this.step({ kind: "set_clock", node, byMs: fault.byMs }, atMs);
      if (fault.kind === "rot" || fault.kind === "wipe") {
        const mayLose = isBootstrapping(this.world) || mayLoseDisk(node, this.world, this.#leaving);
        if (mayLose) this.#loseDisk(fault.kind, node, atMs, healAtMs);
      }
      if (fault.kind === "lose" && !hasClone(this.world)) this.#loseDisk("wipe", node, atMs, healAtMs);
      if (fault.kind === "create") this.#create(node, atMs, healAtMs);
      if (fault.kind === "remove") this.#remove(node, atMs, healAtMs);
    }
  }

  /** Sometimes leaves a hung disk or a partial partition in place for the liveness phase. */
  injectPermanent(random: Random, allowPartition: boolean): void {
    const nodes = [...this.world.hosts.keys()];
    const node = random.pick(nodes);
    const hangs = random.chance(PERMANENT_HANG_RATE);
    if (hangs) return this.step({ kind: "hang_disk", node }, this.stormMs);
    if (!allowPartition || !random.chance(PERMANENT_PARTITION_RATE)) return;
    const lost = drawPermanentPartition(random, nodes, findMaster(this.world.hosts.values()));
    for (const [from, to] of lost) this.step({ kind: "cut", from, to }, this.stormMs);
  }

  /** Gives the volumes back to the nodes that started without them. */
  #remount(atMs: number): void {
    for (const event of remount(this.world)) this.step(event, atMs);
  }

  /** Acts as the operator who deletes a corrupt state file so that the node can start. */
  #discardCorruptFile(node: string, atMs: number): void {
    if (this.world.hosts.get(node)!.refusal === null) return;
    this.step({ kind: "wipe", node }, atMs);
    this.step({ kind: "restart", node }, atMs);
  }

  #loseDisk(kind: "rot" | "wipe", node: string, atMs: number, healAtMs: number): void {
    this.step({ kind: "crash", node }, atMs);
    this.step({ kind, node }, atMs);
    this.schedule(healAtMs, { kind: "restart", node });
    if (kind === "rot") this.schedule(healAtMs, () => this.#discardCorruptFile(node, healAtMs));
  }

  #create(node: string, atMs: number, untilMs: number): void {
    const host = this.world.hosts.get(node)!;
    if (atMs >= untilMs || host.node?.state.clusterId !== undefined) return;
    for (const event of createRequests(this.world, host)) this.step(event, atMs);
    this.schedule(atMs + CREATE_RETRY_MS, () => this.#create(node, atMs + CREATE_RETRY_MS, untilMs));
  }

  /** Restarts the node from its backup, as soon as the fault model allows it. */
  #rollBack(node: string, atMs: number): void {
    if (!mayRollBack(node, this.world, this.#leaving)) {
      return this.schedule(atMs + ROLLBACK_RETRY_MS, () => this.#rollBack(node, atMs + ROLLBACK_RETRY_MS));
    }
    this.step({ kind: "crash", node }, atMs);
    this.step({ kind: "put_back", node }, atMs);
    this.schedule(atMs + 1, { kind: "restart", node });
    // Sometimes the node is alone at first, as a restored VM is before its network works.
    if (this.world.events % 2 === 0) return;
    const connections = linksExcept([...this.world.hosts.keys()], (a, b) => a !== node && b !== node);
    this.inject({ kind: "cut", connections, forMs: ALONE_MS }, atMs);
  }

  /** Asks every member to remove `member`, which later joins again. */
  #remove(member: string, atMs: number, healAtMs: number): void {
    const storageId = storageIdIfRemovable(member, this.world, this.#leaving);
    if (storageId === null) return;
    this.#leaving.add(storageId);
    for (const { name } of newestMembers(this.world)) this.step({ kind: "remove", node: name, member }, atMs);
    this.schedule(healAtMs, { kind: "join", node: member });
  }
}
