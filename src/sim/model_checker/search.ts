import type { Violation } from "../world/events.ts";
import type { Facts, Verdict } from "./facts.ts";
import { LocalStates, type TransitionDetails } from "./local_states.ts";
import type { Model } from "./model.ts";
import type { Step } from "./moves.ts";
import { checkLearned, InvariantChecker, unlessTolerated } from "./invariants.ts";
import { Rows, Tuples } from "./tuples.ts";

/** A violation with a shortest path. */
export interface Counterexample {
  readonly violation: Violation;
  /** The steps from the initial state. The last one causes the violation. */
  readonly path: readonly Step[];
}

export interface Progress {
  /** The number of unique states found. */
  readonly states: number;
  /** The number of states with all moves tried. */
  readonly expanded: number;
  /** The length of the shortest path to the latest state. */
  readonly depth: number;
}

/**
 * Searches all states of a cluster breadth-first, so the first violation found has a shortest path.
 *
 * A state is a tuple of one local state ID per host, covering its memory, disk and sent messages. Any sent message can
 * arrive at any time, repeatedly or never, so loss, duplication and reordering need no moves of their own.
 */
export class Search {
  readonly locals: LocalStates;
  /** The first violation found, which ends the search. */
  counterexample: Counterexample | null = null;
  /** Names of the reachability conditions satisfied so far. */
  readonly seen: Set<string> = new Set();
  #states: Tuples;
  #parents = new Rows(1);
  #facts: Tuples;
  #checker: InvariantChecker;
  #verdicts: Verdict[] = [];
  #next = 0;
  #depth = 0;
  #layerEnd = 1;
  #from: Uint32Array;
  #to: Uint32Array;
  #fact: Uint32Array;

