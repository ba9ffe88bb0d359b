// The calls, timers and migration of a state machine.
import { type Child, h } from "./dom.ts";
import { duration, note, state, table, visible } from "./panel.ts";

type Count = "ok" | "refusal" | "argument" | "bug" | "unavailable" | "runs" | "run_ms";
type Calls = { name: string } & Record<Count, number>;
type Timers = Record<"pending" | "overdue" | "overdue_ms" | "failed", number>;
type Migration = { step: string; done: number; total?: number; later: number; closed: boolean };

export interface MachineStatus {
  readonly machine: { name: string; version: number; migration?: Migration } | null;
  readonly activity?: { commands: Calls[]; queries: Calls[]; timers: Timers | null };
}

const COLUMNS = ["Succeeded", "Refused", "Wrong argument", "Bug", "Unavailable", "Runs here", "Mean time"];

const count = (number: number): string => number.toLocaleString("en");

export function machineView({ machine, activity }: MachineStatus): Child {
  if (machine === null || activity === undefined) return null;
  const { commands, queries, timers } = activity;
  return h(
    "div",
    { id: "machine", class: "stack" },
    h("h2", {}, `State machine ${visible(machine.name)}, version ${machine.version}`),
    timers && h("div", { class: "cards" }, timerCard(timers), machine.migration && migrationCard(machine.migration)),
    table(["Call", "Type", ...COLUMNS], [...rowsOf("command", commands), ...rowsOf("query", queries)]),
    note(
      "Since this node started. The outcomes of commands are the cluster's; queries, runs and times are this node's.",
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

function timerCard({ pending, overdue, overdue_ms: overdueMs, failed }: Timers): Child {
  const delay = overdue > 0 && `, by up to ${duration(overdueMs)}`;
  const others = note(`Overdue: ${count(overdue)}`, delay, ` · Failed: ${count(failed)}`);
  return h("article", {}, h("h2", {}, "Timers"), h("strong", {}, `${count(pending)} pending`), others);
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
