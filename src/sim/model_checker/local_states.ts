import type { PeerMessage } from "../../protocol/messages.ts";
import { getOrInsert } from "../world/get_or_insert.ts";
import type { Violation } from "../world/events.ts";
import { type Facts, factsOf, type HostHistory, ownVotes } from "./facts.ts";
import { HostRunner, type Outcome } from "./host_runner.ts";
import type { HostState } from "./host_state.ts";
import type { Model } from "./model.ts";
import { Moves } from "./moves.ts";
import { checkPromises, unlessTolerated } from "./invariants.ts";

/** What a transition produces besides its next state. Most transitions have none of this. */
export interface TransitionDetails {
  /** The decisions that the node learned. */
  readonly learned: Outcome["learned"];
  readonly violation: Violation | null;
  /** The states after a crash during the move and a restart, by the number of finished saves. */
  readonly crashed: readonly (readonly [saves: number, local: number])[];
}

/** The local state of one host, including every message it has sent. */
interface LocalState {
  readonly node: number;
  readonly state: HostState;
  /** The sorted IDs of the moves that deliver this host's messages. */
  readonly sent: readonly number[];
  readonly facts: Facts;
  readonly factsNumber: number;
  /** The moves in `sent` that the model's bounds allow, indexed by recipient. */
  readonly outgoing: readonly Int32Array[];
}

const NO_HISTORY: HostHistory = { crashes: 0, losses: 0, ownVotes: [], created: [] };

/** Limit on distinct moves, so that a state ID and a move ID pack into one map key. */
const MAX_MOVES = 4096;

/** Assigns consecutive IDs to distinct strings. */
class Interner {
  #numbers = new Map<string, number>();

  of(text: string): number {
    return getOrInsert(this.#numbers, text, () => this.#numbers.size);
  }
}

/**
 * A memoized transition table for single hosts. The real node runs once per local state and move; the cluster-wide
 * search only looks up the results.
 */
export class LocalStates {
  /** Local states discovered so far, indexed by ID. */
  readonly all: LocalState[] = [];
  readonly moves: Moves;
  #details = new Map<number, TransitionDetails>();
  /** Cached results of `after`, indexed by state and move; 0 means not computed yet. */
  #rows: Int32Array[] = [];
  #hosts: readonly HostRunner[];
  #locals = new Interner();
  #states = new Interner();
  #facts = new Interner();
  #stateNumbers = new WeakMap<HostState, number>();
  #outcomes = new Map<string, Outcome>();

  constructor(readonly model: Model) {
    this.moves = new Moves(model);
    this.#hosts = model.nodes.map((name) => new HostRunner(name, model));
  }

  /** Returns the ID of each host's initial state. */
  start(): number[] {
    return this.#hosts.map((host, node) => this.#intern(node, host.first, [], NO_HISTORY).number);
  }

  /** Returns the next state's ID plus 1, negated if the transition has `details`. */
  after(local: number, move: number): number {
    const row = this.#rows[local]!;
    const known = move < row.length ? row[move]! : 0;
    return known !== 0 ? known : this.#explore(local, move);
  }

  details(local: number, move: number): TransitionDetails {
    return this.#details.get(local * MAX_MOVES + move)!;
  }

  #explore(local: number, move: number): number {
    if (move >= MAX_MOVES) {
      throw new RangeError(`the model has more than ${MAX_MOVES} distinct moves: tighten its bounds`);
    }
    const { node, sent, facts: { crashes, losses, ownVotes, created } } = this.all[local]!;
    const { kind } = this.moves.all[move]!;
    const outcome = this.#run(local, move, null);
    const history = {
      crashes: crashes + (kind === "restart" ? 1 : 0),
      losses: losses + (kind === "wipe" ? 1 : 0),
      ownVotes,
      created,
    };
    const { number, violation } = this.#intern(node, outcome, sent, history);
    const crashed = kind === "restart" || kind === "wipe" ? [] : this.#crash(local, move, outcome.saves);
    const { learned } = outcome;
    const hasDetails = learned.length > 0 || violation !== null || crashed.length > 0;
    if (hasDetails) this.#details.set(local * MAX_MOVES + move, { learned, violation, crashed });
    return this.#cacheTransition(local, move, hasDetails ? -(number + 1) : number + 1);
  }

