// The output of `paxos serve`: one line per event, as text or JSON.
import { describeEntry } from "../../state/entry.ts";
import type { LeaseEvent } from "../../node/ports.ts";
import type { Message, NodeEvent, NodeLog } from "../../server/log.ts";
import { eventFields, loggedMessage, logLine, shortened } from "../../http/event_json.ts";
import { describeMessage, describeRequest, describeResult } from "../../sim/report/describe.ts";
import { escapeForTerminal } from "../shared/escape.ts";
import { SYSTEM_TIMERS, type SystemTimers } from "../../platform/timers.ts";
import { LogBudget } from "./log_budget.ts";
import { IdleFilter } from "./idle_filter.ts";
import { TransferFilter } from "./transfer_filter.ts";
import { describeTransfer } from "../../service/capacity.ts";

export interface LogStyle {
  readonly name: string;
  readonly format: "text" | "json";
  /** Whether to leave out messages and chosen instances. */
  readonly quiet: boolean;
  /** Disables rate limiting, and shows all messages in full. */
  readonly verbose?: boolean;
  /** Whether the output may be written to disk, which tightens the rate limit. */
  readonly isPersistent?: boolean;
  /** Whether the node has joined a quorum since it started. Until then, only a client makes peer traffic worth showing. */
  readonly isReady?: () => boolean;
  readonly print: (line: string) => void;
}

const MAX_SUMMARY_LENGTH = 100;

/** Creates the printing log. Saves are omitted, because the next message shows their effect. */
export function nodeLog(style: LogStyle, timers: SystemTimers = SYSTEM_TIMERS): NodeLog {
  const { name, format, quiet, verbose = false, isPersistent = false, print } = style;
  const write = (event: string, fields: Readonly<Record<string, unknown>>, text: () => string, budget?: LogBudget) => {
    const line = format === "json" ? logLine(name, event, fields) : escapeForTerminal(text());
    if (!verbose) budget?.spend(line.length);
    print(line);
  };
  const budgetOf = (what: string) => {
    const reportOmitted = (count: number) =>
      write("omitted", { what, count }, () => `... and ${count} more ${what}; --verbose prints all`);
    return new LogBudget(reportOmitted, isPersistent, timers);
  };
  // Separate budgets keep message traffic from crowding out decisions.
  const [messages, decisions] = [budgetOf("messages"), budgetOf("decisions")];
  // Programs read the JSON log, and may rely on every event and decision.
  const idle = format === "text" && !verbose ? new IdleFilter(style.isReady) : null;
  const messageText = verbose ? fullText : summaryOf;
  const transfers = new TransferFilter(() => timers.now());
  const shows = (message: Message) => !idle?.hides(message) && messages.allows();
  return {
    showsMessages: !quiet,
    sent(to, message) {
      if (!shows(message)) return;
      const text = () => `-> ${to} ${messageText(message)}`;
      write("sent", { to, message: loggedMessage(message) }, text, messages);
    },
    received(from, message) {
      if (!shows(message)) return;
      const text = () => `<- ${from} ${messageText(message)}`;
      write("received", { from, message: loggedMessage(message) }, text, messages);
    },
    event(original) {
      const isProgress = transfers.shows(original);
      if (original.kind === "receiving" && !isProgress) return;
      const event = idle === null ? original : idle.filter(original);
      if (event === null || event.kind === "saved") return;
      if (event.kind === "stopped") { for (const budget of [messages, decisions]) budget.flush(); }
      const isDecision = event.kind === "chosen" || (event.kind === "caught_up" && !isProgress) || isRoutine(event);
      if (isDecision && (quiet || !decisions.allows())) return;
      write(
        event.kind,
        eventFields(event),
        () => eventText(event),
        isDecision && format === "text" ? decisions : undefined,
      );
    },
  };
}

/** Example: `accept 4.A @3 "x"`, for proposal 4.A in instance 3. */
function summaryOf(message: Message): string {
  const text = "type" in message
    ? describeMessage(message)
    : "result" in message
    ? describeResult(message)
    : message.operation === "get"
    ? `request to get ${message.key ?? "the value"}`
    : describeRequest(message);
  return text.length > MAX_SUMMARY_LENGTH ? `${text.slice(0, MAX_SUMMARY_LENGTH).toWellFormed()}...` : text;
}

/** Example: `accept {"instanceNumber":3,...}`. */
function fullText(message: Message): string {
  const fields = loggedMessage(message);
  const kind = ["type", "operation", "result"].find((key) => key in fields)!;
  const { [kind]: name, ...rest } = fields;
  return `${name} ${JSON.stringify(rest)}`;
}

/** Lease renewals are frequent, so `--quiet` omits them like decisions. */
function isRoutine(event: NodeEvent): boolean {
  return event.kind === "lease" && event.change === "renewed";
}

function eventText(event: Exclude<NodeEvent, { kind: "saved" }>): string {
  switch (event.kind) {
    case "listening":
      return `node ${event.name} listens on ${event.address}, keeps its state in ${event.statePath} ` +
        `and is at instance ${event.instanceNumber}`;
    case "chosen":
      return `chosen ${event.instanceNumber} ${shortened(describeEntry(event.entry))}`;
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
