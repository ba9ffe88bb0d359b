// The calls, timers and migration of a state machine.
import type { Query } from "./api.ts";
import { type Child, h } from "./dom.ts";
import {
  type ActionBacklog,
  type Backlog,
  BACKLOG_STATES,
  type Backlogs,
  OTHER_ACTIONS,
} from "../../protocol/activity.ts";
import { count, duration, link, note, state, table, visible } from "./panel.ts";

type Count = "ok" | "refusal" | "argument" | "bug" | "unavailable" | "runs" | "run_ms";
type Calls = { name: string } & Record<Count, number>;
type Migration = { step: string; done: number; total?: number; later: number; closed: boolean };

export interface MachineStatus {
  readonly machine: { name: string; version: number; migration?: Migration } | null;
  readonly activity?: { commands: Calls[]; queries: Calls[]; backlogs?: Backlogs };
}

/** A longer table would push the collections out of sight. */
const MAX_OPEN_CALLS = 8;
const COLUMNS = ["Succeeded", "Refused", "Wrong argument", "Bug", "Unavailable", "Runs here", "Mean time"];

export function machineView({ machine, activity }: MachineStatus, listsTimers: boolean): Child {
  if (machine === null || activity === undefined) return null;
  const { commands, queries, backlogs } = activity;
  const faults = [...commands, ...queries].reduce((sum, calls) => sum + calls["bug"], 0);
  return h(
    "div",
    { id: "machine", class: "stack" },
    h("h2", {}, `State machine ${visible(machine.name)}, version ${machine.version}`),
    machine.migration && h("div", { class: "cards" }, migrationCard(machine.migration)),
    backlogs && backlogTable(backlogs, listsTimers),
    h(
      "details",
      { open: commands.length + queries.length <= MAX_OPEN_CALLS },
      h("summary", {}, "Calls", faults > 0 && " ", faults > 0 && state(`${count(faults)} with a bug`, false)),
      table(["Call", "Type", ...COLUMNS], [...rowsOf("command", commands), ...rowsOf("query", queries)]),
      note(
        "Since this node started. The outcomes of commands are the cluster's; queries, runs and times are this node's.",
      ),
    ),
  );
}

function rowsOf(type: string, all: readonly Calls[]): Child[][] {
  return all.map((calls) => [
    visible(calls.name),
    type,
    ...[calls.ok, calls.refusal, calls.argument].map(count),
    calls["bug"] > 0 ? state(count(calls["bug"]), false) : "0",
    ...[calls.unavailable, calls.runs].map(count),
    calls.runs === 0 ? "-" : `${(calls.run_ms / calls.runs).toFixed(2)} ms`,
  ]);
}

function backlogTable({ timers, actions, held }: Backlogs, listsTimers: boolean): Child {
  const countLink = (number: number, place: Query): Child => listsTimers ? link(count(number), place) : count(number);
  const rowOf = (label: string, backlog: Backlog, place: { kind: string; name?: string }): Child[] => [
    label,
    ...BACKLOG_STATES.map((name) => {
      if (backlog[name] === 0) return "0";
      const number = countLink(backlog[name], { ...place, state: name });
      return name === "failed" ? h("span", { class: place.kind === "action" ? "warning" : "notice" }, number) : number;
    }),
    backlog.waiting > 0 ? duration(backlog.waiting_ms) : "-",
  ];
  const rows = actions.map((backlog) => rowOf(visible(backlog.name), backlog, { kind: "action", name: backlog.name }));
  const names = ["Action", "Pending", "Waiting", "Running", "Failed", "Oldest"];
  return h(
    "article",
    { id: "backlogs", class: "compact" },
    table(names, [...rows, rowOf("(timers)", timers, { kind: "timer" })]),
    ...actions.filter(({ retrying }) => retrying > 0).map(retryNote),
    note("Pending: not due yet, or between two attempts. Waiting: due. Oldest: how long the first has been waiting."),
    held > 0 && note("Held since a restore: ", countLink(held, { kind: "action", state: "held" })),
  );
}

/** The findings say whether that is a reason to worry. */
function retryNote({ name, retrying, failed_attempts }: ActionBacklog): Child {
  const attempts = failed_attempts > 1 && `, after ${retrying > 1 ? "up to " : ""}${failed_attempts} failed attempts`;
  const why = name !== OTHER_ACTIONS && link("See why", { kind: "action", name, state: "failing" });
  return h("p", {}, `${visible(name)}: ${count(retrying)} being retried`, attempts, " ", why);
}

function migrationCard({ step, done, total, later, closed }: Migration): Child {
  return h(
    "article",
    {},
    h("h2", {}, "Migration"),
    h("strong", {}, count(done), total !== undefined && ` of ${count(total)}`, " items"),
    total !== undefined && h("meter", { value: done, max: total, "aria-label": "Progress of the step" }),
    note(`Step: ${step} · Later steps: ${later} · ${closed ? "Calls wait" : "Calls are served"}`),
  );
}
