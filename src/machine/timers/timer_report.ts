// Reports the timers that have failed or cannot run. A report has the names of commands and actions, but neither
// arguments nor errors.
import { MAX_LISTED, shortName } from "../run/call_names.ts";
import type { Store } from "../../store/store.ts";
import { type Activity, type Backlogs, withoutNames } from "../../protocol/activity.ts";
import { DROPPED_KEY, droppedIn, KEPT_PREFIX } from "./timer_rows.ts";
import { FAILED_PREFIX } from "../machine_keys.ts";
import type { MachineNode } from "../run/runtime_node.ts";
import type { TimerReport } from "../../protocol/responses.ts";
import { timerOf } from "./timer_calls.ts";
import type { Bounds, Program } from "../program.ts";
import { Workspace } from "../run/workspace.ts";
import { backlogsOf } from "./backlogs.ts";

/** How many failed timers are read for the names of their commands. */
const SAMPLED_ROWS = 20;
/** An action is reported as unclaimed once it has been due for this long. Restarting its workers takes less time. */
const UNCLAIMED_MS = 60_000;

const shortened = (name: unknown): string => typeof name === "string" ? shortName(name) : "(invalid)";

/** `waiting` has the reason for each command whose due timers cannot run. */
export function timerReport(
  { state, replication: { time } }: MachineNode,
  waiting: ReadonlyMap<string, string>,
): TimerReport {
  const { store, now } = state;
  const { timers, actions, held } = storedBacklogs(store, time.forQuery);
  const failing = actions.filter(({ failed }) => failed > 0);
  const oldest = [KEPT_PREFIX, FAILED_PREFIX].flatMap((
    prefix,
  ) => [...Iterator.from(store.rows.withPrefix(prefix)).take(SAMPLED_ROWS)]);
  const names = [
    ...failing.map(({ name }) => name),
    ...oldest.map((row) => timerOf(row, now).call[0]),
  ];
  const unclaimed = actions.filter(({ waiting_ms }) => waiting_ms >= UNCLAIMED_MS);
  const retrying = actions.filter(({ retrying }) => retrying > 0);
  return {
    ...(retrying.length > 0 && {
      retrying: {
        count: sumOf(retrying, "retrying"),
        failedAttempts: Math.max(...retrying.map(({ failed_attempts }) => failed_attempts)),
        names: retrying.slice(0, MAX_LISTED).map(({ name }) => name),
      },
    }),
    ...(held > 0 && { held }),
    failed: sumOf([timers, ...actions], "failed"),
    ...(failing.length > 0 && { failedActions: sumOf(failing, "failed"), actionNames: failing.length }),
    ...(oldest[0]?.[0].startsWith(KEPT_PREFIX) && { hasFailedResults: true }),
    dropped: droppedIn(store.rows.get(DROPPED_KEY)?.[1]),
    names: [...new Set(names.map(shortened))].slice(0, MAX_LISTED),
    waiting: [
      ...waiting,
      ...unclaimed.map(({ name }) => [name, "no_worker"] as const),
    ].slice(0, MAX_LISTED).map(([name, reason]) => ({ name: shortened(name), reason })),
  };
}

/** The totals of `timers` include the actions, and count a running one as pending. */
export function timerActivity(
  store: Store,
  now: number,
  program: Program | null,
  showsNames: boolean,
): Pick<Activity, "timers" | "backlogs"> {
  const backlogs = storedBacklogs(store, now, program);
  const all = [backlogs.timers, ...backlogs.actions];
  const timers = {
    pending: sumOf(all, "pending") + sumOf(all, "running"),
    overdue: sumOf(all, "waiting"),
    overdue_ms: Math.max(...all.map(({ waiting_ms }) => waiting_ms)),
    failed: sumOf(all, "failed"),
  };
  return { timers, backlogs: showsNames ? backlogs : withoutNames(backlogs) };
}

function storedBacklogs({ rows, contents }: Store, now: number, program: Program | null = null): Backlogs {
  const count = ({ start, end }: Bounds): number => rows.rank(end) - rows.rank(start);
  const keys = Object.assign(new Workspace(rows, false, Infinity), { count });
  return backlogsOf(keys, contents, now, program);
}

function sumOf<Field extends string>(backlogs: readonly Record<NoInfer<Field>, number>[], field: Field): number {
  return backlogs.reduce((sum, backlog) => sum + backlog[field], 0);
}
