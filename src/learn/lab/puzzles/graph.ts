// The state graph of a puzzle.
import type { PeerMessage } from "../../../protocol/messages.ts";
import { formatProposalId } from "../../../paxos/instance/proposal_id.ts";
import { getOrInsert } from "../../../sim/world/get_or_insert.ts";
import type { Schedule } from "../../../sim/shrink/schedule.ts";
import type { Subject } from "../../../sim/storms/subject.ts";
import { type NodeInput, type ReplayedNode, replayNode } from "./replay_node.ts";
import { codeOf, DRINKS, MESSAGE_TYPES, moveOf, receiverOf, type Side } from "./moves.ts";

/** A node state and the inputs that led to it. Equivalent states share one object. */
interface Local {
  readonly number: number;
  readonly past: readonly NodeInput[];
  readonly state: ReplayedNode;
  /** Cached transitions, by input. */
  readonly next: Map<string, Step>;
}

interface Step {
  readonly local: Local;
  /** The sent messages, by the codes of the moves that deliver them. */
  readonly messages: readonly (readonly [code: string, letter: InternedMessage])[];
}

interface InternedMessage {
  readonly number: number;
  readonly message: PeerMessage;
}

export interface Position {
  /** Equal for equal positions. */
  readonly key: string;
  readonly machines: Readonly<Record<Side | "B", Local>>;
  /**
   * The messages in flight, each under the code of the move that delivers it (see `codeOf`). A code names only a side
   * and a message type, so a newer message replaces an undelivered one with the same code.
   */
  readonly messages: ReadonlyMap<string, InternedMessage>;
  /** The names of the nodes that have received a client write. */
  readonly told: string;
  /** Remaining retries. */
  readonly repeats: number;
  /** Remaining restarts of B. */
  readonly restarts: number;
}

export interface Limits {
  /** Maximum number of retries, for all nodes together. */
  readonly repeats: number;
  /** How often B may restart. */
  readonly restarts: number;
  /** Whether B then loses its disk, and gets a copy of A's. */
  readonly copies: boolean;
}

const SIDES: readonly Side[] = ["A", "C"];

/** Generates positions lazily. The real node runs only once per pair of node state and input. */
export class Graph {
  #locals = new Map<string, Local>();
  #messages = new Map<string, InternedMessage>();

  constructor(readonly schedule: Schedule, readonly subject: Subject, readonly limits: Limits) {}

  start(): Position {
    const [A, B, C] = ["A", "B", "C"].map((name) => this.#play(name, []).local);
    return withKey({ ...this.limits, machines: { A: A!, B: B!, C: C! }, messages: new Map(), told: "" });
  }

  /** Returns the codes of the possible moves. */
  movesFrom({ machines, messages, told, repeats, restarts }: Position): string[] {
    const moves = [...messages.keys()];
    for (const side of SIDES) {
      if (!told.includes(side)) moves.push(`${side}1`);
      if (repeats > 0 && machines[side].state.canRetry) moves.push(`${side}+`);
    }
    if (restarts > 0) moves.push(this.limits.copies ? "B∅" : "B×");
    return moves;
  }

  after(position: Position, code: string): Position {
    const { kind } = moveOf(code);
    const [name, { local, messages: sent }] = this.#step(position, code);
    const messages = new Map(position.messages);
    messages.delete(code);
    // A newer message replaces an older one of its kind.
    for (const [code, letter] of sent) messages.set(code, letter);
    return withKey({
      machines: { ...position.machines, [name]: local },
      messages,
      told: kind === "tell" ? [...position.told, name].sort().join("") : position.told,
      repeats: position.repeats - Number(kind === "again"),
      restarts: position.restarts - Number(kind === "restart" || kind === "copy"),
    });
  }

  /** Returns the first message that a possible move sends. */
  sentBy(position: Position, code: string): PeerMessage | undefined {
    return this.#step(position, code)[1].messages[0]?.[1].message;
  }

  /** Returns the node that a move concerns, and what it does. */
  #step({ machines, messages }: Position, code: string): readonly [name: Side | "B", step: Step] {
    const move = moveOf(code);
    const apply = (name: Side | "B", input: NodeInput, key = code) => {
      const { next, past } = machines[name];
      return [name, getOrInsert(next, key, () => this.#play(name, [...past, input]))] as const;
    };
    if (move.kind === "tell") return apply(move.side, { kind: "tell", drink: DRINKS[move.side] });
    if (move.kind === "again") return apply(move.side, { kind: "again" });
    if (move.kind === "restart") return apply("B", { kind: "restart" });
    if (move.kind === "copy") {
      return apply("B", { kind: "copy", from: "A", disk: machines.A.state.disk }, `${code} ${machines.A.number}`);
    }
    const to = receiverOf(move);
    const { number, message } = messages.get(code)!;
    return apply(to, { kind: "message", from: to === "B" ? move.side : "B", message }, `${code} ${number}`);
  }

  #play(name: string, past: readonly NodeInput[]): Step {
    const state = replayNode(name, past, this.schedule, this.subject);
    const key = `${name} ${state.key} ${this.limits.restarts > 0 && state.disk}`;
    const local = getOrInsert(this.#locals, key, () => ({ number: this.#locals.size, past, state, next: new Map() }));
    const messages = state.sent.flatMap(({ to, message }) => {
      const code = deliveryCode(name, to, message);
      return code === null ? [] : [[code, this.#internMessage(message)] as const];
    });
    return { local, messages };
  }

  #internMessage(message: PeerMessage): InternedMessage {
    return getOrInsert(this.#messages, JSON.stringify(message), () => ({ number: this.#messages.size, message }));
  }
}

function withKey(position: Omit<Position, "key">): Position {
  const { machines: { A, B, C }, messages, told, repeats, restarts } = position;
  const sent = [...messages].map(([code, { number }]) => code + number).sort().join();
  return { ...position, key: `${A.number} ${B.number} ${C.number} ${sent} ${told} ${repeats} ${restarts}` };
}

/** Returns whether two nodes have learned different values. */
export function isWon({ machines: { A, B, C } }: Position): boolean {
  return new Set([A, B, C].map(({ state }) => state.learned).filter((drink) => drink !== null)).size > 1;
}

/** Returns the code of the move that delivers the message, or `null` if puzzles do not use it. */
export function deliveryCode(from: string, to: string, message: PeerMessage): string | null {
  const letter = MESSAGE_TYPES.find((letter) => letter === message.type);
  if (letter === undefined || !("proposalId" in message)) return null;
  const side = from === "B" ? to : from;
  if (side === "B" || (from !== "B" && to !== "B")) return null;
  const isQuestion = letter === "prepare" || letter === "accept";
  if (isQuestion !== (to === "B")) return null;
  // B tells everybody that it has accepted, but only the proposer needs it.
  if (!isQuestion && formatProposalId(message.proposalId).split(".")[1] !== side) return null;
  return codeOf({ kind: "deliver", side: side as Side, letter });
}
