import type { MachineContents } from "../../machine/run/key_counts.ts";
import { roughly } from "../../protocol/diagnostic.ts";
import { type Backlog, BACKLOG_STATES, type Backlogs } from "../../protocol/activity.ts";
import { counted } from "../../system/platform/counted.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { type Command, command, EXIT } from "../shared/command.ts";
import { formatTable } from "../shared/listing.ts";
import { COMMON, withMachine } from "./shared.ts";

export const show: Command = command({
  name: "machine show",
  summary: "list the collections with their counts, the calls, and how many timers and actions are in each state",
  options: COMMON,
  help: [
    "A timer or action is pending until it is due, and then waiting until it runs. An action is also pending between " +
    "two attempts, and has failed after the last. OLDEST is how long the first waiting one has been due.",
  ],
  examples: { "paxos machine show --json": "the same for a script" },
}, (given, terminal) =>
  withMachine(given, terminal, async (session) => {
    const { name, version } = session.machine;
    const [contents, backlogs] = await Promise.all([
      session.queryIfAllowed<MachineContents>(".collections"),
      session.queryIfAllowed<Backlogs>(".timers.counts"),
    ]);
    const parts = [
      `state machine ${escapeForTerminal(name)}, version ${version}`,
      ...contents ? contentTables(contents) : [],
      ...backlogs ? [backlogTable(backlogs)] : [],
    ];
    const text = given.json ? JSON.stringify({ name, version, ...contents, ...backlogs }) : parts.join("\n\n");
    if (!terminal.print(text)) return EXIT.unknown;
    const needs = "a token that may read";
    if (contents === null) session.note(`to list the collections and calls, you need ${needs} _machine/`);
    if (backlogs === null) session.note(`to count the timers and actions, you need ${needs} _machine/.timers`);
    for (const { name, failed, failed_attempts } of given.json ? [] : backlogs?.actions ?? []) {
      if (failed > 0) session.suggest(`${name} has failed; to see why`, "actions", name, "--state", "failed");
      else if (failed_attempts > 0) {
        session.suggest(
          `${name} is being retried after ${counted(failed_attempts, "failed attempt")}; to see why`,
          "actions",
          name,
          "--state",
          "failing",
        );
      }
    }
    if (backlogs?.timers.failed) session.suggest("to see why timers have failed", "timers", "--state", "failed");
    if (backlogs?.held) session.suggest(`to see the ${backlogs.held} held actions`, "actions", "--state", "held");
    return contents ?? backlogs ? EXIT.done : EXIT.no;
  }));

function contentTables({ collections, commands, queries }: MachineContents): string[] {
  const rows = collections.map(({ name, count }) => [escapeForTerminal(name), String(count)]);
  const calls = Object.entries({ commands, queries })
    .map(([kind, names]) => escapeForTerminal(`${kind}: ${names.join(", ") || "none"}`));
  return [formatTable([["COLLECTION", "ITEMS"], ...rows]), calls.join("\n")];
}

function backlogTable({ timers, actions }: Backlogs): string {
  const rowOf = (name: string, backlog: Backlog): string[] => [
    escapeForTerminal(name),
    ...BACKLOG_STATES.map((state) => String(backlog[state])),
    backlog.waiting > 0 ? roughly(backlog.waiting_ms) : "-",
  ];
  return formatTable([
    ["ACTION", ...BACKLOG_STATES.map((state) => state.toUpperCase()), "OLDEST"],
    ...actions.map((backlog) => rowOf(backlog.name, backlog)),
    rowOf("(timers)", timers),
  ]);
}
