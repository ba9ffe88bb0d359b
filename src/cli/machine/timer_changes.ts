import type { ProposeOutcome } from "../../client/client.ts";
import type { Backlogs } from "../../protocol/backlogs.ts";
import { nextPageCall } from "../../machine/run/call.ts";
import { fromJson } from "../../common/json.ts";
import { UsageError } from "../../system/platform/errors.ts";
import { type Given, refuseSeveral } from "../shared/arguments.ts";
import { type Command, command, EXIT } from "../shared/command.ts";
import { awaitWrite, failureText, WRITE_EXIT } from "../shared/requests.ts";
import type { Terminal } from "../shared/terminal.ts";
import { COMMON, type MachineSession, withMachine } from "./shared.ts";
import { noteNothing, selectionOf, STATE_NAMES } from "./timer_selection.ts";

const OPTIONS = {
  all: "those of every name",
  "state STATE": `those in this state: ${STATE_NAMES} (default: failed, or any with an ID)`,
} as const;

type Change = Given<{ parameters: ["NAME_OR_ID?"]; options: typeof OPTIONS & typeof COMMON }>;
type Verb = "retried" | "cancelled";
type Total = { count: number; readonly skipped: { id: string; reason: string }[] };
type Page = Readonly<Partial<Record<Verb, number> & Pick<Total, "skipped">>>;

const TIMER_RULES: Readonly<Record<Verb, string>> = {
  retried: "only failed ones can be retried",
  cancelled: "none was selected. Use --state all, or for one run of a recurring command, its ID",
};

export const retry: Command = command({
  name: "machine retry",
  summary: "run failed actions or timers again",
  parameters: ["NAME_OR_ID?"],
  options: { ...OPTIONS, "as NAME": "run this command or action instead, in any state by default", ...COMMON },
  help: [
    "A failed action gets all its attempts again. Without --state, actions that pause after a failed attempt " +
    "run now too. With --state held, those that a restore has held are released.",
  ],
  examples: { "paxos machine retry sendMail": "all failed actions of that name" },
}, (given, terminal) => change("retried", given, terminal, given.as));

export const cancel: Command = command({
  name: "machine cancel",
  summary: "delete actions or timers, by default the failed ones",
  parameters: ["NAME_OR_ID?"],
  options: { ...OPTIONS, ...COMMON },
  help: [
    "This cannot be undone. If an action is running, its side effect may still happen, but its result is dropped. " +
    "The ID of a recurring command's timer cancels only that run.",
  ],
  examples: { "paxos machine cancel sendMail --state all": "also the mails that have yet to be sent" },
}, (given, terminal) => change("cancelled", given, terminal));

function change(verb: Verb, given: Change, terminal: Terminal, as?: string): Promise<number> {
  refuseSeveral({ "a name or ID": given.NAME_OR_ID, "--all": given.all });
  if (given.NAME_OR_ID === undefined && !given.all) throw new UsageError("give a name, an ID or --all");
  const named = selectionOf(given.NAME_OR_ID, given.state);
  const selection = { state: (named.id ?? as) === undefined ? "failed" : "all", ...named };
  return withMachine(given, terminal, async (session) => {
    // Paused actions come first, because a failed one that is retried may soon pause again.
    const endsPauses = verb === "retried" && selection.state === "failed" && !given.state &&
      await mayHavePending(session, named.name);
    const total: Total = { count: 0, skipped: [] };
    let code: number = EXIT.done;
    for (const state of endsPauses ? ["pending", "failed"] : [selection.state]) {
      if (code === EXIT.done) code = await sendPages(session, verb, { ...selection, state, as }, total);
    }
    const { count, skipped } = total;
    for (const { id, reason } of skipped) session.note(`skipped ${id}: ${reason}`);
    if (given.json) terminal.print(JSON.stringify({ [verb]: count, skipped, complete: code === EXIT.done }));
    else if (count > 0) terminal.print(`${verb} ${count}`);
    if (code !== EXIT.done || count > 0) return skipped.length > 0 && code === EXIT.done ? EXIT.no : code;
    if (named.name !== undefined && as === undefined && await hasTimers(session, named.name)) {
      session.note(`nothing was ${verb}: ${named.name} has timers, but ${TIMER_RULES[verb]}`);
    } else if (verb === "cancelled" || selection.state === "failed") {
      await noteNothing(session, "actions or timers", selection);
    } else {
      const rule = as === undefined
        ? "only those that have failed, are held, or pause after a failed attempt can be"
        : "check the name; an action can become only another action, and a timer only another command";
      session.note(`nothing was retried: ${rule}`);
    }
    return EXIT.no;
  });
}

async function hasTimers(session: MachineSession, name: string): Promise<boolean> {
  const page = await session.queryIfAllowed<{ timers: unknown[] }>(".timers", { kind: "timer", name, limit: 1 });
  return page !== null && page.timers.length > 0;
}

/** A command must pass all actions to find the pending ones, which is slow if there are many. */
async function mayHavePending(session: MachineSession, name: string | undefined): Promise<boolean> {
  const backlogs = await session.queryIfAllowed<Backlogs>(".timers.counts");
  return backlogs?.actions.some((action) => action.name === (name ?? action.name) && action.pending > 0) ?? true;
}

/** Adds each page's result to `total`, and returns the exit code. */
async function sendPages(session: MachineSession, verb: Verb, argument: object, total: Total): Promise<number> {
  let text: string | null = JSON.stringify([verb === "retried" ? ".timers.retry" : ".timers.cancel", argument]);
  while (text !== null) {
    const outcome: ProposeOutcome = await awaitWrite(session.client.propose(text, session.call));
    if (outcome.outcome !== "chosen") {
      session.note(failureText(outcome));
      return WRITE_EXIT[outcome.outcome];
    }
    const page = fromJson<Page>(outcome.result!);
    total.count += page[verb]!;
    total.skipped.push(...page.skipped ?? []);
    text = nextPageCall("command", text, outcome.result);
  }
  return EXIT.done;
}
