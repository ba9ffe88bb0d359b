// Leaves out of answers what their caller may not read.
import type { StatusResult } from "../../../protocol/requests.ts";
import { jsonBytes } from "../../../store/limits.ts";
import { MAX_LIST_BYTES } from "../../../store/rows/listing.ts";
import { MACHINE_PREFIX } from "../../../machine/machine_keys.ts";
import { ALL_TIMERS } from "../../../machine/timers/timer_rows.ts";
import { publicStatus } from "../findings.ts";
import type { Access } from "./access.ts";
import type { Leases, LeaseViewer } from "./leases.ts";
import { withoutMachineNames } from "./machine_names.ts";
import { EVERY_KEY } from "./rights.ts";

interface LeasePage {
  readonly leases: Leases;
  readonly more?: boolean;
}

/** The least number of leases to read at once while skipping those of other tokens. */
const SCAN_LEASES = 1000;

export function shownStatus<T extends StatusResult>(access: Access, status: T): T {
  if (access.may("read", EVERY_KEY)) return status;
  const may = (key: string): boolean => access.may("read", { key, prefix: true });
  const shown = publicStatus(status);
  return may(MACHINE_PREFIX) ? shown : withoutMachineNames(shown, may(ALL_TIMERS));
}

/**
 * Reads pages until one has a lease that the viewer may see, or none is left. A client could not continue after an
 * empty page.
 */
export async function shownLeasePage<T extends object | null>(
  viewer: LeaseViewer,
  page: { readonly limit?: number; readonly after?: string },
  read: (page: { readonly limit?: number; readonly after?: string }) => Promise<T>,
): Promise<T> {
  const { limit = Infinity } = page;
  for (let found = await read(page);; found = await read(page)) {
    const isTooLarge = found !== null && "cause" in found && found.cause === "too_large";
    if (isTooLarge && viewer.id !== "" && page.limit === undefined) return await ownLeases(viewer, read, found);
    if (found === null || !("leases" in found)) return found;
    const { leases, more } = found as LeasePage;
    const shown = viewer.shown(leases);
    if (shown.length > limit) return { ...found, leases: shown.slice(0, limit), more: true };
    if (shown.length > 0 || !more) return { ...found, leases: shown };
    page = { after: leases.at(-1)!.id, limit: Math.max(page.limit ?? 0, SCAN_LEASES) };
  }
}

/**
 * Collects the leases that a viewer may see from a table that is too large for one read. Returns `refusal` if even
 * those are too many.
 */
async function ownLeases<T extends object | null>(
  viewer: LeaseViewer,
  read: (page: { readonly limit: number; readonly after?: string }) => Promise<T>,
  refusal: T,
): Promise<T> {
  const own: Leases[number][] = [];
  for (let bytes = 0, after = {};;) {
    const found = await read({ ...after, limit: 10 * SCAN_LEASES });
    if (found === null || !("leases" in found)) return found;
    const { leases, more } = found as LeasePage;
    const shown = viewer.shown(leases);
    if ((bytes += jsonBytes(shown)) > MAX_LIST_BYTES) return refusal;
    own.push(...shown);
    if (!more) return { ...found, leases: own.sort((a, b) => a.createRevision - b.createRevision) };
    after = { after: leases.at(-1)!.id };
  }
}
