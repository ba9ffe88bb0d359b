// The record of a simulated run, which the goals judge and the stories tell.
import type { BaseMessage } from "../../paxos/chain/messages.ts";
import type { Entry, LeaseEntry } from "./exercise_chain.ts";
import type { OutageStep, Plan } from "./plan.ts";
import type { StoryMark, StoryMessage } from "./story.ts";

export type Message = BaseMessage<Entry, readonly Entry[]>;

/**
 * An event before the node has handled it. `fault` is what the plan did to this very message, as opposed to an outage.
 */
export type Occurrence =
  | (StoryMessage & { readonly message: Message; readonly fault: "lost" | "late" | "duplicate" | null })
  | (StoryMark & { readonly label: string });

export type RunEvent = Occurrence & {
  readonly index: number;
  readonly atMs: number;
  readonly node: string;
  /** The node's instance before the event, if it was running. */
  readonly instanceNumber?: number | undefined;
  /** What the node sent in response, also to itself. A broadcast appears once. */
  readonly sent: Message[];
  /** Its other consequences. */
  readonly notes: Note[];
};

/** A consequence of an event. Only those that a goal or a story looks for have a kind. */
export type Note =
  | { readonly kind: "chosen"; readonly text: string; readonly entry: Entry }
  | { readonly kind?: "caught_up" | "answer"; readonly text: string };

export interface Request {
  readonly value: string;
  readonly node: string;
  readonly atMs: number;
  /** How long the answer took; `null` if there is none. */
  tookMs: number | null;
  /** Whether the node crashed before it answered, so that it owes no answer. */
  isAbandoned: boolean;
}

/** A message that one node sent to another. */
export interface Sending {
  readonly atMs: number;
  readonly type: string;
  readonly sentBy: number;
}

/** Why a run misses a goal. */
export interface Problem {
  readonly text: string;
  /** Replaces the goal's hint, if the run shows more exactly what to look at. */
  readonly hint?: string;
  /** The indexes of the events to blame. By default, those are the messages that were lost or late. */
  readonly causes?: readonly number[];
  /** `fromMs` and `untilMs` bound the part of the run that shows the problem. */
  readonly fromMs?: number;
  readonly untilMs?: number;
  /** Whether it is a broken rule that has done no visible harm. A run that shows the harm makes a better story. */
  readonly isHarmless?: boolean;
  /** Whether an instance chose two values, which is the clearest harm. */
  readonly hasTwoValues?: boolean;
}

export interface Run {
  readonly plan: Plan;
  readonly nowMs: number;
  /**
   * The number of events plus the nodes' calls to their hosts. Limits use this instead of real time, which depends on
   * the load.
   */
  readonly work: number;
  readonly events: readonly RunEvent[];
  readonly sendings: readonly Sending[];
  readonly requests: readonly Request[];
  /** The outages that have begun, each with its actual node and time. Skipped steps are missing. */
  readonly outages: readonly OutageStep[];
  /** Each change of the node that claims to be master; `null` stands for none. */
  readonly masters: readonly { readonly node: string | null; readonly event: RunEvent }[];
  /** The number of instances that have chosen an entry, whether or not any node has learned it. */
  readonly chosenCount: number;
  /** The running nodes that have not learned all chosen instances. */
  readonly lagging: readonly string[];
  /** A violation of safety, or a node that never comes to rest. Either ends the run. */
  readonly violation: Problem | null;
  /** The first step that broke a rule of Paxos. */
  readonly wrongStep: Problem | null;
  /** What a node threw. */
  readonly thrown: { readonly error: unknown } | null;
}

/** Returns the node whose lease was learned in this event, if any. */
export function leaseLearnedIn({ notes }: RunEvent): string | undefined {
  const entries = notes.map((note) => note.kind === "chosen" ? note.entry : null);
  return entries.findLast((entry): entry is LeaseEntry => typeof entry === "object" && entry !== null)?.master;
}

/** Follows the messages that led to an event back to the timer, request or restart that began them. */
export function originOf(event: RunEvent, events: readonly RunEvent[]): RunEvent {
  while (event.kind === "message") event = events[event.sentBy]!;
  return event;
}
