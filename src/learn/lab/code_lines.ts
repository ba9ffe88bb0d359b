// Which line of the excerpts an event has run. The lab does not trace the code, so this is derived from what the event
// did.
import type { Excerpt } from "./excerpts.ts";
import type { Flight, Moment, NodeView } from "./model/moment.ts";
import type { Strategy } from "./model/start.ts";

/** What one node did in one event. */
interface Step {
  /**
   * The type of the message that it has handled for its current instance, or else the kind of the event, such as "timer
   * backoff".
   */
  readonly input: string;
  readonly then: NodeView;
  readonly now: NodeView;
  /** The types of the messages that it has sent. */
  readonly sent: readonly string[];
  readonly hasAdvanced: boolean;
  /** The strategies that the lesson has switched on. */
  readonly strategies: readonly Strategy[];
}

/** A line, found by a part of its text within a method. */
interface CodeLine {
  readonly method: string;
  readonly text: string;
  readonly isRunBy: (step: Step) => boolean;
}

function line(method: string, text: string, isRunBy: CodeLine["isRunBy"]): CodeLine {
  return { method, text, isRunBy };
}

/** Returns a test for a node that answers this input with this message. */
function repliesWith(input: string, output: string): CodeLine["isRunBy"] {
  return (step) => step.input === input && step.sent.includes(output);
}

const isProposing = ({ input, sent }: Step) => input === "promise" && sent.includes("accept");

/** If an event has run several lines of a lesson, the first one here is marked. */
export const CODE_LINES: readonly CodeLine[] = [
  line("receivePrepare", "return this.refuse", repliesWith("prepare", "nack")),
  line("receivePrepare", 'return { type: "promise"', repliesWith("prepare", "promise")),
  line("receiveAccept", "this.promisedId) < 0) return this.refuse", repliesWith("accept", "nack")),
  line("receiveAccept", "this.acceptedValue = value", repliesWith("accept", "accepted")),
  line(
    "receiveAccepted",
    "this.chosenId = proposalId",
    ({ input, hasAdvanced }) => input === "accepted" && hasAdvanced,
  ),
  line("receiveAccepted", "this.votes.set", ({ input }) => input === "accepted"),
  line("safeValue", "return highest === null", isProposing),
  line("acceptOnce", "return this.accept =", isProposing),
  line("leading", "return this.promises.size", ({ sent }) => sent.includes("accept")),
  line(
    "receivePromise",
    "if (this.accept !== null)",
    ({ input, then }) => input === "promise" && then.tally?.asksFor === "votes",
  ),
  line(
    "prepare",
    'return { type: "prepare"',
    ({ sent, then, now }) => sent.includes("prepare") && then.promised !== now.promised,
  ),
  line("broadcast", "this.out.send", repliesWith("call", "prepare")),
  line("restore", "= state", ({ input }) => input === "restart"),
  line(
    "save",
    "return {",
    ({ then, now }) => !now.isDown && (now.disk.writing ?? now.disk.text) !== (then.disk.writing ?? then.disk.text),
  ),
  line("proposalRefused", 'setTimer("backoff"', ({ then, now }) => now.retry === "backoff" && then.retry !== "backoff"),
  line("#sendAgain", "this.out.send", ({ input, sent }) => input === "timer retransmit" && sent.length > 0),
  line("timerFired", 'name === "takeover"', repliesWith("timer takeover", "prepare")),
  line("timerFired", "if (this.isDecisionNeeded)", repliesWith("timer backoff", "prepare")),
  line("catchUp", "this.state.restore", ({ input, hasAdvanced }) => input === "snapshot" && hasAdvanced),
  line("peerIsBehind", "this.sendSnapshot", ({ sent }) => sent.includes("snapshot")),
  line("peerIsAhead", "this.#ask(name)", repliesWith("ahead", "sync")),
  line(
    "continueFrom",
    "this.promises.set",
    ({ strategies, hasAdvanced, then }) =>
      strategies.includes("SingleRoundTrip") && hasAdvanced && then.tally?.asksFor === "votes",
  ),
  line("advance", "this.instanceNumber = instanceNumber", ({ hasAdvanced }) => hasAdvanced),
  line("offer", "this.decisionWanted()", repliesWith("call", "prepare")),
  line("offer", "this.broadcastAcceptIfAny", repliesWith("call", "accept")),
  line(
    "isMaster",
    "return",
    ({ input, then, now }) => input === "resume" || (now.lease !== null && then.lease === null),
  ),
  line(
    "isRenewalDue",
    "return",
    ({ input, now, sent }) => input.startsWith("timer") && now.lease !== null && sent.includes("accept"),
  ),
  line(
    "holder",
    "return",
    ({ input, strategies }) => strategies.includes("MasterLease") && ["prepare", "accept"].includes(input),
  ),
];

/** A line of the excerpts, and the node that has run it. */
export interface Marked {
  readonly excerpt: Excerpt;
  /** From 0 within the excerpt. */
  readonly offset: number;
  readonly node: string;
}

/** Returns the position of the line in the excerpt; -1 if it is not there. */
export function findLine({ method, text }: CodeLine, excerpt: Excerpt): number {
  if (excerpt.method !== method) return -1;
  return excerpt.text.split("\n").findIndex((code) => !/^\s*[/*]/.test(code) && code.includes(text));
}

/** Returns the line of these excerpts that the event of a moment has run; `null` if it has run none. */
export function lineRunAt(
  moment: Moment,
  excerpts: readonly Excerpt[],
  strategies: readonly Strategy[],
): Marked | null {
  const { event, flight, isLost, index, history } = moment;
  const before = history?.[index - 1];
  if (event === null || before === undefined || isLost) return null;
  const { act } = event;
  const node = flight?.to ?? ("node" in act ? act.node : "");
  const then = before.nodes.get(node);
  const now = moment.nodes.get(node);
  // A paused node only queues its messages.
  if (then === undefined || now === undefined || now.trouble !== null) return null;
  const step: Step = {
    input: flight !== null ? inputOf(flight, then) : act.kind === "timer" ? `timer ${act.name}` : act.kind,
    then,
    now,
    sent: moment.flights.filter(({ sentBy }) => sentBy === event.id).map(({ type }) => type),
    hasAdvanced: !then.isDown && now.instanceNumber > then.instanceNumber,
    strategies,
  };
  for (const line of CODE_LINES.filter(({ isRunBy }) => isRunBy(step))) {
    const excerpt = excerpts.find((excerpt) => findLine(line, excerpt) >= 0);
    if (excerpt !== undefined) return { excerpt, offset: findLine(line, excerpt), node };
  }
  return null;
}

/**
 * Returns the message's type, or "ahead" or "behind" if it is about another instance, because the roles never see such
 * a message.
 */
function inputOf({ type, message }: Flight, { instanceNumber }: NodeView): string {
  if (message === null || !("proposalId" in message) || message.instanceNumber === instanceNumber) return type;
  return message.instanceNumber > instanceNumber ? "ahead" : "behind";
}
