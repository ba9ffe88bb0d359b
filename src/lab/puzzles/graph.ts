// All positions that a puzzle can reach, and how far each is from a disagreement.
import type { PeerMessage } from "../../node/messages.ts";
import { formatProposalId } from "../../paxos/proposal_id.ts";
import type { Schedule } from "../../sim/shrink/schedule.ts";
import type { Subject } from "../../sim/subject.ts";
import { type Happening, type MachineState, playMachine } from "./machine.ts";
import { codeOf, DRINKS, LETTERS, moveOf, receiverOf, type Side } from "./moves.ts";

/** A machine with its past. Machines that will behave alike share one. */
interface Local {
  readonly number: number;
  readonly past: readonly Happening[];
  readonly state: MachineState;
  /** What comes of each happening. */
  readonly next: Map<string, Step>;
}

interface Step {
  readonly local: Local;
  /** The sent messages, by the codes of the moves that deliver them. */
  readonly letters: readonly (readonly [code: string, letter: Letter])[];
}

interface Letter {
  readonly number: number;
  readonly message: PeerMessage;
}

export interface Position {
  /** Equal for equal positions. */
  readonly key: string;
  readonly machines: Readonly<Record<Side | "B", Local>>;
  /** The newest message of each kind, by the code of its move. */
  readonly letters: ReadonlyMap<string, Letter>;
  /** The machines that clients have told a drink. */
  readonly told: string;
  /** How often machines may still ask again. */
  readonly repeats: number;
  /** How often B may still restart. */
  readonly restarts: number;
}

/** What a puzzle allows. */
export interface Limits {
  /** How often machines may ask again. */
  readonly repeats: number;
  /** How often B may restart. */
  readonly restarts: number;
  /** Whether B then loses its disk, and gets a copy of A's. */
  readonly copies: boolean;
}

const SIDES: readonly Side[] = ["A", "C"];

/** The positions of one cluster. The real classes run once for each state of a machine and each thing that happens to it. */
export class Graph {
  #locals = new Map<string, Local>();
  #letters = new Map<string, Letter>();

  /** `limits` say which moves there are. */
  constructor(readonly schedule: Schedule, readonly subject: Subject, readonly limits: Limits) {}

  /** Returns the position in which nothing has happened. */
  start(): Position {
    const [A, B, C] = ["A", "B", "C"].map((name) => this.#play(name, []).local);
    return withKey({ ...this.limits, machines: { A: A!, B: B!, C: C! }, letters: new Map(), told: "" });
  }

  /** Returns the codes of the possible moves. */
  movesFrom({ machines, letters, told, repeats, restarts }: Position): string[] {
    const moves = [...letters.keys()];
    for (const side of SIDES) {
      if (!told.includes(side)) moves.push(`${side}1`);
      if (repeats > 0 && machines[side].state.canAskAgain) moves.push(`${side}+`);
    }
    if (restarts > 0) moves.push(this.limits.copies ? "B∅" : "B×");
    return moves;
  }

  /** Returns the position after a possible move. */
  after(position: Position, code: string): Position {
    const { machines } = position;
    const move = moveOf(code);
    const letters = new Map(position.letters);
    const change = { told: position.told, repeats: position.repeats, restarts: position.restarts };
    let name: Side | "B" = "B";
    let step: Step;
    if (move.kind === "tell") {
      name = move.side;
      change.told = [...change.told, name].sort().join("");
      step = this.#happen(machines[name], code, () => ({ kind: "tell", drink: DRINKS[move.side] }), name);
    } else if (move.kind === "again") {
      name = move.side;
      change.repeats--;
      step = this.#happen(machines[name], code, () => ({ kind: "again" }), name);
    } else if (move.kind === "deliver") {
      name = receiverOf(move);
      const { number, message } = letters.get(code)!;
      letters.delete(code);
      const from = name === "B" ? move.side : "B";
      step = this.#happen(machines[name], `${code} ${number}`, () => ({ kind: "message", from, message }), name);
    } else {
      change.restarts--;
      const { number, state: { disk } } = machines.A;
      step = move.kind === "restart"
        ? this.#happen(machines.B, code, () => ({ kind: "restart" }), name)
        : this.#happen(machines.B, `${code} ${number}`, () => ({ kind: "copy", from: "A", disk }), name);
    }
    // A newer message replaces an older one of its kind.
    for (const [code, letter] of step.letters) letters.set(code, letter);
    return withKey({ ...change, machines: { ...machines, [name]: step.local }, letters });
  }

  #happen(local: Local, key: string, happening: () => Happening, name: string): Step {
    let step = local.next.get(key);
    if (step === undefined) local.next.set(key, step = this.#play(name, [...local.past, happening()]));
    return step;
  }

  #play(name: string, past: readonly Happening[]): Step {
    const state = playMachine(name, past, this.schedule, this.subject);
    const key = `${name} ${state.key} ${this.limits.restarts > 0 && state.disk}`;
    let local = this.#locals.get(key);
    if (local === undefined) {
      this.#locals.set(key, local = { number: this.#locals.size, past, state, next: new Map() });
    }
    const letters = state.sent.flatMap(({ to, message }) => {
      const code = letterCode(name, to, message);
      return code === null ? [] : [[code, this.#letter(message)] as const];
    });
    return { local, letters };
  }

  #letter(message: PeerMessage): Letter {
    const text = JSON.stringify(message);
    let letter = this.#letters.get(text);
    if (letter === undefined) this.#letters.set(text, letter = { number: this.#letters.size, message });
    return letter;
  }
}

function withKey(position: Omit<Position, "key">): Position {
  const { machines: { A, B, C }, letters, told, repeats, restarts } = position;
  const sent = [...letters].map(([code, { number }]) => code + number).sort().join();
  return { ...position, key: `${A.number} ${B.number} ${C.number} ${sent} ${told} ${repeats} ${restarts}` };
}

/** Returns whether A and C are certain of different drinks. */
export function isWon({ machines: { A, B, C } }: Position): boolean {
  return new Set([A, B, C].map(({ state }) => state.certainOf).filter((drink) => drink !== null)).size > 1;
}

/** Returns the code of the move that delivers the message; `null` if it is none of the board. */
export function letterCode(from: string, to: string, message: PeerMessage): string | null {
  const letter = LETTERS.find((letter) => letter === message.type);
  if (letter === undefined || !("proposalId" in message)) return null;
  const side = from === "B" ? to : from;
  if (side === "B" || (from !== "B" && to !== "B")) return null;
  const isQuestion = letter === "prepare" || letter === "accept";
  if (isQuestion !== (to === "B")) return null;
  // B tells everybody that it has accepted, but only the proposer needs it.
  if (!isQuestion && formatProposalId(message.proposalId).split(".")[1] !== side) return null;
  return codeOf({ kind: "deliver", side: side as Side, letter });
}
