import type { Bootstrap } from "./bootstrap.ts";
import type { Heartbeats } from "../peers/heartbeats.ts";
import type { LeaseGuard } from "../lease_guard.ts";
import type { MachineVersions } from "../versions/machine_versions.ts";
import { NO_SEAT, OPEN_SEAT } from "./members.ts";
import type { Applicant, JoinMessage, SnapshotMessage } from "../messages.ts";
import type { NodeState } from "../node_state.ts";
import type { NodeView } from "../node_view.ts";
import type { Poll, Polls } from "../peers/polls.ts";
import type { PendingUpdates } from "../pending_updates.ts";
import type { Diagnostic } from "../diagnostic.ts";
import type { Upgrade } from "../versions/upgrade.ts";

/** What a seat needs from its node. */
export interface VoterNode extends NodeView {
  /** The member changes that wait to be chosen. */
  readonly proposals: PendingUpdates;
  /** Asks peers for their position. */
  readonly polls: Polls;
  /** Knows whether a lease may be valid. */
  readonly leaseGuard: LeaseGuard;
  /** Says what this node is, so that the others admit it. */
  readonly introductions: Heartbeats;
  /** Knows which peers belong to this cluster. */
  readonly foundings: Bootstrap;
  /** Knows whether a peer can take part. */
  readonly upgrade: Upgrade;
  /** The node that can get something chosen, if this one cannot. */
  readonly delegate: string | null;
  /** Knows whether a peer has the state machine of the chain. */
  readonly machines: MachineVersions;
  /** Proposes what waits, after all inputs at hand. */
  offerSoon(): void;
  /** Sends a peer the result of the chain. `answers` is the memory that asked for it. */
  sendSnapshot(to: string, answers: string | null): void;
  /** Knows whether the peers have confirmed the state of this node. */
  readonly recollections: { readonly isAsking: boolean };
}

/**
 * Decides whether this node may vote, and gets it a seat.
 *
 * Every state file has a random name, its memory. The list of members says which memory may vote for a node. So a node that has lost its
 * file cannot vote until the others admit its new memory, and forgotten promises do no harm.
 *
 * Founders begin with open seats, and two of three are enough to start. A founder takes its own seat when a majority, including itself, has
 * reported the newest state and no other memory has the seat.
 */
export class Voter {
  /** The name of this node's state file. */
  memory: string;
  /** Whether the list has ever contained this memory. Then it never asks for a seat again, because it must not evict its replacement. */
  wasMember = false;
  /** Whether this node wanted to found another cluster before. An earlier memory may have a seat there. */
  hasLeftFounding = false;
  /** Whether this founder may take its own seat. */
  isCleared = false;
  #pauseMs: number;
  #beganAtMs = Infinity;
  #answeredBy = new Set<string>();
  #askedBack = new Set<string>();
  #farewell: Poll | null = null;
  #isRetired = false;

  /** `node` is the node to get a seat for. */
  constructor(readonly node: VoterNode) {
    this.memory = this.#newMemory();
    this.#pauseMs = node.settings.joinIntervalMs;
  }

  /** Returns its part of the state file. */
  save(): Pick<NodeState, "memory" | "wasMember" | "leaseWindowMs"> {
    const { memory, wasMember, node: { leaseGuard, env } } = this;
    return { memory, wasMember, leaseWindowMs: leaseGuard.windowToSave(env.now()) };
  }

  /** Restores its part of the state file. */
  restore({ memory, wasMember, leaseWindowMs, hasLeftFounding = false }: NodeState): void {
    this.node.leaseGuard.savedWindowMs = leaseWindowMs;
    this.hasLeftFounding = hasLeftFounding;
    this.memory = memory;
    this.wasMember = wasMember;
  }

  /** @deprecated Use `node.leaseGuard.savedWindowMs`. */
  get leaseWindowMs(): number {
    return this.node.leaseGuard.savedWindowMs;
  }
  set leaseWindowMs(ms: number) {
    this.node.leaseGuard.savedWindowMs = ms;
  }

  /** @deprecated Use `node.leaseGuard.waitMs`. */
  get leaseWaitMs(): number {
    return this.node.leaseGuard.waitMs(this.node.env.now());
  }