  constructor(readonly model: Model) {
    const width = model.nodes.length;
    this.locals = new LocalStates(model);
    this.#states = new Tuples(width);
    this.#facts = new Tuples(width);
    [this.#from, this.#to, this.#fact] = [new Uint32Array(width), new Uint32Array(width), new Uint32Array(width)];
    this.#to.set(this.locals.start());
    this.#checker = new InvariantChecker(model, this.locals.all[this.#to[0]!]!.state.node);
    this.#states.intern(this.#to);
    this.#parents.append([0]);
    this.#verdict();
  }

  get progress(): Progress {
    return { states: this.#states.size, expanded: this.#next, depth: this.#depth };
  }

  /** Whether every state and every move was tried. */
  get isComplete(): boolean {
    return this.counterexample === null && this.#next === this.#states.size;
  }

  /** Processes up to this many states. Returns whether there are more. */
  expand(count: number): boolean {
    for (let i = 0; i < count && this.counterexample === null && this.#next < this.#states.size; i++) {
      this.#expandNext();
    }
    return this.counterexample === null && this.#next < this.#states.size;
  }

  #expandNext(): void {
    if (this.#next === this.#layerEnd) {
      this.#depth++;
      this.#layerEnd = this.#states.size;
    }
    const stateId = this.#next++;
    this.#states.read(stateId, this.#from);
    this.#to.set(this.#from);
    const mayCrash = this.#countCrashes() < this.model.bounds.crashes;
    for (let node = 0; node < this.#from.length; node++) this.#moveNode(stateId, node, mayCrash);
    if (this.model.bounds.ticks > 0) this.#tick(stateId);
  }

  /** Advances all clocks together. */
  #tick(stateId: number): void {
    for (let node = 0; node < this.#from.length; node++) this.#to[node] = this.#afterTick(this.#from[node]!, node);
    this.#states.intern(this.#to);
    if (!this.#states.added) return;
    this.#parents.append([stateId]);
    const { violation } = this.#verdict();
    if (violation !== null) this.#recordViolation(violation, stateId, this.#tickStep());
  }

  #afterTick(local: number, node: number): number {
    return Math.abs(this.locals.after(local, this.locals.moves.ofNodes[node]!.tick)) - 1;
  }

  #tickStep(): Step {
    return { move: this.locals.moves.all[this.locals.moves.ofNodes[0]!.tick]!, crashedAfterSaves: null };
  }

  #countCrashes(): number {
    let crashes = 0;
    for (let node = 0; node < this.#from.length; node++) crashes += this.locals.all[this.#from[node]!]!.facts.crashes;
    return crashes;
  }

  /** Returns whether each node has lost at least this many disks. */
  #hasLost(losses: readonly number[]): boolean {
    return losses.every((count, node) => count <= this.locals.all[this.#from[node]!]!.facts.losses);
  }

  #moveNode(stateId: number, node: number, mayCrash: boolean): void {
    const { all } = this.locals;
    const local = this.#from[node]!;
    const { timers, restart, wipes, creations } = this.locals.moves.ofNodes[node]!;
    const loss = wipes[all[local]!.facts.losses];
    if (loss !== undefined) this.#try(stateId, node, local, loss, mayCrash);
    for (const { move, losses } of creations) {
      if (this.#hasLost(losses)) this.#try(stateId, node, local, move, mayCrash);
    }
    for (let i = 0; i < timers.length; i++) this.#try(stateId, node, local, timers[i]!, mayCrash);
    if (mayCrash) this.#try(stateId, node, local, restart, mayCrash);
    for (let sender = 0; sender < this.#from.length; sender++) {
      const envelopes = all[this.#from[sender]!]!.outgoing[node]!;
      for (let i = 0; i < envelopes.length; i++) this.#try(stateId, node, local, envelopes[i]!, mayCrash);
    }
  }

  #try(stateId: number, node: number, local: number, move: number, mayCrash: boolean): void {
    const after = this.locals.after(local, move);
    if (after === local + 1 || this.counterexample !== null) return;
    const next = Math.abs(after) - 1;
    if (next !== local) this.#visit(stateId, node, next, move, null);
    if (after < 0) this.#checkDetails(stateId, node, next, move, mayCrash);
    this.#to[node] = local;
  }

  #visit(stateId: number, node: number, next: number, move: number, crashedAfterSaves: number | null): void {
    this.#to[node] = next;
    this.#states.intern(this.#to);
    if (!this.#states.added) return;
    this.#parents.append([stateId]);
    const { all } = this.locals;
    if (all[this.#from[node]!]!.factsNumber === all[next]!.factsNumber) return;
    const { violation } = this.#verdict();
    if (violation !== null) {
      this.#recordViolation(violation, stateId, { move: this.locals.moves.all[move]!, crashedAfterSaves });
    }
  }

  /** Checks what the node learned in a transition, and visits the states where a crash interrupts it. */
  #checkDetails(stateId: number, node: number, next: number, move: number, mayCrash: boolean): void {
    const { learned, violation, crashed } = this.locals.details(this.#from[node]!, move);
    this.#to[node] = next;
    const wrong = violation ?? this.#checkLearned(this.locals.all[next]!.facts, learned);
    if (wrong !== null) {
      this.#recordViolation(wrong, stateId, { move: this.locals.moves.all[move]!, crashedAfterSaves: null });
    }
    for (const [saves, next] of crashed) if (mayCrash) this.#visit(stateId, node, next, move, saves);
  }

  #checkLearned(facts: Facts, learned: TransitionDetails["learned"]): Violation | null {
    if (learned.length === 0) return null;
    const { decisions } = this.#verdict();
    const wrong = learned.map((one) => checkLearned(facts, one, decisions)).find((one) => one !== null) ?? null;
    return unlessTolerated(wrong, this.model.bug);
  }

  /** Checks the invariants of the state in `#to`. Verdicts are cached per combination of facts. */
  #verdict(): Verdict {
    const { all } = this.locals;
    for (let node = 0; node < this.#to.length; node++) this.#fact[node] = all[this.#to[node]!]!.factsNumber;
    const number = this.#facts.intern(this.#fact);
    if (!this.#facts.added) return this.#verdicts[number]!;
    const facts = Array.from(this.#to, (local) => all[local]!.facts);
    const verdict = this.#checker.check(facts);
    for (const { name, holds } of this.model.sometimes) {
      if (!this.seen.has(name) && holds(facts, verdict)) this.seen.add(name);
    }
    return this.#verdicts[number] = verdict;
  }

  #recordViolation(violation: Violation, stateId: number, last: Step): void {
    this.counterexample ??= { violation, path: [...this.#pathTo(stateId), last] };
  }

  /** Rebuilds a path. To save memory only parent states are stored, so each move is found again by trial. */
  #pathTo(stateId: number): Step[] {
    const stateIds: number[] = [];
    for (let at = stateId; at !== 0; at = this.#parents.at(at, 0)) stateIds.unshift(at);
    const from = new Uint32Array(this.#from.length);
    const to = new Uint32Array(this.#from.length);
    return stateIds.map((at) => {
      this.#states.read(this.#parents.at(at, 0), from);
      this.#states.read(at, to);
      if (this.model.bounds.ticks > 0 && from.every((local, node) => this.#afterTick(local, node) === to[node])) {
        return this.#tickStep();
      }
      const node = from.findIndex((local, index) => local !== to[index]);
      return this.#stepBetween([...from], node, to[node]!);
    });
  }

  #stepBetween(from: readonly number[], node: number, next: number): Step {
    const { all, moves } = this.locals;
    const { timers, restart, wipes, creations } = moves.ofNodes[node]!;
    const local = from[node]!;
    const delivered = from.flatMap((sender) => [...all[sender]!.outgoing[node]!]);
    for (const move of [...timers, restart, ...wipes, ...creations.map(({ move }) => move), ...delivered]) {
      const after = this.locals.after(local, move);
      if (Math.abs(after) - 1 === next) return { move: moves.all[move]!, crashedAfterSaves: null };
      const crash = after < 0 ? this.locals.details(local, move).crashed.find(([, to]) => to === next) : undefined;
      if (crash !== undefined) return { move: moves.all[move]!, crashedAfterSaves: crash[0] };
    }
    throw new Error(`no move leads from state ${local} of node ${node} to ${next}`);
  }
}
