// The visible state of a run at one moment, as plain data.
import type { PeerMessage } from "../../node/messages.ts";
import type { NodeState } from "../../node/node_state.ts";
import type { Act, Letter } from "../../sim/shrink/schedule.ts";

/** An event of a run. Besides the events of a schedule, people can act on messages. */
export type RunAct =
  | Act
  /** A message is lost, held or released. */
  | { readonly kind: "drop" | "hold" | "release"; readonly letter: Letter };

/** An event with its time. */
export interface RunEvent {
  /** Ascending, from 1. */
  readonly id: number;
  /** When, in milliseconds of true time. */
  readonly atMs: number;
  /** What happens. */
  readonly act: RunAct;
  /** Whether it happened automatically. */
  readonly byItself?: boolean;
}

/** The value of a node. */
export interface Drink {
  /** The value, such as "tea". */
  readonly value: string;
  /** The instance that chose it; `null` if the node has only accepted it. */
  readonly chosenBy: number | null;
  /** The ID under which the node has accepted it, such as "1.A"; `null` if it knows that the value is chosen. */
  readonly id: string | null;
}

/** The current proposal of a node. */
export interface Drive {
  /** Its ID, such as "1.A". */
  readonly id: string;
  /** The phase of the proposal. */
  readonly asksFor: "promises" | "votes";
  /** The nodes that have agreed. */
  readonly yes: readonly string[];
}

/** The content of a disk. */
export interface DiskView {
  /** In words, such as "promised 1.C, tea 1.A". */
  readonly text: string;
  /** The content that is being saved; `null` if there is none. */
  readonly writing: string | null;
}

/** The crown of a master. */
export interface Crown {
  /** The remaining part of its lease, from 1 to 0. */
  readonly left: number;
}

/** One machine. */
export interface NodeView {
  readonly name: string;
  /** The reason why its node does not answer; `null` if it does. */
  readonly trouble: string | null;
  /** Whether it has lost its memory. */
  readonly isDown: boolean;
  /** Its value; `null` if there is none. */
  readonly drink: Drink | null;
  /** The value that it had accepted before, if it has changed its mind. */
  readonly was: string | null;
  /** The highest promised ID. */
  readonly promised: string | null;
  readonly disk: DiskView;
  /** Its proposal. */
  readonly drive: Drive | null;
  /** The timer after which it asks again: "backoff" after a refusal. */
  readonly retry: "retransmit" | "backoff" | null;
  /** Its crown, if it is master. */
  readonly crown: Crown | null;
  /** Its current instance. */
  readonly instanceNumber: number;
  /** The instances whose results it has known. */
  readonly known: readonly number[];
  /** Its durable state; `null` if it is down. */
  readonly state: NodeState | null;
  readonly hasVote: boolean;
}

/** A message in flight. */
export interface Flight extends Letter {
  /** Its number in the world. */
  readonly id: number;
  /** The time when it was sent, in milliseconds. */
  readonly sentMs: number;
  /** Its content; `null` for a message of a client. */
  readonly message: PeerMessage | null;
  /** Its drink, if there is one. */
  readonly drink: string | null;
  /** Its subject in words: a drink, or "let C vote". */
  readonly topic: string | null;
  /** Whether people should see it. */
  readonly isNews: boolean;
}

/** A decided instance. */
export interface Decided {
  readonly instanceNumber: number;
  /** The entry in words. */
  readonly text: string;
  /** The chosen drink, if there is one. */
  readonly drink: string | null;
  /** The majority that accepted it. */
  readonly majority: readonly string[];
}

/** Enough nodes have accepted one proposal, so its value is chosen. */
export interface Majority {
  readonly instanceNumber: number;
  /** The ID of the proposal. */
  readonly id: string;
  /** The value. */
  readonly drink: string;
  /** The nodes that the proposer counts, in the order of their votes. */
  readonly members: readonly string[];
}

/** The state of a run after an event. */
export interface Moment {
  /** Its index, from 0. */
  readonly index: number;
  /** The time, in milliseconds. */
  readonly atMs: number;
  /** The event; `null` for the start. */
  readonly event: RunEvent | null;
  /** The message that has arrived or got lost, if any. */
  readonly flight: Flight | null;
  /** Whether that message got lost. */
  readonly isLost: boolean;
  /** The machines, by name. */
  readonly nodes: ReadonlyMap<string, NodeView>;
  /** The messages in flight. */
  readonly flights: readonly Flight[];
  /** The held messages. */
  readonly held: ReadonlySet<number>;
  /** The cut wires, such as "A>B". */
  readonly cuts: ReadonlySet<string>;
  /** The decisions, in order. */
  readonly decided: readonly Decided[];
  /** The majorities of the latest decided instance. If there are two, a rule is missing. */
  readonly majorities: readonly Majority[];
  /** The broken rule, if any. */
  readonly violation: string | null;
}
