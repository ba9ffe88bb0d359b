// What a space-time diagram shows, as plain data. Runs of the lab and stories of exercises are both turned into this.

/** What a node is doing from some event on. `hidden` means that the student must not see it. */
export interface LaneState {
  readonly kind: "idle" | "accepted" | "learned" | "down" | "paused" | "hidden";
  /** The value that it has accepted or learned. */
  readonly value?: string;
}

export interface ChartMessage {
  readonly from: string;
  /** The position of the event that sent it; -1 if that was before the chart begins. */
  readonly sentBy: number;
  readonly fate: "arrived" | "lost" | "in flight";
  /** Empty for a message of little interest, which is drawn faintly. */
  readonly label: string;
  /** The value that gives it its colour. */
  readonly value: string | null;
}

/** One row of the diagram. Messages in flight come last. */
export interface ChartEvent {
  /**
   * The moment to rewind to. IDs ascend. It is `null` for a message in flight, a wait, renewals and the end of a lease.
   */
  readonly id: number | null;
  readonly atMs: number;
  /** Where it happens. For a message, this is the receiver. */
  readonly node: string;
  /**
   * `step` is an event that the diagram needs only as the origin of a message, or for its note. `wait` ends a long
   * silence.
   */
  readonly kind: "message" | "request" | "timer" | "crash" | "restart" | "step" | "wait";
  readonly message?: ChartMessage;
  /** A few words beside the lane, such as "learns tea"; may be empty. */
  readonly note: string;
  /** The new state of the node, if it changes. */
  readonly state?: LaneState;
  /** The holder of the lease that now binds the node, if that changes; `null` for none. */
  readonly lease?: string | null;
  /** The value that a quorum has accepted with this event. */
  readonly chosen?: string;
  /** The instance of that value, if instances are shown. */
  readonly chosenIn?: number;
  /** Whether a verdict points to it. */
  readonly isCause?: boolean;
  /** The whole event in words, for screen readers and tooltips. */
  readonly description: string;
}

export interface Chart {
  readonly lanes: readonly { readonly node: string; readonly state: LaneState; readonly lease?: string | null }[];
  readonly events: readonly ChartEvent[];
}

/**
 * Returns whether the event is only a faint message that changes nothing. These lie too close together to be clicked.
 */
export function isMinor({ message, note }: ChartEvent): boolean {
  return message?.label === "" && note === "";
}

/** Returns whether the user can rewind to this event. */
export function isRewindPoint(event: ChartEvent): boolean {
  return event.id !== null && !isMinor(event);
}

/** Returns words such as "tea @2 is chosen"; empty if the event chooses nothing. */
export function decisionOf({ chosen, chosenIn }: Pick<ChartEvent, "chosen" | "chosenIn">): string {
  return chosen === undefined ? "" : `${chosen}${chosenIn === undefined ? "" : ` @${chosenIn}`} is chosen`;
}

/** Formats a duration, such as "40 ms" or "1.5 s". */
export function formatMs(ms: number): string {
  return ms < 999.5 ? `${Math.round(ms)} ms` : `${Number((ms / 1000).toFixed(1))} s`;
}