  /** Whether this node may promise, accept, propose and answer reads in the current instance, unless a lease forbids it. */
  get hasVote(): boolean {
    if (this.node.recollections.isAsking) return false;
    return this.isMember ||
      (this.#seat === OPEN_SEAT && this.isCleared && this.node.foundings.rivals.length === 0);
  }

  /** Whether the list names this memory. */
  get isMember(): boolean {
    return this.#seat === this.memory;
  }

  /** The node starts. */
  start(): void {
    this.#beganAtMs = this.node.env.now();
    this.review();
  }

  /** Takes a new memory, because the old one has forgotten promises or votes. The others have to admit it. */
  renew(): void {
    const { env, introductions, leaseGuard, out } = this.node;
    this.memory = this.#newMemory();
    this.wasMember = false;
    introductions.renew();
    leaseGuard.begin(this.memory, env.now(), Math.max(leaseGuard.windowMs, leaseGuard.savedWindowMs));
    out.setTimer("lease", leaseGuard.waitMs(env.now()) + 1);
    this.review();
  }

  /** Another cluster exists, and this node wants to be a member there. This memory may get a seat in the one that it wanted to found. */
  leaveFounding(): void {
    const { env, introductions, leaseGuard, paxos: { acceptor } } = this.node;
    this.hasLeftFounding = true;
    this.isCleared = false;
    this.#answeredBy.clear();
    this.node.proposals.dropChanges();
    if (acceptor.promisedId !== null) return this.renew();
    this.memory = this.#newMemory();
    leaseGuard.begin(this.memory, env.now(), leaseGuard.savedWindowMs);
    introductions.renew();
  }

  /** Checks whether this memory has its seat, and acts accordingly. Also called by the timer `join`. */
  review(): void {
    if (this.isMember) return this.#settle();
    const { env, out, settings: { joinIntervalMs, foundingMs, syncIntervalMs } } = this.node;
    if (this.wasMember) {
      this.#retire();
      return out.setTimer("join", joinIntervalMs);
    }
    this.node.introductions.greet();
    this.#ask(this.#acquaintances);
    const foundingLeftMs = this.#beganAtMs + foundingMs - env.now();
    out.setTimer("join", foundingLeftMs > 0 ? Math.min(this.#pauseMs, foundingLeftMs + 1) : this.#pauseMs);
    this.#pauseMs = Math.min(2 * this.#pauseMs, syncIntervalMs);
  }

  /** Answers a peer that wants the newest snapshot, and perhaps a seat. */
  receiveJoin(from: string, message: JoinMessage): void {
    const { node, node: { foundings, state: { members, version } } } = this;
    const { memory, address, instead } = message;
    if (message.for !== undefined) return foundings.includes(from) ? this.#admit(message.for, message) : undefined;
    node.sendSnapshot(from, memory);
    // The peer may have just started. Ask back only once, or two nodes would never stop asking each other.
    if (!this.hasVote && !this.wasMember && !this.#askedBack.has(from)) this.#ask([from]);
    this.#askedBack.add(from);
    if (instead === null) return;
    node.introductions.expect(from, memory);
    if (!node.upgrade.knows(from, memory, version) || !node.machines.knows(from, memory)) {
      return node.out.drop("join: its sender is not known to have the version of the chain");
    }
    // Other seats have the name of a memory, which only the nodes of this cluster know.
    if (instead === OPEN_SEAT || instead === NO_SEAT) {
      if (!members.allows({ kind: "admit", name: from, address, memory, instead })) return;
      if (!foundings.admits(from, message)) {
        return node.out.drop("join: its sender has not shown yet that it belongs to this cluster");
      }
    }
    const applicant = { name: from, version };
    this.#admit(applicant, message);
    // The master may not hear the node, or may have its name and run on another machine.
    const { delegate } = node;
    if (delegate !== null && node.introductions.of(delegate) !== null) {
      node.out.send(delegate, { ...message, for: applicant });
    }
  }

  /** Gets the node admitted. */
  #admit({ name, version }: Applicant, { address, memory, instead }: JoinMessage): void {
    const { node } = this;
    if (instead === null || !this.hasVote || version < node.state.version) return;
    node.proposals.addChange({ kind: "admit", name, address, memory, instead });
    node.offerSoon();
  }

  /** Takes note that a peer has answered. Its snapshot has been applied already. */
  receiveAnswer(from: string, { answers }: SnapshotMessage): void {
    if (answers !== this.memory || this.hasVote || this.node.foundings.rivals.includes(from)) return;
    this.#answeredBy.add(from);
    this.#takeOpenSeat();
  }

  /** Returns the reasons why this node cannot vote. */
  get troubles(): Diagnostic[] {
    const { name, state: { members }, peers, foundings: { troubles: strangers } } = this.node;
    if (this.hasVote) return strangers;
    if (this.isMember) {
      const text = `node ${name} has no vote yet and asks the others whether its state file is the newest`;
      return [{ kind: "waiting", about: name, text }, ...strangers];
    }
    if (!this.#mayAsk) {
      const text = `node ${name} is not a member of this cluster: start it with --join to make it one`;
      return [{ kind: "not_a_member", about: name, text }, ...strangers];
    }
    const silent = peers.filter((peer) => !this.#answeredBy.has(peer));
    const what = members.isFounding && !this.node.options.join ? "found the cluster" : "be admitted";
    const missing = silent.length === 0 ? "" : `; no answer from ${silent.join(", ")}`;
    return [
      { kind: "waiting", about: name, text: `node ${name} has no vote yet and waits to ${what}${missing}` },
      ...strangers,
    ];
  }

  #newMemory(): string {
    return Math.floor(this.node.env.random() * 2 ** 52).toString(36);
  }

  get #seat(): string {
    return this.node.state.members.seatOf(this.node.name);
  }

  /** A node may ask for the seat of a founder or of a current member with its name. For any other seat it needs `join`. */
  get #mayAsk(): boolean {
    const { name, options, state: { members } } = this.node;
    return members.find(name) !== undefined || options.join === true;
  }

  get #address(): string {
    const { name, options: { address, founders } } = this.node;
    return address ?? founders.get(name) ?? "";
  }

