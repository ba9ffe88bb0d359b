// The output of `paxos serve`: one line per event, as text or JSON.
import type { LeaseEvent } from "../../node/ports.ts";
import type { ClientRequest, ClientResponse } from "../../protocol/requests.ts";
import type { Message, NodeEvent, NodeLog } from "../host/log.ts";
import { eventFields, loggedMessage, logLine, MAX_EXCERPT_LENGTH } from "../http/event_json.ts";
import {
  describeDecided,
  describeLiteralWrite,
  describeMessage,
  describeRequest,
  describeResult,
  excerpt,
  isMachineCommand,
} from "../../protocol/describe_messages.ts";
import { describeApplied, describeKey } from "../../store/entry_text.ts";
import { MAX_LOGGED_LENGTH } from "../../store/limits.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { SYSTEM_TIMERS, type SystemTimers } from "../../system/platform/timers.ts";
import { LogBudget, TransferFilter } from "./log_budget.ts";
import { type Direction, HIDDEN_NOTICE, IdleFilter } from "./idle_filter.ts";
import { START_NOTICE, StartFilter } from "./start_filter.ts";
import { describeTransfer } from "../../node/status/capacity.ts";
import { withoutValues } from "../host/without_values.ts";

export interface LogStyle {
  readonly name: string;
  readonly format: "text" | "json";
  /** Whether to leave out messages and chosen instances. */
  readonly quiet: boolean;
  /** Whether to leave out messages, and to show only the keys and sizes of chosen instances. */
  readonly hidesValues?: boolean;
  /** Disables rate limiting, and shows all messages in full. */
  readonly verbose?: boolean;
  /** Whether the output may be written to disk, which tightens the rate limit. */
  readonly isPersistent?: boolean;
  readonly print: (line: string) => void;
}

const MAX_SUMMARY_LENGTH = 160;

/** Creates the printing log. Saves are omitted, because the next message shows their effect. */
export function nodeLog(style: LogStyle, timers: SystemTimers = SYSTEM_TIMERS): NodeLog {
  const { name, format, quiet, hidesValues = false, verbose = false, isPersistent = false, print } = style;
  const write = (event: string, fields: () => Record<string, unknown>, text: () => string, budget?: LogBudget) => {
    const line = format === "json" ? logLine(name, event, fields()) : escapeForTerminal(text());
    if (!verbose) budget?.spend(line.length);
    print(line);
  };
  const budgetOf = (what: string) => {
    const reportOmitted = (count: number) =>
      write("omitted", () => ({ what, count }), () => `... and ${count} more ${what}; --verbose prints all`);
    return new LogBudget(reportOmitted, isPersistent, timers);
  };
  // Separate budgets keep message traffic from crowding out decisions.
  const messages = budgetOf("messages");
  const decisions = budgetOf("decisions");
  // Programs read the JSON log, and may rely on every event and decision.
  const idle = format === "text" && !verbose ? new IdleFilter() : null;
  const messageText = verbose ? fullText : summaryOf;
  const transfers = new TransferFilter(() => timers.now());
  /** `null` unless the node is new, and no client has used the cluster yet. */
  let start: StartFilter | null = null;
  /** The master that the log has named, until its lease ends. */
  let master: string | null = null;
  /** A node that has learned the lease from a snapshot reports only its renewals, so the first one names the master. */
  const revealsMaster = ({ change, holder }: LeaseEvent): boolean => {
    const isNews = change === "renewed" && holder !== master;
    if (change === "granted" || change === "renewed") master = holder;
    else if (holder === master) master = null;
    return isNews;
  };
  const writeMessage = (direction: Direction, peer: string, message: Message): void => {
    if (!messages.allows()) return;
    const [key, arrow] = direction === "sent" ? ["to", "->"] : ["from", "<-"];
    const fields = () => ({ [key]: peer, message: loggedMessage(message) });
    write(direction, fields, () => `${arrow} ${peer} ${messageText(message)}`, messages);
  };
  const logMessage = (direction: Direction) => (peer: string, message: Message): void => {
    start?.observe(direction, peer, message);
    if (idle?.hides(direction, peer, message)) return;
    if (idle !== null && "type" in message && message.type === "snapshot") {
      const opposite = direction === "sent" ? "received" : "sent";
      const cause = idle.takeCause(opposite, peer, message);
      if (cause !== null) show(opposite, peer, cause);
    }
    show(direction, peer, message);
  };
  const show = (direction: Direction, peer: string, message: Message): void => {
    if (start === null) return writeMessage(direction, peer, message);
    start.pass(message, () => writeMessage(direction, peer, message));
    if (start.isOver) start = null;
  };
  return {
    showsMessages: !quiet && !hidesValues,
    sent: logMessage("sent"),
    received: logMessage("received"),
    event(original) {
      if (original.kind === "saved") return;
      const isProgress = transfers.shows(original);
      if (original.kind === "receiving" && !isProgress) return;
      if (original.kind === "chosen") start?.chosen(original.entry);
      const event = idle === null ? original : idle.filter(original);
      if (original.kind === "lease" && revealsMaster(original)) {
        return write("lease", () => eventFields(original), () => leaseText({ ...original, change: "granted" }));
      }
      if (event === null || event.kind === "saved") return;
      if (event.kind === "stopped") { for (const budget of [messages, decisions]) budget.flush(); }
      // Lease renewals are frequent, so `--quiet` omits them like decisions.
      const isRenewal = event.kind === "lease" && event.change === "renewed";
      const isDecision = event.kind === "chosen" || (event.kind === "caught_up" && !isProgress) || isRenewal;
      if (isDecision && (quiet || !decisions.allows())) return;
      const budget = isDecision && format === "text" ? decisions : undefined;
      const shown = hidesValues ? withoutValues(event) as typeof event : event;
      write(event.kind, () => eventFields(shown), () => eventText(shown), budget);
      if (event.kind !== "listening" || idle === null || quiet) return;
      if (hidesValues) {
        return print("hidden: messages and values, because the cluster has a secret; --verbose shows them");
      }
      print(HIDDEN_NOTICE);
      if (event.instanceNumber > 0) return;
      start = new StartFilter(() => timers.now());
      print(START_NOTICE);
    },
  };
}

