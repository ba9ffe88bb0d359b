// A failed run of an exercise, as plain data. The terminal prints it, and the lab draws it without running the answer's
// code. Links to the lab contain these keys, so they must keep their names.

/** A message that has arrived or got lost. */
export interface StoryMessage {
  readonly kind: "message";
  readonly from: string;
  /** The index of the event that sent it; -1 if that was before the story begins. */
  readonly sentBy: number;
  readonly sentMs: number;
  /** Whether it never reached `node`. */
  readonly isLost: boolean;
}

/** Something that happens at one node. It is down from a `crash` to the next `restart`. */
export interface StoryMark {
  readonly kind: "request" | "timer" | "crash" | "restart" | "note";
}

export type StoryEvent = (StoryMessage | StoryMark) & {
  /** True time, which never decreases from one event to the next. */
  readonly atMs: number;
  /** Where it happens. For a message, this is the receiver. */
  readonly node: string;
  /** A few words for a diagram, such as "accept 1.A tea" or "timer retry". */
  readonly label: string;
  /** What it changed at the node, such as "accepts tea under 1.A"; empty if nothing. */
  readonly effect: string;
  /** Whether the verdict points to it, as the lost message or the wrong vote. */
  readonly isCause: boolean;
};

export interface Story {
  /** The exercise and the missed goal, such as "Exercise 2, resolution: finishes". */
  readonly title: string;
  /** What went wrong and what to look at, in whole sentences. */
  readonly verdict: readonly string[];
  readonly nodes: readonly string[];
  readonly events: readonly StoryEvent[];
}
