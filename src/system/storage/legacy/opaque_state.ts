// A class, a machine with `initial` and a subclass of `Values` with its own `save` stored JSON that only their code
// understands. A conversion keeps it verbatim in a collection, from where a migration of the user's can move it.
import type { DataModel } from "../../../machine/program.ts";
import { itemTooLarge } from "../../../store/limits.ts";
import { MACHINE_PREFIX } from "../../../machine/machine_keys.ts";
import type { Row } from "../../../store/steps.ts";
import { ConfigurationError } from "../../platform/errors.ts";
import { type StoredSnapshot, versionOf } from "./stored_state.ts";

export const COLLECTION = "legacy";

/** The name that snapshots record for a class without one. */
const NAMELESS = "own";

/** A part of this many UTF-16 units fits in a row, even if it is escaped twice. */
const PART_UNITS = 200_000;

/** The state machine that will run on the converted data. */
export interface NextMachine {
  /** The file that exports it. */
  readonly path: string;
  readonly name: string;
  readonly model: Pick<DataModel, "oldest" | "steps">;
}

type Pair = readonly [key: string, value: string];

/** Returns whether this is exactly what the store saves. */
export function isRows(saved: unknown): saved is readonly Row[] {
  return Array.isArray(saved) && saved.every(isRow) && new Set(saved.map(([key]) => key)).size === saved.length;
}

function isRow(row: unknown): boolean {
  if (!Array.isArray(row) || row.length < 3 || row.length > 6) return false;
  return typeof row[0] === "string" && typeof row[1] === "string" && row.slice(2, 5).every(Number.isSafeInteger) &&
    (row.length < 6 || (typeof row[5] === "object" && row[5] !== null));
}

export function isOpaque(snapshot: StoredSnapshot, next: NextMachine | undefined): boolean {
  const { digest, machine, runs } = snapshot;
  if (digest !== undefined) return false;
  if (!isRows(machine)) return true;
  // A class can save something that looks like rows, such as an empty list. Collections have a header.
  if (runs !== undefined) return !machine.some(([key]) => key === MACHINE_PREFIX);
  // Version 1 records no machine, so only the operator can say that there was one.
  return versionOf(snapshot) === 1 && next !== undefined;
}

/**
 * Returns the machine under which an opaque state is stored, and the keys and values that hold it. Throws a
 * `ConfigurationError` if `next` would not migrate it.
 */
export function storeOpaque(
  { runs: old, machine }: StoredSnapshot,
  next: NextMachine | undefined,
): { runs: { name: string; version: number }; pairs: Pair[] } {
  const name = old === undefined || old.name === NAMELESS ? next?.name ?? NAMELESS : old.name;
  const runs = { name, version: old?.version ?? 1 };
  if (next !== undefined) checkMigration(next, runs);
  const keyOf = (key: string) => `${MACHINE_PREFIX}${COLLECTION}/${key}`;
  const whole = { key: keyOf("state"), value: JSON.stringify(machine ?? null) };
  const items: Pair[] = itemTooLarge(whole) === null
    ? [[whole.key, whole.value]]
    : partsOf(whole.value).map(([number, part]) => [keyOf(`part-${number}`), JSON.stringify(part)]);
  return { runs, pairs: [[MACHINE_PREFIX, JSON.stringify(runs)], ...items] };
}

function checkMigration(next: NextMachine, { name, version }: { name: string; version: number }): void {
  checkName(next, name);
  const { oldest, steps } = next.model;
  const walks = steps.some((step) => step.kind === "walk" && step.target === COLLECTION && step.version > version);
  if (walks && oldest <= version) return;
  throw new ConfigurationError(
    `${next.path} would serve empty collections, because it does not migrate the old state of version ${version}. ` +
      `Declare the collection ${COLLECTION}, and add ` +
      `versions: { ${version + 1}: { data: walk("${COLLECTION}", ...), calls: {} } }.`,
  );
}

/** Throws a `ConfigurationError` unless `next` has the name of the stored machine, which the plain store lacks. */
export function checkName({ path, name }: NextMachine, stored: string | undefined): void {
  if (name === stored) return;
  throw new ConfigurationError(
    stored === undefined
      ? `The data is that of the key-value store, and ${path} has a state machine: leave out --node.`
      : `The data is that of the state machine ${JSON.stringify(stored)}, and ${path} has ${JSON.stringify(name)}: ` +
        "give it the old name.",
  );
}

/** Cuts text into numbered parts that each fit in a row. No cut separates a surrogate pair. */
export function partsOf(text: string): Pair[] {
  const parts: Pair[] = [];
  for (let start = 0, end = 0; start < text.length; start = end) {
    end = start + PART_UNITS;
    if (text.codePointAt(end - 1)! > 0xffff) end++;
    parts.push([String(parts.length).padStart(3, "0"), text.slice(start, end)]);
  }
  return parts;
}