  /** Returns the states after a crash during the move and a restart, by the number of finished saves. */
  #crash(local: number, move: number, saves: number): TransitionDetails["crashed"] {
    const { node, sent, facts: { crashes, losses, ownVotes, created } } = this.all[local]!;
    if (crashes >= this.model.bounds.crashes) return [];
    const before = Math.abs(this.after(local, this.moves.ofNodes[node]!.restart)) - 1;
    const history = { crashes: crashes + 1, losses, ownVotes, created };
    return Array.from(
      { length: saves },
      (_, saves) => [saves, this.#intern(node, this.#run(local, move, saves), sent, history).number] as const,
      // A crash before anything was sent or saved is equivalent to a crash before the move.
    ).filter(([, next]) => next !== before);
  }

  #cacheTransition(local: number, move: number, value: number): number {
    let row = this.#rows[local]!;
    if (move >= row.length) {
      const longer = new Int32Array(Math.max(this.moves.all.length, move + 1) + 16);
      longer.set(row);
      this.#rows[local] = row = longer;
    }
    return row[move] = value;
  }

  /** Runs the real node. The cache key omits sent messages, because they cannot affect the sender's behaviour. */
  #run(local: number, move: number, saves: number | null): Outcome {
    const { node, state } = this.all[local]!;
    const key = `${this.#stateNumber(node, state)} ${move} ${saves}`;
    return getOrInsert(this.#outcomes, key, () => this.#hosts[node]!.run(state, this.moves.input(move), saves));
  }

  #stateNumber(node: number, state: HostState): number {
    let number = this.#stateNumbers.get(state);
    if (number === undefined) {
      number = this.#states.of(`${node} ${JSON.stringify(state)}`);
      this.#stateNumbers.set(state, number);
    }
    return number;
  }

  #intern(
    node: number,
    { state, sent, learned, error }: Outcome,
    before: readonly number[],
    earlier: HostHistory,
  ): { readonly number: number; readonly violation: Violation | null } {
    const name = this.model.nodes[node]!;
    const now = sent.map((one) => this.moves.deliver(name, one));
    const all = [...new Set([...before, ...now])].sort((a, b) => a - b);
    const created = learned.filter(({ instanceNumber }) => instanceNumber === 0);
    const history = {
      ...earlier,
      ownVotes: ownVotes(name, state.disk, earlier.ownVotes, this.#messages(all)),
      created: [...earlier.created, ...created.map(({ entry }) => JSON.stringify(entry))],
    };
    const number = this.#locals.of(`${this.#stateNumber(node, state)} ${JSON.stringify(history)} ${all}`);
    if (number === this.all.length) {
      this.all.push(this.#createLocalState(node, state, all, history));
      this.#rows.push(new Int32Array(0));
    }
    const violation: Violation | null = error === null
      // A node that lost its disk is a new acceptor, so its earlier promises do not apply.
      ? checkPromises(name, history.losses === 0 ? this.#messages(before) : [], this.#messages(now))
      : { kind: "error", message: `node ${name} has thrown: ${error}` };
    return { number, violation: unlessTolerated(violation, this.model.bug) };
  }

  #createLocalState(node: number, state: HostState, sent: readonly number[], history: HostHistory): LocalState {
    const { nodes, bounds: { reach } } = this.model;
    const facts = factsOf(nodes[node]!, state, this.#messages(sent), history);
    const factsNumber = this.#facts.of(JSON.stringify(facts));
    const reaches = (move: number, name: string): boolean => {
      const { to, message } = this.moves.envelope(move);
      return to === name && (reach[message.type]?.includes(name) ?? true);
    };
    const outgoing = nodes.map((name) => Int32Array.from(sent.filter((move) => reaches(move, name))));
    return { node, state, sent, facts, factsNumber, outgoing };
  }

  #messages(moves: readonly number[]): PeerMessage[] {
    return moves.map((move) => this.moves.envelope(move).message);
  }
}
