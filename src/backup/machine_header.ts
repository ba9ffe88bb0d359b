// The bookkeeping among the items of a machine: its layout, and its header, which names it unless it is being restored.
import { tryParse } from "../common/json.ts";
import { isBefore } from "../common/key_order.ts";
import { blockerOf, formatLayout, NO_LAYOUT, parseClosedHeader, parseLayout } from "../machine/deploys/layout.ts";
import { type BuildRecord, headerOf } from "../machine/program.ts";
import { IDEMPOTENCY_PREFIX } from "../store/limits.ts";
import { isRecurrenceKey } from "../machine/timers/recurrences.ts";
import { QUEUE_PREFIX } from "../machine/actions/rows.ts";
import { SHARED_PREFIX } from "../machine/actions/shared_claims.ts";
import { DROPPED_KEY, HOLD_PREFIX, SALT_KEY } from "../machine/timers/timer_rows.ts";
import { FAILED_PREFIX, LAYOUT_KEY, MACHINE_PREFIX } from "../machine/machine_keys.ts";
import type { RunningMachine } from "../store/snapshot.ts";
import type { Backup, Item, Items } from "./item.ts";

/** Returns the first item under the machine's prefix. That is the header, if there is one. */
export function firstMachineItem(source: Pick<Items, "items">): Item | undefined {
  return Iterator.from(source.items()).find(({ key }) => key.startsWith(MACHINE_PREFIX));
}

export function layoutOf(source: Pick<Items, "items">): string | undefined {
  const next = Iterator.from(source.items()).find(({ key }) => !isBefore(key, LAYOUT_KEY));
  return next?.key === LAYOUT_KEY ? next.value : undefined;
}

/**
 * Returns the items with this record, but without its builds. Nodes then treat their build as a new one, which runs
 * no calls while the items have misfits that the record does not count. Without a record, all misfits but unknown
 * fields stop it.
 */
export function withoutBuilds(source: Items, record: BuildRecord | undefined): Items {
  const stored = layoutOf(source);
  const layout = parseLayout(stored);
  const change = record === undefined ? { mustFit: true } : { build: { ...record, ids: [] } };
  const value = formatLayout({ ...layout, deploy: { ...layout.deploy, ...change } });
  function* items(): Generator<Item, void> {
    let isDue = true;
    for (const item of source.items()) {
      if (isDue && !isBefore(item.key, LAYOUT_KEY)) {
        isDue = false;
        yield { key: LAYOUT_KEY, value };
      }
      if (item.key !== LAYOUT_KEY) yield item;
    }
    if (isDue) yield { key: LAYOUT_KEY, value };
  }
  return { ...(source.lists && { lists: source.lists }), count: source.count + (stored === undefined ? 1 : 0), items };
}

/** Returns whether nodes write this key by themselves, so that a machine without items may have it. */
export function isBookkeeping(key: string): boolean {
  return isTiedToState(key) || key.startsWith(FAILED_PREFIX) || key === DROPPED_KEY;
}

/**
 * Returns whether a restore must delete this key if its source lacks it: a recurrence would run twice, a layout would
 * describe other items, a kept answer would confirm a command whose effect is gone, and the others describe the
 * source's actions and timers.
 */
export function isTiedToState(key: string): boolean {
  return isRecurrenceKey(key) || key === LAYOUT_KEY || key === SALT_KEY ||
    [IDEMPOTENCY_PREFIX, QUEUE_PREFIX, SHARED_PREFIX, HOLD_PREFIX].some((prefix) => key.startsWith(prefix));
}

/** Returns the machine that a header names; `null` for any other item. */
export function machineOf(item: Item | undefined): RunningMachine | null {
  if (item?.key !== MACHINE_PREFIX) return null;
  const { name, version } = (tryParse(item.value) ?? {}) as Record<string, unknown>;
  const isValid = typeof name === "string" && typeof version === "number" && Number.isSafeInteger(version) &&
    version > 0;
  return isValid && headerOf({ name, version }) === item.value ? { name, version } : null;
}

/** Returns why a copy has no usable state of its machine, if so. Some backups of a machine lack `backup_machine`. */
export function headerProblem({ backup_machine: name }: Backup["origin"], first: Item | undefined): string | null {
  if (first?.key === MACHINE_PREFIX && parseClosedHeader(first.value) !== null) {
    return "the state machine's keys were read during an unfinished restore";
  }
  return name === undefined || machineOf(first)?.name === name
    ? null
    : `the key ${MACHINE_PREFIX} does not name ${name}`;
}

/** Returns why `user`, with this build, cannot take over data of the same or an earlier version, if so. */
export function layoutProblem(
  user: string,
  build: Parameters<typeof blockerOf>[0],
  version: number,
  layoutText: string | undefined,
): string | null {
  const layout = parseLayout(layoutText);
  if (layoutText !== undefined && layout === NO_LAYOUT) return `its key ${LAYOUT_KEY} is damaged: use another backup`;
  const found = blockerOf(build, version, layout);
  return found?.kind === "mistake" ? `${user} could not use it, because ${found.text}: ${found.next}` : null;
}

/** This prefix matches both `.index/` and `.indexed/`. */
const INDEX_ROWS = `${MACHINE_PREFIX}.index`;

/**
 * Leaves out the index rows of a machine's items, and takes them out of its layout. Some backups have such rows, but
 * nodes compute their own.
 */
export function withoutIndexRows(source: Items): Items {
  function* items(): Generator<Item, void> {
    for (const item of source.items()) {
      if (item.key === LAYOUT_KEY) yield { ...item, value: layoutWithoutIndexRows(item.value) };
      else if (!item.key.startsWith(INDEX_ROWS)) yield item;
    }
  }
  return { ...(source.lists && { lists: source.lists }), count: items().reduce((count) => count + 1, 0), items };
}

/**
 * Removes the steps that fill index rows from a layout, and marks its indexes as having no rows. Any other text stays
 * as it is, including a damaged one.
 */
function layoutWithoutIndexRows(text: string): string {
  const { indexes, steps, deploy } = Object(tryParse(text));
  if (!(indexes instanceof Object) || !Array.isArray(steps)) return text;
  const unfilled = Object.keys(indexes);
  const otherSteps = steps.filter((step) => step?.kind !== "index");
  if (unfilled.length === 0 && otherSteps.length === steps.length) return text;
  return JSON.stringify({
    indexes,
    unfilled,
    steps: otherSteps,
    ...(unfilled.length > 0 && { derived: true }),
    deploy,
  });
}
