import { EventQueue } from "../world/event_queue.ts";
import { findMaster } from "../faults/targeted_faults.ts";
import type { RecordedOperation } from "../checkers/history.ts";
import type { SimClient } from "../world/client.ts";
import type { Member } from "../../store/members.ts";
import type { Datagram } from "../world/datagram.ts";
import type { Scheduler, WorldEvent } from "../world/events.ts";
import { CALL_MS, type Host } from "../world/host.ts";
import { finalDeploys, isMigrationOverQuota, unfinishedMigration } from "../faults/deploys.ts";
import { StatusCheck } from "../checkers/reports.ts";
import { resumeBootstrap, wipeStrandedMembers } from "../faults/bootstrap.ts";
import {
  activeMemberLists,
  chainOf,
  connectedMajority,
  hasHealthyQuorum,
  isBootstrapping,
  isConnected,
  isForeign,
  newestMembers,
} from "../faults/losses.ts";
import { CustomCommands } from "./custom_commands.ts";
import { runDrills } from "../drills/all.ts";
import { Drill } from "../drills/drill.ts";
import { isCrowded } from "../world/small_limits.ts";
import type { Subject } from "./subject.ts";
import { quorumLossAllowanceMs, syncAllowanceMs, turnAllowanceMs } from "./timeout_allowance.ts";
import type { World } from "../world/world.ts";

/** Time limit for recovery after the last fault, measured on the slowest clock. */
const RECOVERY_LIMIT_MS = 30_000;

/**
 * This many events without a decision are a livelock, which is reported early. A recovery as a whole has no such limit,
 * because a storm can leave any amount of work: queued writes, timers that never end, or a new address for every node.
 */
const RECOVERY_LIMIT_EVENTS = 10_000;

/** Extra writes that each client must complete if a partial partition persists. */
const PARTITION_WRITES = 4;
/** Time limit for those extra writes, measured on the slowest clock. */
const PARTITION_LIMIT_MS = 3000;

/** How long nodes must keep up with a leader that never rests, to count as converged. */
const FOLLOWED_INSTANCES = 100;

/** Clients reserved for the liveness phase. The others may still be waiting on earlier requests. */
export const LIVENESS_CLIENTS = 3;

const DELAY_MS = 1;
/** Accepts are slower than prepares, so proposers that never back off livelock. */
const ACCEPT_DELAY_MS = 4;
const SAVE_MS = 0.3;

const RETRY_MS = 400;

type Item =
  | WorldEvent
  | { readonly kind: "due"; readonly node: string; readonly name: string; readonly ticket: number };

/**
 * Checks that the cluster recovers once faults stop. Datagrams in flight are dropped. Several clients then write
 * concurrently, two of them to the same node. Each write must be chosen in time, and the nodes must converge.
 *
 * Hung disks and cut links may persist as long as a quorum is unaffected.
 */
export class LivenessPhase implements Scheduler {
  #queue = new EventQueue<Item>();
  #askedAtMs = new Map<number, number>();
  /** How many values each client must see chosen. */
  #writes = 1;
  /** Nodes with a hung disk, which are exempt from the check. */
  #hung: ReadonlySet<string> = new Set();

  /** The connected majority during a partial partition; `null` if all links work. */
  #connected: ReadonlySet<string> | null = null;

  readonly #commands: CustomCommands;
  readonly #statusCheck: StatusCheck;
  #drill: Drill | null = null;
  /** Set while `#converged` waits for the nodes of a state machine. */
  #instanceToReach: number | null = null;

  /** The world's scheduler must delegate to this one from now on. `observe` is called for each event. */
  constructor(
    readonly world: World,
    readonly subject: Subject,
    private readonly observe: (event: WorldEvent, atMs: number) => void = () => {},
  ) {
    this.#commands = new CustomCommands(world, subject, 0);
    this.#statusCheck = new StatusCheck(world);
  }

