// Maintenance is work on a machine's rows that the nodes propose by themselves, such as a migration's page. No client
// sends it, and unlike a timer it has no row. In an entry it has a reserved key in the field `timer`, because nodes
// accept an update with that field without a session.
import type { Periods } from "../program.ts";
import type { Update } from "../../store/entry.ts";
import { callOf, MAINTENANCE_KEY } from "./call.ts";

export type MaintenanceCall =
  | readonly [name: ".migrate", version: number]
  | readonly [name: ".migrate.handOver", buildId: string | null]
  | readonly [name: ".recurring", periods: Periods]
  | readonly [name: ".idempotency.expire", none: null];

export type MaintenanceUpdate = Update & { readonly value: string; readonly timer: typeof MAINTENANCE_KEY };

export function maintenanceUpdate(...call: MaintenanceCall): MaintenanceUpdate {
  return { value: JSON.stringify(call), session: [0, "", 0], timer: MAINTENANCE_KEY };
}

/** Returns the update that switches the data to a version, or runs the next page of its migration. */
export function migrationUpdate(version: number): MaintenanceUpdate {
  return maintenanceUpdate(".migrate", version);
}

export function isMigration(update: Update): boolean {
  return isMaintenance(update) && callOf(update).name === ".migrate";
}

export function isMaintenance(update: Update): boolean {
  return update.timer === MAINTENANCE_KEY;
}

/** Returns the key of the timer that an update runs; `undefined` for maintenance and for a client's update. */
export function timerKeyOf(update: Update): string | undefined {
  return isMaintenance(update) ? undefined : update.timer;
}
