import type { Violation } from "../sim/world/events.ts";
import type { Verdict } from "./facts.ts";
import { Judge } from "./judge.ts";
import { Locals, type Note } from "./locals.ts";
import type { Model } from "./model.ts";
import type { Step } from "./moves.ts";
import { judgeLearned, unlessTolerated } from "./rules.ts";
import { Rows, Tuples } from "./tuples.ts";

/** A violation with a shortest path. */
export interface Broken {
  /** The rule. */
  readonly violation: Violation;
  /** The path from the start. Its last step breaks the rule. */
  readonly path: readonly Step[];
}

export interface Progress {
  /** The number of different states found. */
  readonly states: number;
  /** The number of states with all moves tried. */
  readonly expanded: number;
  /** The length of the shortest path to the latest state. */
  readonly depth: number;
}

/**
 * Searches all states of a cluster breadth-first, so the first violation has a shortest path.
 *
 * A state is a tuple with one number per machine. Each number stands for the memory, the disk and all sent messages of the machine. Any
 * sent message can arrive at any time, in any order, any number of times, or never. So the network needs no moves of its own.
 */
export class Search {
  /** The states of the machines. */
  readonly locals: Locals;
  /** The violation. It ends the search. */
  broken: Broken | null = null;
  /** The expected events that have happened. */
  readonly seen: Set<string> = new Set();
  #states: Tuples;
  #parents = new Rows(1);
  #facts: Tuples;
  #judge: Judge;
  #verdicts: Verdict[] = [];
  #next = 0;
  #depth = 0;
  #layerEnd = 1;
  #from: Uint32Array;
  #to: Uint32Array;
  #fact: Uint32Array;

