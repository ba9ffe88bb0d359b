// The visible state of a run at one moment, as plain data.
import type { PeerMessage } from "../../../protocol/messages.ts";
import type { NodeState } from "../../../node/node_state.ts";
import type { Act, Letter } from "../../../sim/shrink/schedule.ts";

/** A simulator action, or a manual action on a message. */
export type RunAct =
  | Act
  /** A message is lost, held or released. The stage shows `lose`, but not `drop`. */
  | { readonly kind: "lose" | "drop" | "hold" | "release"; readonly letter: Letter };

export interface RunEvent {
  /** Ascending, from 1. */
  readonly id: number;
  /** Simulated time. */
  readonly atMs: number;
  readonly act: RunAct;
  /** Whether the simulated network scheduled the event, as opposed to the user. */
  readonly isAutomatic?: boolean;
}

/** A value that a node has accepted or learned. The lab's example values are drinks. */
export interface Drink {
  /** The value, such as "tea". */
  readonly value: string;
  /** The instance that chose it, once the node has learned that; `null` if the node has only accepted it. */
  readonly chosenBy: number | null;
  /** The ID under which the node has accepted it, such as "1.A"; `null` if the node has learned it. */
  readonly id: string | null;
}

/** The current proposal of a node. */
export interface Tally {
  /** Its ID, such as "1.A". */
  readonly id: string;
  readonly asksFor: "promises" | "votes";
  /** The nodes that have answered positively in the current phase. */
  readonly yes: readonly string[];
}

export interface DiskView {
  /** In words, such as "promised 1.C, tea 1.A". */
  readonly text: string;
  /** The value that the disk holds as accepted, and not yet as chosen. */
  readonly vote?: string;
  /** The content that is being saved; `null` if there is none. */
  readonly writing: string | null;
}

interface LeaseBar {
  /** The remaining fraction of the master's lease. */
  readonly left: number;
}

/** The lease that binds a node: its own while it is master, or one that keeps it from voting for others. */
interface KnownLease {
  readonly holder: string;
  /** How much longer it lasts for this node. */
  readonly leftMs: number;
}

/** The displayed state of a node. */
export interface NodeView {
  readonly name: string;
  /** Why the node is unresponsive, such as "paused"; `null` while it runs. */
  readonly trouble: string | null;
  /** Whether the process has stopped. A paused node is not down. */
  readonly isDown: boolean;
  readonly drink: Drink | null;
  /** The previously accepted value, if another has replaced it. */
  readonly was: string | null;
  /** The highest promised ID. */
  readonly promised: string | null;
  readonly disk: DiskView;
  readonly tally: Tally | null;
  /** The pending retry timer. */
  readonly retry: "retransmit" | "backoff" | null;
  /** Set while the node is master. */
  readonly lease: LeaseBar | null;
  readonly knownLease: KnownLease | null;
  readonly instanceNumber: number;
  /** Its instance when it last ran; `null` if it has never been seen. */
  readonly reached: number | null;
  /** The values that the node has learned, with `null` for those that it has skipped with a snapshot. */
  readonly known: readonly { readonly instanceNumber: number; readonly value: string | null }[];
  /** Its durable state; `null` if it is down. */
  readonly state: NodeState | null;
  readonly hasVote: boolean;
}

export interface Flight extends Letter {
  /** The simulator's datagram ID. */
  readonly id: number;
  readonly sentMs: number;
  /** `null` for client traffic. */
  readonly message: PeerMessage | null;
  /** The value of the proposal that this message belongs to. */
  readonly drink: string | null;
  /** Its subject in words: a value, "lease B" or "let C vote". */
  readonly topic: string | null;
  /** Whether its proposal only grants or renews a lease. */
  readonly isLease: boolean;
  /** Whether a master proposes that lease. Otherwise the lease is part of an election. */
  readonly isRenewal: boolean;
  /** False for housekeeping traffic, which is hidden by default. */
  readonly isRelevant: boolean;
}

export interface Decided {
  readonly instanceNumber: number;
  /** The entry in words. */
  readonly text: string;
  /** The chosen value, if there is one. */
  readonly drink: string | null;
  /** Such as "lease B", if it only grants or renews a lease. */
  readonly lease: string | null;
  /** The majority that accepted it. */
  readonly majority: readonly string[];
}

/** Enough nodes have accepted one proposal, so its value is chosen. */
export interface Majority {
  readonly instanceNumber: number;
  /** The proposal ID, such as "1.A". */
  readonly id: string;
  readonly drink: string;
  /** The nodes that the proposer counts, in the order of their votes. */
  readonly members: readonly string[];
}

/** A value that the student has told a node, and what has become of it. */
export interface Order {
  readonly value: string;
  readonly told: string;
  /** "unknown" means that the request is gone, but a proposal with the value may still win. */
  readonly outcome: "waiting" | "chosen" | "not chosen" | "unknown";
  /** The words that follow the outcome. */
  readonly reason: string;
}

/** The state of a run after an event. */
export interface Moment {
  /** The position in `Run.moments`. */
  readonly index: number;
  /** `Run.moments` itself, so that whoever shows a moment can show its past. A live cluster keeps none. */
  readonly history?: readonly Moment[];
  readonly atMs: number;
  /** The event; `null` for the start. */
  readonly event: RunEvent | null;
  /** The message that has arrived or got lost, if any. */
  readonly flight: Flight | null;
  /** Whether that message got lost. */
  readonly isLost: boolean;
  readonly nodes: ReadonlyMap<string, NodeView>;
  readonly flights: readonly Flight[];
  /** IDs of the messages that the user is delaying. */
  readonly held: ReadonlySet<number>;
  /** The cut links, such as "A>B". */
  readonly cuts: ReadonlySet<string>;
  /** The decisions, in order. */
  readonly decided: readonly Decided[];
  /** The student's values, the oldest first. */
  readonly orders: readonly Order[];
  /** The majorities of the latest decided instance. If two of them have different values, a rule is missing. */
  readonly majorities: readonly Majority[];
  /** The simulator's description of the first safety violation, if any. */
  readonly violation: string | null;
}
