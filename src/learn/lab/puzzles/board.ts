// Keeps a puzzle's displayed run in step with its position in the search graph.
import { formatProposalId } from "../../../paxos/instance/proposal_id.ts";
import { cut, deliver, dropAll, retryNow, submit, switchOff, switchOn } from "../model/actions.ts";
import type { Flight, Moment } from "../model/moment.ts";
import { Run } from "../model/run.ts";
import { DEFAULT_START, scheduleOf, subjectOf } from "../model/start.ts";
import { PAXOS_VISIBILITY, type Visibility } from "../model/visibility.ts";
import { Distances } from "./distances.ts";
import { deliveryCode, Graph, type Position } from "./graph.ts";
import { DRINKS, moveOf, receiverOf, type Side } from "./moves.ts";
import { limitsOf, type MissingRule } from "./puzzles.ts";

export const BOARD_VISIBILITY: Visibility = { ...PAXOS_VISIBILITY, late: true };

/** What a board needs: a missing rule, and what has already happened. */
export interface Setting {
  /** The missing rule; `null` if all rules are on. */
  readonly missing: MissingRule | null;
  /** The moves that have already happened. */
  readonly before: string;
}

/** Returns the code of the move that delivers the message; `null` if it cannot be delivered here. */
export function codeOfFlight({ from, to, message }: Flight): string | null {
  return message === null ? null : deliveryCode(from, to, message);
}

export function codesIn(list: string): string[] {
  return list.split(" ").filter((code) => code !== "");
}

export class Board {
  run!: Run;
  /** The moment at which the puzzle begins. */
  firstIndex = 0;
  /** The moves since the beginning of the puzzle. */
  moves: string[] = [];
  /** How far each position is from a disagreement. */
  readonly distances: Distances;
  #graph: Graph;
  #positions!: Position[];

  /** Starts the nodes, and plays what has already happened. */
  constructor(readonly setting: Setting) {
    const { missing } = setting;
    const start = { ...DEFAULT_START, rule: missing?.bug ?? null, byHand: true };
    // With all rules on, allow B to restart too.
    const limits = limitsOf(missing ?? { restarts: "B×" });
    this.#graph = new Graph(scheduleOf(start), subjectOf(start), limits);
    this.restart();
    this.distances = new Distances(this.#graph, this.position);
  }

  /** The fewest moves from the beginning of the puzzle; `null` if it cannot be won. The search must be complete. */
  get fewest(): number | null {
    return this.distances.from(this.#positions[0]!);
  }

  get position(): Position {
    return this.#positions.at(-1)!;
  }

  /** The codes of the possible moves. */
  get possible(): readonly string[] {
    return this.#graph.movesFrom(this.position);
  }

  /**
   * Describes a possible retry, with the message that it sends. That is a new prepare only if the node has had a nack.
   */
  describeRetry(side: Side): string {
    const message = this.#graph.sentBy(this.position, `${side}+`);
    const { repeats } = this.position;
    const what = message && "proposalId" in message ? `: ${message.type} ${formatProposalId(message.proposalId)}` : "";
    return `${side} asks again${what} (${repeats} left in total)`;
  }

  /** Says why a puzzle can no longer be won; `null` while it can. The search must be complete. */
  get deadEnd(): string | null {
    if (this.distances.from(this.position) !== null) return null;
    const adopted = Object.entries(DRINKS).flatMap(([side, own]) => {
      const { drink } = this.run.last.nodes.get(side)!;
      return drink === null || drink.value === own ? [] : `${side} has adopted ${drink.value}. `;
    });
    const spent = this.position.repeats === 0 ? "No retries are left. " : "";
    return `${adopted[0] ?? spent}For an attack, ${this.setting.missing!.needs}.`;
  }

  restart(): void {
    this.moves = [];
    const before = codesIn(this.setting.before);
    let position = this.#graph.start();
    for (const code of before) position = this.#graph.after(position, code);
    this.#positions = [position];
    this.run = this.#runOf(before);
    this.firstIndex = this.run.last.index;
  }

  /** Makes a possible move. Returns the moments to show. */
  play(code: string): readonly Moment[] {
    const { index } = this.run.last;
    this.#positions.push(this.#graph.after(this.position, code));
    this.moves.push(code);
    perform(this.run, code);
    return momentsFrom(this.run, index);
  }

  undo(): void {
    if (this.moves.length === 0) return;
    this.moves.pop();
    this.#positions.pop();
    this.run = this.#runOf([...codesIn(this.setting.before), ...this.moves]);
  }

  /** Returns the same moves with all rules on. Moves that are not possible then are left out. */
  withRule(): Run {
    return runOf([...codesIn(this.setting.before), ...this.moves], null);
  }

  #runOf(codes: readonly string[]): Run {
    return runOf(codes, this.setting.missing?.bug ?? null);
  }
}

/** Plays the moves on a fresh cluster with the given planted bug. */
export function runOf(codes: readonly string[], bug: string | null): Run {
  const run = new Run({ ...DEFAULT_START, rule: bug, byHand: true });
  cut(run, "A", "C");
  dropSuperseded(run);
  for (const code of codes) perform(run, code);
  return run;
}

/**
 * Returns the moments from `index` on. A moment that drops a message is merged into the move before it, so both appear
 * as one step.
 */
export function momentsFrom({ moments }: Run, index: number): readonly Moment[] {
  const shown: Moment[] = [moments[index]!];
  for (const moment of moments.slice(index + 1)) {
    if (moment.event?.act.kind !== "drop" || shown.length === 1) shown.push(moment);
    else {
      const { event, flight, isLost } = shown.pop()!;
      shown.push({ ...moment, event, flight, isLost });
    }
  }
  return shown;
}

export function perform(run: Run, code: string): void {
  const move = moveOf(code);
  if (move.kind === "tell") submit(run, move.side, DRINKS[move.side]);
  else if (move.kind === "again") retryNow(run, move.side);
  else if (move.kind === "deliver") {
    const to = receiverOf(move);
    deliver(run, `${to === "B" ? move.side : "B"}>${to} ${move.letter}`);
  } else {
    if (move.kind === "restart") switchOff(run, "B");
    else run.act({ kind: "wipe", node: "B" });
    switchOn(run, "B");
  }
  dropSuperseded(run);
}

/** Leaves only the newest message of each kind, as in the search. */
function dropSuperseded(run: Run): void {
  const newest = new Map(run.last.flights.map((flight) => [codeOfFlight(flight), flight.id]));
  dropAll(run, (flight) => codeOfFlight(flight) === null || newest.get(codeOfFlight(flight)) !== flight.id);
}