/** Example: `accept 4.A @3 "x"`, for proposal 4.A in instance 3. */
function summaryOf(message: Message): string {
  if (!("type" in message)) return cut("result" in message ? responseText(message) : requestText(message));
  if (message.type !== "accept") return cut(describeMessage(message, describeFirstWrites()));
  // A long entry must not push out the decision that the accept carries.
  return cut(describeMessage({ ...message, decidedId: null }, describeFirstWrites())) + describeDecided(message);
}

/** Describes the writes of one message, except for those that its summary cannot reach. */
function describeFirstWrites(): typeof describeLiteralWrite {
  let length = 0;
  return (write) => {
    const text = length > MAX_SUMMARY_LENGTH ? "" : describeLiteralWrite(write);
    length += text.length;
    return text;
  };
}

function cut(text: string): string {
  return text.length > MAX_SUMMARY_LENGTH ? `${text.slice(0, MAX_SUMMARY_LENGTH).toWellFormed()}...` : text;
}

/** Example: `accept {"instanceNumber":3,...}`. Scripts may parse this. */
function fullText(message: Message): string {
  const fields = loggedMessage(message);
  const kind = ["type", "operation", "result"].find((key) => key in fields)!;
  const { [kind]: name, ...rest } = fields;
  return `${name} ${JSON.stringify(rest)}`;
}

/**
 * Describes a request in more detail than `describeRequest`, which the simulator uses after a line that names the
 * operation.
 */
function requestText(request: ClientRequest): string {
  switch (request.operation) {
    case "get": {
      const { key, local } = request;
      const subject = !key ? "the value" : isMachineCommand(key) ? excerpt(key) : describeKey(key);
      return `request to get ${subject}${local ? " from this node's copy" : ""}`;
    }
    case "open":
      return "request to open a session";
    case "explain":
      return `request to explain @${request.instanceNumber}`;
    case "leases":
      return "request for the leases";
    default:
      return describeRequest(request, describeFirstWrites());
  }
}

function responseText(response: ClientResponse): string {
  const text = describeResult(response);
  if (response.result === "refused") return `${text}: ${response.reason}`;
  return response.result === "proposed" && response.text !== null ? `${text}: ${response.text}` : text;
}

function eventText(event: Exclude<NodeEvent, { kind: "saved" }>): string {
  switch (event.kind) {
    case "listening":
      return `node ${event.name} listens on ${event.address}, keeps its state in ${event.statePath} ` +
        `and is at instance ${event.instanceNumber}`;
    case "chosen":
      return `chosen ${event.instanceNumber} ${chosenText(event)}`;
    case "caught_up":
      return `caught up from ${event.from} to instance ${event.instanceNumber}`;
    case "receiving":
      return `receiving ${describeTransfer(event)}`;
    case "notice":
      return `notice: ${event.text}`;
    case "lease":
      return leaseText(event);
    case "trouble":
      return `trouble: ${event.text}`;
    case "retired":
      return event.text;
    case "dropped":
      return `dropped: ${[...event.counts].map(([reason, count]) => `${count} ${reason}`).join(", ")}`;
    case "stopped":
      return `node ${event.name} has stopped`;
  }
}

/** A decision that is too long for a log keeps the start of its values, its conditions and its failures. */
function chosenText({ entry, results }: Extract<NodeEvent, { kind: "chosen" }>): string {
  const text = describeApplied(entry, results);
  return text.length > MAX_LOGGED_LENGTH ? describeApplied(entry, results, MAX_EXCERPT_LENGTH) : text;
}

function leaseText({ change, holder, forMs }: Omit<LeaseEvent, "kind">): string {
  const seconds = `${(forMs / 1000).toFixed(1)} s`;
  switch (change) {
    case "granted":
      return `node ${holder} is master, for ${seconds} unless it renews its lease`;
    case "renewed":
      return `node ${holder} renewed its lease, for ${seconds}`;
    case "lost":
      return `node ${holder} is no longer master`;
    case "expired":
      return `the lease of node ${holder} has expired`;
    case "waits":
      return `waits ${seconds} before it votes: another node may still hold a lease that this node does not know of`;
  }
}