  /** Runs until the cluster has recovered. Reports a liveness violation if that takes too long. */
  run(): void {
    this.#healFaults();
    const { world } = this;
    this.#deployNewestBuild();
    this.#fixConfigurations();
    const unfinished = this.#finishBootstrap();
    if (unfinished !== null) {
      return world.blame({ kind: "liveness", message: `${unfinished} after the last fault no cluster has a quorum` });
    }
    // A majority of the disks is lost for good. Only safety can be checked.
    if ([...world.hosts.values()].some(({ volume }) => volume !== null)) return;
    if (!this.#hasQuorum()) return this.#checkRemovals();
    const isExcused = () => [...world.hosts.values()].some(isMigrationOverQuota);
    const migration = () => this.subject.earlierBuilds ? unfinishedMigration(this.#healthyHosts()) : null;
    const isOver = () => isExcused() || (this.#driveWrites() && migration() === null && this.#converged());
    const late = this.#runUntil(isOver, RECOVERY_LIMIT_MS + turnAllowanceMs(world));
    // In a partition, a node that has missed the last decision may have to wait for a periodic sync request.
    const syncsLater = () =>
      this.#connected !== null && this.#driveWrites() && migration() === null &&
      this.#runUntil(isOver, syncAllowanceMs(newestMembers(world).length)) === null;
    if (late !== null && !syncsLater()) {
      const message = this.#driveWrites() ? "the nodes still differ" : "a client has not seen a new value chosen";
      return world.blame({ kind: "liveness", message: `${late} after the last fault ${migration() ?? message}` });
    }
    if (isExcused()) return;
    if (this.#connected === null) return this.#runDrills();
    if (this.#healthyHosts().some(({ node }) => isCrowded(node!.state))) return;
    // Dueling proposers can still get an occasional value chosen, so require sustained progress.
    const limitMs = PARTITION_LIMIT_MS + quorumLossAllowanceMs(this.#healthyHosts());
    const slow = this.#runUntil(this.#beginWrites(PARTITION_WRITES), limitMs);
    if (slow === null) return this.#checkStatus();
    const message =
      `${slow} were not enough for ${PARTITION_WRITES} writes of each client, although a majority is connected`;
    world.blame({ kind: "liveness", message });
  }

  /** Acts as the operator of a new cluster until a quorum has it. Returns the limit that was exceeded, or `null`. */
  #finishBootstrap(): string | null {
    const { world } = this;
    let nextMs = world.nowMs;
    return this.#runUntil(() => {
      if (!isBootstrapping(world)) return true;
      if (world.nowMs < nextMs) return false;
      nextMs = world.nowMs + RETRY_MS;
      for (const event of resumeBootstrap(world)) this.#step(event);
      return false;
    }, RECOVERY_LIMIT_MS);
  }

  /** Without a quorum, only safety is owed. But the nodes must refuse a removal that would cost the quorum. */
  #checkRemovals(): void {
    const { world, subject: { faults = [] } } = this;
    const removed = chainOf(world).latest.snapshot.members.removed.at(-1);
    if (removed === undefined || !faults.includes("operator") || faults.includes("losses")) return;
    world.blame({ kind: "liveness", message: `without node ${removed.name}, no quorum has its disks` });
  }

  #runDrills(): void {
    if (this.#hung.size > 0) return;
    this.#drill = new Drill({
      world: this.world,
      hosts: this.#healthyHosts(),
      step: (event) => this.#step(event),
      schedule: (event, delayMs) => this.#schedule(event, delayMs),
      runUntil: (condition, limitMs) => this.#runUntil(condition, limitMs, Infinity) === null,
      write: () => this.#runUntil(this.#beginWrites(1), RECOVERY_LIMIT_MS),
      beginWrites: (count) => this.#beginWrites(count),
      hasConverged: () => this.#converged(),
    });
    runDrills(this.#drill, this.subject);
  }

  #checkStatus(): void {
    if (this.world.violation !== null) return;
    for (const host of this.#healthyHosts()) this.#statusCheck.query(host);
    this.#runUntil(() => this.#statusCheck.isDone, PARTITION_LIMIT_MS);
  }

  /** Runs until the condition holds. Returns a description of the limit that was exceeded, or `null`. */
  #runUntil(condition: () => boolean, limitMs: number, limitEvents = RECOVERY_LIMIT_EVENTS): string | null {
    const { world } = this;
    const slowest = Math.min(1, ...[...world.hosts.values()].map(({ clockRate }) => clockRate));
    const endMs = world.nowMs + limitMs / slowest;
    let lastEvent = world.events + limitEvents;
    let decided = { count: chainOf(world).decisions.size, atMs: -Infinity };
    while (world.violation === null && !condition()) {
      // A moved node waits until its old process counts as stopped. That is no livelock, and the time limit still
      // applies.
      for (const { node } of world.hosts.values()) {
        if (node?.membership.copies.isWaiting) lastEvent = world.events + limitEvents;
      }
      // Decisions that take no time do not count, because the time limit would never end them.
      const count = chainOf(world).decisions.size;
      if (count !== decided.count && world.nowMs > decided.atMs) {
        decided = { count, atMs: world.nowMs };
        lastEvent = world.events + limitEvents;
      }
      if (world.events > lastEvent) return `${limitEvents} events`;
      const next = this.#queue.nextMs;
      if (next === null || next > endMs) {
        world.nowMs = endMs;
        return `${limitMs / 1000} s`;
      }
      const item = this.#queue.take()!;
      if (item.kind !== "due") this.#step(this.#rerouteRetry(item), next);
      else if (world.timers(item.node).get(item.name)?.ticket === item.ticket) {
        this.#step({ kind: "timer", node: item.node, name: item.name }, next);
      }
      if (this.subject.createMachine) this.#endSlowCommands();
      // After a member is removed, the quorum may need a node whose disk hangs.
      if (this.#hung.size > 0 && !hasHealthyQuorum(world)) {
        this.#hung = new Set();
        this.#healDisks();
      }
      if (this.#connected !== null) this.#healUnlessQuorumConnected();
      this.#deployNewestBuild();
      for (const event of wipeStrandedMembers(world)) this.#step(event);
    }
    return null;
  }

  /**
   * Releases the messages that a slow command holds back. They would otherwise wait for the host's next datagram, which
   * may take a second. A drill that sets the duration of calls releases them itself.
   */
  #endSlowCommands(): void {
    for (const host of this.world.hosts.values()) {
      if (!host.isBusy || host[CALL_MS] !== null) continue;
      for (const kind of ["pause", "resume"] as const) this.#step({ kind, node: host.name });
    }
  }

