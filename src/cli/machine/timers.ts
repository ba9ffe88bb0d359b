// The commands that list, retry and cancel timers and actions.
import type { ListedTimer } from "../../client/calls/connection.ts";
import type { ProposeOutcome } from "../../client/client.ts";
import { fromJson } from "../../common/json.ts";
import { nextPageCall } from "../../machine/run/call.ts";
import { BACKLOG_STATES, type Backlogs } from "../../protocol/activity.ts";
import { roughly } from "../../protocol/diagnostic.ts";
import { UsageError } from "../../system/platform/errors.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { type Given, refuseSeveral } from "../shared/arguments.ts";
import { type Command, command, EXIT } from "../shared/command.ts";
import { awaitWrite, failureText, WRITE_EXIT } from "../shared/cluster.ts";
import { formatTable } from "../shared/listing.ts";
import type { Terminal } from "../shared/terminal.ts";
import { COMMON, LIMIT, limitOf, type MachineSession, withMachine } from "./shared.ts";

/** In the order in which an operator wants to see them. */
export const STATES = ["failed", "running", "waiting", "pending", "held"] as const;
const STATE_NAMES = `${STATES.join(", ")}, failing or all`;

/** A timer's ID begins with its time, and an action's is a UUID. */
const ID = /^\d{15}|^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/;

export type Selection = Readonly<{ id?: string; name?: string; state?: string }>;

export function selectionOf(word: string | undefined, state: string | undefined): Selection {
  // An unset shell variable must not select everything.
  if (word === "") throw new UsageError("NAME_OR_ID is empty");
  if (state !== undefined && ![...STATES, "failing", "all"].includes(state)) {
    throw new UsageError(`--state is ${JSON.stringify(state)}: use ${STATE_NAMES}`);
  }
  return { ...(word !== undefined && { [ID.test(word) ? "id" : "name"]: word }), ...(state && { state }) };
}

/** Says that nothing was selected, and what there is instead. */
async function noteNothing(
  session: MachineSession,
  what: string,
  { id, name, state }: Selection,
): Promise<void> {
  const which = id ? ` with the ID ${id}` : name ? ` named ${name}` : "";
  session.note(`there are no ${state && state !== "all" ? `${state} ` : ""}${what}${which}`);
  if (id !== undefined) return;
  if (what === "timers") return session.suggest("actions have their own list", "actions");
  const { actions = [] } = await session.queryIfAllowed<Backlogs>(".timers.counts") ?? {};
  const named = actions.filter((action) => action.name === (name ?? action.name));
  const counts = BACKLOG_STATES.flatMap((state) => {
    const count = named.reduce((sum, backlog) => sum + backlog[state], 0);
    return count > 0 ? [`${count} ${state}`] : [];
  });
  if (counts.length > 0) {
    session.note(`other states have actions: ${counts.join(", ")}. Between two attempts, an action is pending`);
  }
  if (named.length === 0 && actions.length > 0) {
    session.note(`the machine's actions are: ${actions.map(({ name }) => name).join(", ")}`);
  }
}

const MAX_ERROR_LENGTH = 200;
/** The ID of a timer with an action's result still fits. */
const ID_WIDTH = 60;

type Kind = "action" | "timer";
type ListPage = Readonly<{ timers: readonly ListedTimer[]; after?: string }>;

export const actions: Command = listCommand("action", "paxos machine actions sendMail");
export const timers: Command = listCommand("timer", "paxos machine timers --state failed");

