// Creates a cluster. An empty node cannot tell whether it is new or has lost its disk, so it never votes. Instance 0 is
// therefore not decided by Paxos: its entry is a function of what the empty nodes have saved, and fills every seat.
//
// A node applies that entry only if it is empty and listed with its own storage ID, and in one of two cases:
// - All initial members have reported the entry's cluster ID, and `waitForAll` or a client asks for the cluster. Each
//   knew all storage IDs while it was still empty, so there was a moment at which all were empty at once.
// - One process has created the state files of all initial members, and a majority runs from those.
// The other members then get the state in a snapshot, as after any missed instance.
//
// Invariants (M4 in safety.md):
// - The cluster ID is a hash of the rest of the entry, so nodes with one ID have applied the same instance 0.
// - Once a member has saved that entry, it never reports itself as empty again under its storage ID.
import type { MachineCheck } from "../../machine/deploys/machine_check.ts";
import { type Diagnostic, diagnostic } from "../../protocol/diagnostic.ts";
import { clockInstance, MAX_SKIP_TO } from "../../protocol/instance_numbers.ts";
import type { Hello } from "../../protocol/messages.ts";
import type { Entry } from "../../store/entry.ts";
import { fnv1a } from "../../common/hash.ts";
import { UNFILLED_SEAT } from "../../store/members.ts";
import type { Context } from "../context.ts";
import type { InitialMember, NodeState } from "../node_state.ts";
import type { NodeOptions } from "../ports.ts";
import type { Heartbeats } from "./heartbeats.ts";
import type { StorageIdentity } from "./storage_id.ts";

/** Returns the entry of instance 0. */
export function firstEntry(initial: readonly InitialMember[]): Entry {
  const members = initial.toSorted((a, b) => a.name < b.name ? -1 : 1)
    .map(({ name, address, memory }) => ({ kind: "admit", name, address, memory, instead: UNFILLED_SEAT } as const));
  // An earlier cluster has ended when a majority was empty. The median also ignores one wrong clock.
  const skipTo = initial.map(({ firstInstance }) => firstInstance).sort((a, b) => a - b)[(initial.length - 1) >> 1]!;
  const entry = { members, ...(skipTo > 1 && { skipTo }) };
  const text = JSON.stringify(entry);
  // Two hashes, because 32 bits are too few for an ID.
  return { ...entry, clusterId: [text, `.${text}`].map((input) => fnv1a(input).toString(36)).join("") };
}

/** Such a node creates a cluster whenever it has no state, so it must never be one of several members. */
export function listsOnlyItself({ name, founders, join }: NodeOptions): boolean {
  return !join && founders.size === 1 && founders.has(name);
}

/**
 * Creates a cluster from its empty initial members.
 *
 * @internal
 */
export class Bootstrap {
  #firstInstance: number;
  /** The initial members whose state files were created together with this node's; empty otherwise. */
  #siblings: readonly InitialMember[] = [];
  #replacesDamage = false;
  #startedAtMs = Infinity;
  /** The cluster ID in this node's last heartbeats. */
  #reportedId: string | undefined;

  constructor(
    readonly node: Context,
    private readonly own: Readonly<StorageIdentity>,
    private readonly heartbeats: Heartbeats,
    private readonly machines: MachineCheck,
  ) {
    const wallMs = node.options.startsAtClock ? node.env.wallNow?.() ?? 0 : 0;
    this.#firstInstance = Math.min(Math.max(clockInstance(wallMs), 1), MAX_SKIP_TO);
  }

