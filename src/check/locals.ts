import type { PeerMessage } from "../node/messages.ts";
import type { Violation } from "../sim/world/events.ts";
import { type Facts, factsOf, ownVotes, type Past } from "./facts.ts";
import { Machine, type Outcome } from "./machine.ts";
import type { MachineState } from "./machine_state.ts";
import type { Model } from "./model.ts";
import { Moves } from "./moves.ts";
import { brokenPromise, unlessTolerated } from "./rules.ts";

/** Additional information about a move. */
export interface Note {
  /** The decisions that the node learned. */
  readonly learned: Outcome["learned"];
  /** The rule that the move breaks, if any. */
  readonly violation: Violation | null;
  /** The states after a crash during the move and a restart, by the number of finished saves. */
  readonly crashed: readonly (readonly [saves: number, local: number])[];
}

/** The state of one machine, together with all messages it has ever sent. */
export interface Local {
  readonly node: number;
  readonly state: MachineState;
  /** Its sent datagrams, as the moves in which they arrive, in order. */
  readonly sent: readonly number[];
  /** What it has revealed. */
  readonly facts: Facts;
  readonly factsNumber: number;
  /** The moves in which its datagrams arrive, by receiver. */
  readonly outgoing: readonly Int32Array[];
}

const NOTHING: Past = { crashes: 0, losses: 0, ownVotes: [] };

/** The highest number of moves, so that a state and a move fit into one number. */
const MOST_MOVES = 4096;

/** Numbers texts. */
class Numbers {
  #numbers = new Map<string, number>();

  /** Returns the number of the text. A new text gets the next number. */
  of(text: string): number {
    const number = this.#numbers.get(text) ?? this.#numbers.size;
    this.#numbers.set(text, number);
    return number;
  }
}

/**
 * The states of single machines and the moves between them, by number. The real classes run once for each state and move. The search over
 * the cluster then only looks up the results.
 */
export class Locals {
  /** All states found so far. */
  readonly all: Local[] = [];
  /** All moves found so far. */
  readonly moves: Moves;
  #notes = new Map<number, Note>();
  /** The results of moves, by state and move. */
  #rows: Int32Array[] = [];
  #machines: readonly Machine[];
  #locals = new Numbers();
  #states = new Numbers();
  #facts = new Numbers();
  #stateNumbers = new WeakMap<MachineState, number>();
  #outcomes = new Map<string, Outcome>();

  /** Contains nothing before `start`. */
  constructor(readonly model: Model) {
    this.moves = new Moves(model);
    this.#machines = model.nodes.map((name) => new Machine(name, model));
  }

  /** Returns the state of each machine after its start. */
  start(): number[] {
    return this.#machines.map((machine, node) => this.#local(node, machine.first, [], NOTHING).number);
  }

  /** Returns the number of the next state plus 1. It is negative if `noteOn` has more information. */
  after(local: number, move: number): number {
    const row = this.#rows[local]!;
    const known = move < row.length ? row[move]! : 0;
    return known !== 0 ? known : this.#explore(local, move);
  }

  /** Returns the additional information about the move. */
  noteOn(local: number, move: number): Note {
    return this.#notes.get(local * MOST_MOVES + move)!;
  }

  #explore(local: number, move: number): number {
    if (move >= MOST_MOVES) throw new RangeError(`more than ${MOST_MOVES} different moves: bound the model more`);
    const { node, sent, facts: { crashes, losses, ownVotes } } = this.all[local]!;
    const { kind } = this.moves.all[move]!;
    const outcome = this.#run(local, move, null);
    const past = {
      crashes: crashes + (kind === "restart" ? 1 : 0),
      losses: losses + (kind === "wipe" ? 1 : 0),
      ownVotes,
    };
    const { number, violation } = this.#local(node, outcome, sent, past);
    const crashed = kind === "restart" || kind === "wipe" ? [] : this.#crash(local, move, outcome.saves);
    const { learned } = outcome;
    const hasNote = learned.length > 0 || violation !== null || crashed.length > 0;
    if (hasNote) this.#notes.set(local * MOST_MOVES + move, { learned, violation, crashed });
    return this.#put(local, move, hasNote ? -(number + 1) : number + 1);
  }

  /** Returns the states after a crash during the move and a restart, by the number of finished saves. */
  #crash(local: number, move: number, saves: number): Note["crashed"] {
    const { node, sent, facts: { crashes, losses, ownVotes } } = this.all[local]!;
    if (crashes >= this.model.bounds.crashes) return [];
    const before = Math.abs(this.after(local, this.moves.ofNodes[node]!.restart)) - 1;
    const past = { crashes: crashes + 1, losses, ownVotes };
    return Array.from(
      { length: saves },
      (_, saves) => [saves, this.#local(node, this.#run(local, move, saves), sent, past).number] as const,
      // If nothing was sent or saved, the crash could also have happened before.
    ).filter(([, next]) => next !== before);
  }

  #put(local: number, move: number, value: number): number {
    let row = this.#rows[local]!;
    if (move >= row.length) {
      const longer = new Int32Array(Math.max(this.moves.all.length, move + 1) + 16);
      longer.set(row);
      this.#rows[local] = row = longer;
    }
    return row[move] = value;
  }

  /** What a machine sent earlier does not influence its behaviour. */
  #run(local: number, move: number, saves: number | null): Outcome {
    const { node, state } = this.all[local]!;
    const key = `${this.#stateNumber(node, state)} ${move} ${saves}`;
    let outcome = this.#outcomes.get(key);
    if (outcome === undefined) {
      outcome = this.#machines[node]!.run(state, this.moves.happening(move), saves);
      this.#outcomes.set(key, outcome);
    }
    return outcome;
  }

  #stateNumber(node: number, state: MachineState): number {
    let number = this.#stateNumbers.get(state);
    if (number === undefined) {
      number = this.#states.of(`${node} ${JSON.stringify(state)}`);
      this.#stateNumbers.set(state, number);
    }
    return number;
  }

  #local(
    node: number,
    { state, sent, error }: Outcome,
    before: readonly number[],
    earlier: Past,
  ): { readonly number: number; readonly violation: Violation | null } {
    const name = this.model.nodes[node]!;
    const now = sent.map((one) => this.moves.deliver(name, one));
    const all = [...new Set([...before, ...now])].sort((a, b) => a - b);
    const past = { ...earlier, ownVotes: ownVotes(name, state.disk, earlier.ownVotes, this.#messages(all)) };
    const number = this.#locals.of(`${this.#stateNumber(node, state)} ${JSON.stringify(past)} ${all}`);
    if (number === this.all.length) {
      this.all.push(this.#describe(node, state, all, past));
      this.#rows.push(new Int32Array(0));
    }
    const violation: Violation | null = error === null
      // The promises on a lost disk bind nobody.
      ? brokenPromise(name, past.losses === 0 ? this.#messages(before) : [], this.#messages(now))
      : { kind: "error", message: `node ${name} has thrown: ${error}` };
    return { number, violation: unlessTolerated(violation, this.model.bug) };
  }

  #describe(node: number, state: MachineState, sent: readonly number[], past: Past): Local {
    const { nodes, bounds: { reach } } = this.model;
    const facts = factsOf(nodes[node]!, state, this.#messages(sent), past);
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
