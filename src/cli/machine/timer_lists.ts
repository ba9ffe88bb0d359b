import type { ListedTimer } from "../../client/calls/connection.ts";
import { roughly } from "../../protocol/time_ahead.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { type Command, command, EXIT } from "../shared/command.ts";
import { formatTable } from "../shared/table.ts";
import { COMMON, LIMIT, limitOf, type MachineSession, withMachine } from "./shared.ts";
import { noteNothing, type Selection, selectionOf, STATE_NAMES, STATES } from "./timer_selection.ts";

const MAX_ERROR_LENGTH = 200;
/** The ID of a timer with an action's result still fits. */
const ID_WIDTH = 60;

type Kind = "action" | "timer";
type Page = Readonly<{ timers: readonly ListedTimer[]; after?: string }>;

export const actions: Command = listCommand("action", "paxos machine actions sendMail");
export const timers: Command = listCommand("timer", "paxos machine timers --state failed");

function listCommand(kind: Kind, example: string): Command {
  return command({
    name: `machine ${kind}s`,
    summary: `list ${kind}s with their state, ${kind === "action" ? "attempts, " : ""}next run and last error`,
    parameters: ["NAME_OR_ID?"],
    options: { "state STATE": `only those in this state: ${STATE_NAMES}`, ...LIMIT, ...COMMON },
    help: [
      "Failed ones come first. Between two attempts, an action is pending, with its error. With an ID, it also " +
      "prints the whole argument and error.",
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
    let page: Page | undefined;
    while (found.size < limit && (page === undefined || page.after !== undefined)) {
      // An action's ID also selects the timer with its result, so an ID is sent without a kind.
      const size = Math.min(limit - found.size, 1e6);
      const options = { ...selection, state: one, after: page?.after, ...(id === undefined && { kind }), limit: size };
      page = await session.query<Page>(".timers", options);
      for (const timer of page.timers) found.set(timer.id, timer);
    }
  }
  return [...found.values()];
}

function toJson({ id, call: [name = null, argument = null], state, at, ...rest }: ListedTimer): object {
  const { failed_at = null, error = null, attempt = null, attempts = null } = rest;
  const next = state === "pending" || state === "waiting" ? at : null;
  return { id, name, argument, state, attempt, attempts, next_run_at: next, failed_at, error };
}

function tableOf(timers: readonly ListedTimer[], kind: Kind): string {
  const nowMs = Date.now();
  const when = (at: number): string => at > nowMs ? `in ${roughly(at - nowMs)}` : `${roughly(nowMs - at)} ago`;
  const rows = timers.map((
    { id, call: [name = "-", argument = null], state, at, failed_at, error = "-", attempt, attempts },
  ) =>
    [
      id,
      String(name),
      failed_at === undefined ? state : `${state} ${when(Math.min(failed_at, nowMs))}`,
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