  /** Returns what an empty node must save. */
  save(): NonNullable<NodeState["bootstrap"]> {
    const saved = { firstInstance: this.#firstInstance, siblings: this.#siblings };
    return this.#replacesDamage ? { ...saved, replacesDamage: true } : saved;
  }

  restore({ bootstrap }: NodeState): void {
    if (bootstrap === undefined) return;
    const { founders } = this.node.options;
    const { firstInstance, siblings, replacesDamage = false } = bootstrap;
    this.#replacesDamage = replacesDamage;
    const isAsConfigured = siblings.length === founders.size &&
      siblings.every(({ name, address }) => founders.get(name) === address);
    this.#firstInstance = firstInstance;
    this.#siblings = isAsConfigured ? siblings : [];
  }

  start(): void {
    this.#startedAtMs = this.node.env.now();
    this.review();
  }

  /** Returns the heartbeat field of a node that is ready to become an initial member. */
  heartbeatFields(): Pick<Hello, "bootstrap"> {
    if (!this.#takesPart) return {};
    const clusterId = this.#reportedId;
    const { address } = this.own;
    return { bootstrap: { address, firstInstance: this.#firstInstance, ...(clusterId && { clusterId }) } };
  }

  /** Creates the cluster if it may, and tells the peers what it has heard of them. Call it after each heartbeat. */
  review(): void {
    if (!this.#takesPart) return;
    const { env, options: { waitForAll = true, hasHeardOtherProtocol }, settings } = this.node;
    if (this.#hasSiblingMajority) {
      // A member that keeps its state in another directory may have a cluster already, and gets the time to say so.
      // One with another protocol cannot.
      const isLate = env.now() - this.#startedAtMs >= settings.foundingMs && !hasHeardOtherProtocol?.();
      if (this.#missing.length === 0 || isLate) this.#apply(firstEntry(this.#siblings));
      return;
    }
    const clusterId = this.#candidate?.clusterId;
    const isNew = clusterId !== this.#reportedId;
    this.#reportedId = clusterId;
    if (isNew) this.heartbeats.renew();
    if (waitForAll || this.node.peers.length === 0) this.create();
  }

  /** Asks again for the heartbeats that a bootstrap lacks, because those to a silent peer back off for a minute. */
  askAgain(): void {
    if (!this.#takesPart) return;
    const lacking = this.#missing.length > 0 ? this.#missing : this.#unconfirmed;
    for (const name of lacking) this.heartbeats.ask(name);
    this.review();
  }

  /** Creates the cluster if all initial members are empty and know of each other. */
  create(): void {
    const entry = this.#takesPart && !this.#hasSiblingMajority ? this.#candidate : null;
    if (entry !== null && this.#unconfirmed.length === 0) this.#apply(entry);
  }

  #apply(entry: Entry): void {
    this.node.learn(entry);
    for (const name of this.node.peers) this.node.sendSnapshot(name, null);
    this.heartbeats.renew();
  }

  /** The entry for the storage IDs that this node has heard; `null` unless it hears all initial members. */
  get #candidate(): Entry | null {
    const heard = this.#names.map((name) => this.heardAs(name));
    return heard.every((member) => member !== null) ? firstEntry(heard) : null;
  }

  /** Returns the node as an initial member; `null` unless it is ready to become one of the same cluster. */
  protected heardAs(name: string): InitialMember | null {
    const { storageId, address } = this.own;
    if (name === this.node.name) return { name, address, memory: storageId, firstInstance: this.#firstInstance };
    const hello = this.heartbeats.of(name);
    if (hello?.bootstrap === undefined || !this.machines.knows(name, hello.memory)) return null;
    if (hello.founders?.join() !== this.#names.join()) return null;
    const { memory, bootstrap } = hello;
    return { name, address: bootstrap.address, memory, firstInstance: bootstrap.firstInstance };
  }

  /** Returns whether the peer has heard the same storage IDs as this node. */
  protected confirms(name: string): boolean {
    return this.heartbeats.of(name)?.bootstrap?.clusterId === this.#candidate?.clusterId;
  }

  get #missing(): string[] {
    return this.#names.filter((name) => this.heardAs(name) === null);
  }

  get #unconfirmed(): string[] {
    return this.node.peers.filter((name) => !this.confirms(name));
  }

  get #hasSiblingMajority(): boolean {
    const running = this.#siblings.filter(({ name, memory }) => this.heardAs(name)?.memory === memory);
    return running.some(({ name }) => name === this.node.name) && 2 * running.length > this.#siblings.length;
  }

  get #takesPart(): boolean {
    const { name, options: { founders, join }, replication: { transfer }, state: { clusterId } } = this.node;
    return clusterId === undefined && transfer.stage === null && !join && !this.#replacesDamage && founders.has(name);
  }

  /** The initial members that the configuration names. */
  get #names(): string[] {
    return [...this.node.options.founders.keys()].sort();
  }

  /** Says what an empty node is waiting for. */
  get whyWaiting(): Diagnostic {
    const { name, peers, options: { waitForAll = true } } = this.node;
    const silent = peers.filter((peer) => this.heartbeats.of(peer) === null);
    const joining = peers.filter((peer) => !silent.includes(peer) && !this.heartbeats.of(peer)!.founders);
    const missing = silent.length === 0 ? "" : `; no answer from ${silent.join(", ")}`;
    const start = `node ${name} has no state, and waits`;
    if (this.#replacesDamage) {
      const next =
        "start the other members; if no majority has an intact state, run `paxos recover` on one that has; " +
        "to start afresh instead, delete the state directories of all nodes";
      return diagnostic(
        "waiting",
        name,
        `node ${name} had a damaged or missing state file, and waits to be readmitted${missing}`,
        next,
      );
    }
    if (!this.#takesPart) return diagnostic("waiting", name, `${start} to be admitted${missing}`);
    // A silent peer may have the data of an earlier cluster, so removing `join` is not suggested until all have
    // answered.
    if (joining.length > 0 && silent.length === 0) {
      const text = `${start}, because the option "join" keeps ${joining.join(", ")} out of a new cluster`;
      return diagnostic("waiting", name, text, `if the cluster is new, restart ${joining.join(", ")} without "join"`);
    }
    if (this.#siblings.length > 0 && silent.length === peers.length) {
      return diagnostic("waiting", name, `${start} for the other members${missing}`, "start them");
    }
    if (waitForAll) {
      const next = "start every initial member, because one may have the data of an earlier cluster";
      return diagnostic("waits_for_all", name, `${start} for all initial members${missing}`, next);
    }
    const next = "if the cluster is new, start all its nodes and run `paxos create`; " +
      "otherwise start the nodes that have its state";
    return diagnostic("not_created", name, `${start} for a cluster to be created or to admit it${missing}`, next);
  }

  /** Reports each peer that is configured with other initial members. */
  get troubles(): Diagnostic[] {
    if (!this.#takesPart) return [];
    const own = this.#names.join(", ");
    return this.node.peers.flatMap((peer) => {
      const theirs = this.heartbeats.of(peer)?.founders?.join(", ") ?? own;
      const text = `node ${peer} is configured with the initial members ${theirs}, ` +
        `and node ${this.node.name} with ${own}`;
      return theirs === own ? [] : [diagnostic("other_configuration", peer, text)];
    });
  }
}
