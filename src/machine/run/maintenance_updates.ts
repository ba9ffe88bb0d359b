// Maintenance is work on a machine's rows that the nodes propose by themselves, such as a migration's page. No client
// sends it, and unlike a timer it has no row.
import type { BuildRecord, KnownMisfit, Periods } from "../program.ts";
import type { Invocation, MaintenanceCall } from "../../store/operations.ts";
import { callOf } from "./call.ts";
import type { Countdown, ExpiryPage } from "./commands/answer_rows.ts";

type Maintenance =
  | readonly [name: ".migrate", version: number]
  | readonly [name: ".takeOver", successor: Readonly<{ version: number; build: BuildRecord }>]
  | readonly [name: ".misfits", found: readonly KnownMisfit[]]
  | readonly [name: ".soleBuild", id: number]
  | readonly [name: ".recurring", periods: Periods]
  | readonly [name: ".idempotency.countdown", left: Countdown]
  | readonly [name: ".idempotency.expire", page: ExpiryPage];

export function maintenanceCall(...call: Maintenance): MaintenanceCall {
  return { kind: "maintenance", text: JSON.stringify(call) };
}

/** Returns the call that switches the data to a version, or runs the next page of its migration. */
export function migrationCall(version: number): MaintenanceCall {
  return maintenanceCall(".migrate", version);
}

/** Returns whether a call is a switch or a page. */
export function isMigration(call: Invocation): boolean {
  return call.kind === "maintenance" && (callOf(call).name === ".migrate" || isSwitch(call));
}

/** Returns whether a call lets a build take over. */
export function isSwitch(call: MaintenanceCall): boolean {
  return callOf(call).name === ".takeOver";
}

/** Returns the version of the build that has proposed a switch or a page. */
export function versionOfMigration(call: MaintenanceCall): unknown {
  const { argument } = callOf(call);
  return Object(argument).version ?? argument;
}