function listCommand(kind: Kind, example: string): Command {
  return command({
    name: `machine ${kind}s`,
    summary: `list ${kind}s with their state, ${kind === "action" ? "attempts, " : ""}next run and last error`,
    parameters: ["NAME_OR_ID?"],
    options: { "state STATE": `only those in this state: ${STATE_NAMES}`, ...LIMIT, ...COMMON },
    help: [
      "Failed ones come first. Between two attempts, an action is pending, with its error. --state failing selects " +
      "the failed ones and those that are being retried. With an ID, it also prints the whole argument and error.",
    ],
    examples: { [example]: "see why they have failed" },
  }, (given, terminal) => {
    const selection = selectionOf(given.NAME_OR_ID, given.state);
    const limit = limitOf(given.limit);
    return withMachine(given, terminal, async (session) => {
      const found = await list(session, kind, selection, limit + 1);
      const shown = found.slice(0, limit);
      const more = found.length > limit;
      const text = given.json
        ? JSON.stringify({ [`${kind}s`]: shown.map(toJson), more })
        : [tableOf(shown, kind), ...selection.id ? shown.flatMap(detailsOf) : []].join("\n");
      if ((given.json || shown.length > 0) && !terminal.print(text)) return EXIT.unknown;
      if (shown.length === 0) await noteNothing(session, `${kind}s`, selection);
      if (more && !given.json) session.note(`there are more than ${limit}: raise --limit, or give a name or --state`);
      const failed = shown.filter(({ state, error }) => state === "failed" || (state === "pending" && error));
      for (const name of new Set(failed.map(({ call, id }) => selection.id ? id : String(call[0] ?? id)))) {
        session.suggest("to run those with an error again now", "retry", name);
      }
      return shown.length > 0 ? EXIT.done : EXIT.no;
    });
  });
}

/** Asks for one state at a time, which the nodes find without passing the others. */
async function list(session: MachineSession, kind: Kind, selection: Selection, limit: number): Promise<ListedTimer[]> {
  const { id, state = "all" } = selection;
  const found = new Map<string, ListedTimer>();
  for (const one of state === "all" && id === undefined ? STATES : [state]) {
    let page: ListPage | undefined;
    while (found.size < limit && (page === undefined || page.after !== undefined)) {
      // An action's ID also selects the timer with its result, so an ID is sent without a kind.
      const size = Math.min(limit - found.size, 1e6);
      const options = { ...selection, state: one, after: page?.after, ...(id === undefined && { kind }), limit: size };
      page = await session.query<ListPage>(".timers", options);
      for (const timer of page.timers) found.set(timer.id, timer);
    }
  }
  return [...found.values()];
}

function toJson({ id, call: [name = null, argument = null], state, at, ...rest }: ListedTimer): object {
  const { failed_at = null, error = null, attempt = null, attempts = null, held = state === "held" } = rest;
  const next = state === "pending" || state === "waiting" ? at : null;
  return { id, name, argument, state, held, attempt, attempts, next_run_at: next, failed_at, error };
}

function tableOf(timers: readonly ListedTimer[], kind: Kind): string {
  const nowMs = Date.now();
  const when = (at: number): string => at > nowMs ? `in ${roughly(at - nowMs)}` : `${roughly(nowMs - at)} ago`;
  const rows = timers.map((
    { id, call: [name = "-", argument = null], state, at, failed_at, error = "-", attempt, attempts, held },
  ) =>
    [
      id,
      String(name),
      (failed_at === undefined ? state : `${state} ${when(Math.min(failed_at, nowMs))}`) + (held ? ", held" : ""),
      kind === "timer"
        ? shortened(JSON.stringify(argument), ID_WIDTH - 3)
        : attempts === undefined
        ? "-"
        : `${attempt} of ${attempts}`,
      state === "pending" ? when(at) : state === "waiting" ? `due ${when(at)}` : "-",
      shortened(String(error), MAX_ERROR_LENGTH),
    ].map(escapeForTerminal)
  );
  const names = ["ID", "NAME", "STATE", kind === "action" ? "ATTEMPTS" : "ARGUMENT", "NEXT RUN", "LAST ERROR"];
  return formatTable([names, ...rows], ID_WIDTH);
}

function shortened(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, length).toWellFormed()}...` : text;
}

function detailsOf({ call: [, argument = null], error }: ListedTimer): string[] {
  return ["", `argument: ${JSON.stringify(argument)}`, ...error ? [`error: ${error}`] : []].map(escapeForTerminal);
}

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
    "run now too. With --state held, the actions and timers that a restore has held are released.",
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
    "The ID of a recurring command's timer cancels only that run. With --state held, it deletes only actions.",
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
        ? "only those that have failed, are held, or pause after a failed attempt can be. " +
          "If a handler hangs, restart its worker, and give work a lower timeoutMs"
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
