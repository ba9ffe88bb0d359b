import type { Diagnostic } from "../diagnostic.ts";
import { invariant } from "../invariant.ts";
import type { JoinMessage, SnapshotMessage } from "../messages.ts";
import type { NodeState } from "../node_state.ts";
import { forwardJoin, proposeAdmission, screenApplicant } from "./admission.ts";
import { OPEN_SEAT } from "./members.ts";
import { Retirement } from "./retirement.ts";
import type { VoterNode } from "./voter_node.ts";

/** Whether a node votes, or why it does not. */
export type VoterStatus =
  /** Restarted, and waiting for its peers to confirm that its state file was not rolled back. */
  | "recovering"
  /** Waiting for the other initial members in order to create the cluster. */
  | "bootstrapping"
  /** Not admitted to the existing cluster yet. */
  | "joining"
  | "voting"
  /** Removed, or replaced by another storage ID. */
  | "retired";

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
  readonly #retirement = new Retirement();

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

  /** The single source of voting eligibility. It is derived on each call, so it cannot disagree with the member list. */
  get status(): VoterStatus {
    const { node } = this;
    if (node.recollections.isAsking) return "recovering";
    if (this.isMember) return "voting";
    if (this.#seat === OPEN_SEAT && this.isCleared && node.foundings.rivals.length === 0) return "voting";
    if (this.wasMember) return "retired";
    return node.state.members.isFounding && !node.options.join ? "bootstrapping" : "joining";
  }

  /** Whether this node may promise, accept, propose and answer reads in the current instance, unless a lease forbids it. */
  get hasVote(): boolean {
    return this.status === "voting";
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
      this.#retirement.check(this.node, this.#address);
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
    const { node } = this;
    if (message.for !== undefined) {
      if (node.foundings.includes(from) && this.hasVote) proposeAdmission(node, message.for, message);
      return;
    }
    node.sendSnapshot(from, message.memory);
    // The peer may have just started. Ask back only once, or two nodes would never stop asking each other.
    if (!this.hasVote && !this.wasMember && !this.#askedBack.has(from)) this.#ask([from]);
    this.#askedBack.add(from);
    const applicant = screenApplicant(node, from, message);
    if (applicant === null) return;
    if (this.hasVote) proposeAdmission(node, applicant, message);
    forwardJoin(node, applicant, message);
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
    invariant(this.status !== "retired", "a retired storage ID never asks for a seat");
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
}