  /** Starts when all nodes have started. */
  constructor(readonly model: Model) {
    const width = model.nodes.length;
    this.locals = new Locals(model);
    this.#states = new Tuples(width);
    this.#facts = new Tuples(width);
    [this.#from, this.#to, this.#fact] = [new Uint32Array(width), new Uint32Array(width), new Uint32Array(width)];
    this.#to.set(this.locals.start());
    this.#judge = new Judge(model, this.locals.all[this.#to[0]!]!.state.node);
    this.#states.intern(this.#to);
    this.#parents.append([0]);
    this.#verdict();
  }

  get progress(): Progress {
    return { states: this.#states.size, expanded: this.#next, depth: this.#depth };
  }

  /** Whether every state and every move was tried. */
  get isComplete(): boolean {
    return this.broken === null && this.#next === this.#states.size;
  }

  /** The memory for the states, in bytes. */
  get bytes(): number {
    return this.#states.bytes + this.#parents.bytes + this.#facts.bytes;
  }

  /** Processes up to this many states. Returns whether there are more. */
  expand(count: number): boolean {
    for (let i = 0; i < count && this.broken === null && this.#next < this.#states.size; i++) this.#expandNext();
    return this.broken === null && this.#next < this.#states.size;
  }

  #expandNext(): void {
    if (this.#next === this.#layerEnd) {
      this.#depth++;
      this.#layerEnd = this.#states.size;
    }
    const place = this.#next++;
    this.#states.read(place, this.#from);
    this.#to.set(this.#from);
    const mayCrash = this.#crashes() < this.model.bounds.crashes;
    for (let node = 0; node < this.#from.length; node++) this.#moveNode(place, node, mayCrash);
    if (this.model.bounds.ticks > 0) this.#tick(place);
  }

  /** A tick moves all clocks. */
  #tick(place: number): void {
    for (let node = 0; node < this.#from.length; node++) this.#to[node] = this.#ticked(this.#from[node]!, node);
    this.#states.intern(this.#to);
    if (!this.#states.added) return;
    this.#parents.append([place]);
    const { violation } = this.#verdict();
    if (violation !== null) this.#break(violation, place, this.#tickStep());
  }

  #ticked(local: number, node: number): number {
    return Math.abs(this.locals.after(local, this.locals.moves.ofNodes[node]!.tick)) - 1;
  }

  #tickStep(): Step {
    return { move: this.locals.moves.all[this.locals.moves.ofNodes[0]!.tick]!, crashedAfterSaves: null };
  }

  #crashes(): number {
    let crashes = 0;
    for (let node = 0; node < this.#from.length; node++) crashes += this.locals.all[this.#from[node]!]!.facts.crashes;
    return crashes;
  }

  /** Founders that find their seats open must remain a minority, so not every disk may be lost. */
  #mayLose(node: number): boolean {
    const { nodes } = this.model;
    const open = nodes.filter((_, other) => other === node || this.locals.all[this.#from[other]!]!.facts.hasOpenSeat);
    return 2 * open.length < nodes.length;
  }

  #moveNode(place: number, node: number, mayCrash: boolean): void {
    const { all } = this.locals;
    const local = this.#from[node]!;
    const { timers, restart, wipes } = this.locals.moves.ofNodes[node]!;
    const loss = wipes[all[local]!.facts.losses];
    if (loss !== undefined && this.#mayLose(node)) this.#try(place, node, local, loss, mayCrash);
    for (let i = 0; i < timers.length; i++) this.#try(place, node, local, timers[i]!, mayCrash);
    if (mayCrash) this.#try(place, node, local, restart, mayCrash);
    for (let sender = 0; sender < this.#from.length; sender++) {
      const envelopes = all[this.#from[sender]!]!.outgoing[node]!;
      for (let i = 0; i < envelopes.length; i++) this.#try(place, node, local, envelopes[i]!, mayCrash);
    }
  }

  #try(place: number, node: number, local: number, move: number, mayCrash: boolean): void {
    const after = this.locals.after(local, move);
    if (after === local + 1 || this.broken !== null) return;
    const next = Math.abs(after) - 1;
    if (next !== local) this.#visit(place, node, next, move, null);
    if (after < 0) this.#consider(place, node, next, move, mayCrash);
    this.#to[node] = local;
  }

  #visit(place: number, node: number, next: number, move: number, crashedAfterSaves: number | null): void {
    this.#to[node] = next;
    this.#states.intern(this.#to);
    if (!this.#states.added) return;
    this.#parents.append([place]);
    const { all } = this.locals;
    if (all[this.#from[node]!]!.factsNumber === all[next]!.factsNumber) return;
    const { violation } = this.#verdict();
    if (violation !== null) this.#break(violation, place, { move: this.locals.moves.all[move]!, crashedAfterSaves });
  }

  /** A move with additional information. */
  #consider(place: number, node: number, next: number, move: number, mayCrash: boolean): void {
    const { learned, violation, crashed } = this.locals.noteOn(this.#from[node]!, move);
    this.#to[node] = next;
    const wrong = violation ?? this.#wronglyLearned(this.model.nodes[node]!, learned);
    if (wrong !== null) this.#break(wrong, place, { move: this.locals.moves.all[move]!, crashedAfterSaves: null });
    for (const [saves, next] of crashed) if (mayCrash) this.#visit(place, node, next, move, saves);
  }

  #wronglyLearned(name: string, learned: Note["learned"]): Violation | null {
    if (learned.length === 0) return null;
    const { decisions } = this.#verdict();
    const wrong = learned.map((one) => judgeLearned(name, one, decisions)).find((one) => one !== null) ?? null;
    return unlessTolerated(wrong, this.model.bug);
  }

  /** Judges the current state. The result is stored for each combination of revealed facts. */
  #verdict(): Verdict {
    const { all } = this.locals;
    for (let node = 0; node < this.#to.length; node++) this.#fact[node] = all[this.#to[node]!]!.factsNumber;
    const number = this.#facts.intern(this.#fact);
    if (!this.#facts.added) return this.#verdicts[number]!;
    const facts = Array.from(this.#to, (local) => all[local]!.facts);
    const verdict = this.#judge.judge(facts);
    for (const { name, holds } of this.model.sometimes) {
      if (!this.seen.has(name) && holds(facts, verdict)) this.seen.add(name);
    }
    return this.#verdicts[number] = verdict;
  }

  #break(violation: Violation, place: number, last: Step): void {
    this.broken ??= { violation, path: [...this.#pathTo(place), last] };
  }

  /** Only the previous state is stored. The move is found by trying all again. */
  #pathTo(place: number): Step[] {
    const places: number[] = [];
    for (let at = place; at !== 0; at = this.#parents.at(at, 0)) places.unshift(at);
    const [from, to] = [new Uint32Array(this.#from.length), new Uint32Array(this.#from.length)];
    return places.map((at) => {
      this.#states.read(this.#parents.at(at, 0), from);
      this.#states.read(at, to);
      if (this.model.bounds.ticks > 0 && from.every((local, node) => this.#ticked(local, node) === to[node])) {
        return this.#tickStep();
      }
      const node = from.findIndex((local, index) => local !== to[index]);
      return this.#stepBetween([...from], node, to[node]!);
    });
  }

  #stepBetween(from: readonly number[], node: number, next: number): Step {
    const { all, moves } = this.locals;
    const { timers, restart, wipes } = moves.ofNodes[node]!;
    const local = from[node]!;
    const delivered = from.flatMap((sender) => [...all[sender]!.outgoing[node]!]);
    for (const move of [...timers, restart, ...wipes, ...delivered]) {
      const after = this.locals.after(local, move);
      if (Math.abs(after) - 1 === next) return { move: moves.all[move]!, crashedAfterSaves: null };
      const crash = after < 0 ? this.locals.noteOn(local, move).crashed.find(([, to]) => to === next) : undefined;
      if (crash !== undefined) return { move: moves.all[move]!, crashedAfterSaves: crash[0] };
    }
    throw new Error(`no move leads from state ${local} of node ${node} to ${next}`);
  }
}