  /** The nodes to ask. If all members are new, a node from the configuration may still know them. */
  get #acquaintances(): string[] {
    const { name, state: { members }, options: { founders }, foundings: { rivals } } = this.node;
    return [...new Set([...members.names, ...founders.keys(), ...rivals])].filter((other) => other !== name);
  }

  #ask(names: readonly string[]): void {
    const { memory, node: { out, options, peers, state: { members } } } = this;
    // A memory has a seat in one cluster only. So a node that joins asks for one when it knows the cluster.
    const mayAsk = this.#mayAsk && !(options.join && members.isFounding);
    const instead = mayAsk ? this.#seat : null;
    for (const to of names) out.send(to, { type: "join", memory, address: this.#address, instead });
    // Otherwise the answers decide. A node that stood still has not heard them yet.
    if (peers.length === 0) this.#takeOpenSeat();
  }

  /** It prefers an answer from every founder, but one of them may be down. After a while a majority is enough. */
  #takeOpenSeat(): void {
    const { node, memory, node: { state: { members }, peers, settings, env } } = this;
    if (this.isCleared || node.options.join || this.#seat !== OPEN_SEAT || node.foundings.rivals.length > 0) return;
    const answers = peers.filter((peer) => this.#answeredBy.has(peer)).length;
    const isLate = env.now() - this.#beganAtMs >= settings.foundingMs;
    if (answers + 1 < members.quorumSize || (answers < peers.length && !isLate)) return;
    this.isCleared = true;
    node.proposals.addChange({ kind: "admit", name: node.name, address: this.#address, memory, instead: OPEN_SEAT });
    node.offerSoon();
  }

  /** This memory has its seat. The list should also have its current address. */
  #settle(): void {
    const { node, memory } = this;
    this.wasMember = true;
    const change = { kind: "admit", name: node.name, address: this.#address, memory, instead: memory } as const;
    if (!node.state.members.allows(change)) return;
    node.proposals.addChange(change);
    node.offerSoon();
  }

  /**
   * Another memory has the seat, or this node was removed. The others may still need it to learn that. It ends when a majority of them has
   * passed that instance.
   */
  #retire(): void {
    const { node, node: { name, polls, state: { members } } } = this;
    if (this.#farewell !== null) polls.end(this.#farewell);
    const changedAt = members.changedAt(name);
    const farewell: Poll = polls.begin(() => {
      const isPast = (peer: string) => {
        const position = farewell.answers.get(peer);
        return position !== undefined && position.instanceNumber > changedAt && members.isVoter(peer, position.voter);
      };
      if (this.#isRetired || !members.hasQuorum(isPast)) return;
      this.#isRetired = true;
      const member = members.find(name);
      const isOldCopy = member?.address === this.#address;
      const text = member === undefined
        ? `node ${name} was removed from the cluster by instance ${changedAt}`
        : isOldCopy
        ? `the state file of node ${name} is an older copy: another one has had its place since instance ${changedAt}`
        : `node ${name} runs at ${member.address} since instance ${changedAt}: disable this service`;
      node.out.put({ kind: "retired", text, isReplaced: member !== undefined, isOldCopy });
    });
    this.#farewell = farewell;
  }
}