  /** Sends a retry to another node if its target is down. */
  #rerouteRetry(event: WorldEvent): WorldEvent {
    if (event.kind !== "retry" || this.world.hosts.get(event.node)!.up) return event;
    return {
      ...event,
      node: this.#healthyHosts().find(({ node }) => node?.membership.voter.hasVote)?.name ?? event.node,
    };
  }

  datagram(datagram: Datagram): void {
    const { id, type } = datagram;
    this.#statusCheck.observe(datagram);
    this.#drill?.observe(datagram);
    const slowMs = this.#drill === null ? 0 : this.#drill.delayMs(datagram);
    if (slowMs === null) return this.#schedule({ kind: "drop", datagram: id }, 0);
    this.#schedule({ kind: "deliver", datagram: id }, slowMs + (type === "accept" ? ACCEPT_DELAY_MS : DELAY_MS));
  }

  timer(node: string, name: string, dueMs: number, ticket: number): void {
    this.#queue.add(Math.max(dueMs, this.world.nowMs), { kind: "due", node, name, ticket });
  }

  saving(node: string): void {
    this.#schedule({ kind: "saved", node }, SAVE_MS);
  }

  #step(event: WorldEvent, atMs: number = this.world.nowMs): void {
    if (this.world.step(event, atMs)) this.observe(event, atMs);
  }

  #schedule(event: WorldEvent, delayMs: number): void {
    this.#queue.add(this.world.nowMs + delayMs, event);
  }

  #healFaults(): void {
    const { world } = this;
    for (const node of world.twins.keys()) this.#step({ kind: "end_clone", node });
    this.#healUnlessQuorumConnected();
    if (hasHealthyQuorum(world)) {
      this.#hung = new Set([...world.hosts.values()].filter(({ disk }) => disk.hung).map(({ name }) => name));
    }
    this.#healDisks();
    for (const host of world.hosts.values()) {
      const { name: node } = host;
      if (host.disk.rotten && !host.up) this.#step({ kind: "wipe", node });
      for (const kind of ["resume", "restart"] as const) this.#step({ kind, node });
      if (host.isWriting) this.saving(node);
      for (const [name, { dueMs, ticket }] of world.timers(node)) this.timer(node, name, dueMs, ticket);
    }
  }

  /** Restarts the misconfigured nodes with the correct initial members. */
  #fixConfigurations(): void {
    const founders = this.world.options.hosts.filter(({ join }) => !join).map(({ name }) => name);
    for (const { name: node, founders: configured } of this.world.hosts.values()) {
      if ([...configured.keys()].join() === founders.join()) continue;
      this.#step({ kind: "crash", node });
      this.#step({ kind: "configure", node, founders });
    }
  }

  #deployNewestBuild(): void {
    const isHealed = this.#connected === null && this.#hung.size === 0;
    for (const event of this.subject.earlierBuilds ? finalDeploys(this.world, isHealed) : []) this.#step(event);
  }

  /** A partition may persist only while some voter reaches a majority. */
  #healUnlessQuorumConnected(): void {
    const { world } = this;
    const names = [...world.hosts.keys()];
    const lost: { from: string; to: string }[] = [];
    for (const from of names) for (const to of names) if (world.isCut(from, to)) lost.push({ from, to });
    const mayStay = lost.length > 0 && this.subject.losesForGood !== false;
    this.#connected = mayStay ? connectedMajority(world) : null;
    // A node that has restarted or moved needs a majority to confirm it, so a link to the proposer is not enough.
    const isUnconfirmed = (name: string) =>
      world.hosts.get(name)!.node?.membership.voter.status === "recovering" &&
      !hasHealthyQuorum(world, (other) => !isConnected(world, name, other.name));
    // A node that follows another cluster looks for the live one only among the nodes in its configuration.
    const isStranded = (name: string) => {
      const { node, founders } = world.hosts.get(name)!;
      return isForeign(node?.state.clusterId, world) &&
        ![...founders.keys()].some((other) => other !== name && isConnected(world, name, other));
    };
    if ([...this.#connected ?? []].some((name) => isUnconfirmed(name) || isStranded(name))) this.#connected = null;
    if (this.#connected === null) { for (const connection of lost) this.#step({ kind: "mend", ...connection }); }
  }

  #healDisks(): void {
    for (const node of this.world.hosts.keys()) if (!this.#hung.has(node)) this.#step({ kind: "mend_disk", node });
  }

  /**
   * Whether a majority of the members still has its storage. If no node has learned the last change of the members, it
   * takes a majority of the earlier ones too.
   */
  #hasQuorum(): boolean {
    const { world } = this;
    const isIntact = ({ name, memory }: Member) => {
      const node = world.hosts.get(name)?.node;
      return node === null || (node?.membership.voter.storageId === memory && !isForeign(node.state.clusterId, world));
    };
    return activeMemberLists(world).slice(-2).every((members) => 2 * members.filter(isIntact).length > members.length);
  }

  #beginWrites(count: number): () => boolean {
    this.#writes += count;
    return () => this.#driveWrites();
  }

  /** Issues writes from idle clients, and returns whether every client has completed enough of them. */
  #driveWrites(): boolean {
    const clients = this.world.clients.slice(-LIVENESS_CLIENTS);
    const up = this.#healthyHosts().filter(({ node }) => node?.membership.voter.hasVote).map(({ name }) => name);
    const waiting = clients.filter(({ history }) => history.filter(this.#isAnswered).length < this.#writes);
    for (const client of waiting) {
      if (!client.busy && this.#mayCallAgain(client)) this.#call(client, client === clients[0] ? up.at(-1) : up[0]);
    }
    return waiting.length === 0;
  }

  /** A rejection by a user-defined state machine also counts as progress. */
  #isAnswered = ({ outcome }: RecordedOperation): boolean =>
    outcome.type === "chosen" || (outcome.type === "not_chosen" && this.subject.createMachine !== undefined);

  /** After an unknown outcome a client backs off, because an immediate request would fail the same way. */
  #mayCallAgain({ number, history }: SimClient): boolean {
    const last = history.at(-1);
    return (last !== undefined && this.#isAnswered(last)) ||
      this.world.nowMs >= (this.#askedAtMs.get(number) ?? -Infinity) + RETRY_MS;
  }

  /** Starts a write and schedules its retries. */
  #call({ number, history }: SimClient, node: string | undefined): void {
    if (node === undefined) return;
    const { nowMs } = this.world;
    this.#askedAtMs.set(number, nowMs);
    const value = `${1_000_000 * (number + 1) + history.length}`;
    const operation = this.#commands.substitute({ type: "write", value });
    this.#step({ kind: "call", client: number, operation, node });
    for (let waitMs = RETRY_MS; waitMs < RECOVERY_LIMIT_MS; waitMs += RETRY_MS) {
      this.#queue.add(nowMs + waitMs, { kind: "retry", client: number, node });
    }
  }

  /**
   * Returns whether all nodes can vote in the same instance. It stops a state machine's timers, which may never let
   * them rest. A leader that proposes each timer as it applies the last one cannot be stopped, and stays ahead of its
   * spare followers. It is then enough that all nodes have followed it for `FOLLOWED_INSTANCES`.
   */
  #converged(): boolean {
    for (const { node } of this.subject.createMachine ? this.world.hosts.values() : []) {
      if (node !== null) node.replication.proposals.holds ??= () => false;
    }
    const nodes = this.#healthyHosts().filter((host) => this.#isNearMaster(host)).map(({ node }) => node);
    if (!nodes.every((node) => node?.membership.voter.hasVote)) return false;
    const instances = nodes.map((node) => node!.instanceNumber);
    if (this.subject.createMachine) this.#instanceToReach ??= Math.max(...instances) + FOLLOWED_INSTANCES;
    const hasConverged = new Set(instances).size <= 1 || Math.min(...instances) >= (this.#instanceToReach ?? Infinity);
    if (hasConverged) this.#instanceToReach = null;
    return hasConverged;
  }

  /** Join requests are forwarded only once, so during a partition a node must be within two hops of the master. */
  #isNearMaster({ name }: Host): boolean {
    const { world } = this;
    const master = this.#connected === null ? null : findMaster(world.hosts.values());
    return master === null ||
      [...world.hosts.values()].some(({ name: relay, node }) =>
        node?.membership.voter.hasVote && isConnected(world, name, relay) && isConnected(world, relay, master)
      );
  }

  /** Returns the hosts that must make progress, which excludes removed nodes. */
  #healthyHosts(): Host[] {
    const members = newestMembers(this.world);
    const mayJoin = (host: Host) => host.joins && (this.#connected === null || canJoinInPartition(this.world, host));
    const isWanted = (host: Host) =>
      (mayJoin(host) || members.some(({ name }) => name === host.name)) && (this.#connected?.has(host.name) ?? true);
    return [...this.world.hosts.values()].filter((host) => host.up && !this.#hung.has(host.name) && isWanted(host));
  }
}

/**
 * A joining node asks only the nodes in its configuration or its member list, and may reach none of them. A removed
 * node may not reach the majority that it needs in order to exit.
 */
function canJoinInPartition(world: World, { name, node, founders }: Host): boolean {
  if (node === null || node.instanceNumber === 0 || node.membership.voter.wasMember) return false;
  return [...founders.keys(), ...node.state.members.names]
    .some((other) => other !== name && world.hosts.get(other)?.up && isConnected(world, name, other));
}
