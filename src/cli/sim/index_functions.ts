import { fromJson } from "../../common/json.ts";
import { storedNameOf } from "../../machine/define/declaration.ts";
import { encodeKey } from "../../machine/define/key_encoding.ts";
import { toJson } from "../../machine/define/plain_json.ts";
import { standaloneOf } from "../../machine/define/standalone.ts";
import type { Key } from "../../machine/machine.ts";
import { type IndexFunction, programOf, type Replicable } from "../../machine/program.ts";
import { describeThrown } from "../../machine/run/machine_errors.ts";
import { withWatchedGlobals } from "../../server/user_code/stubbed_globals.ts";
import { bulkLimitMs, describeItems, isMigrated } from "../../sim/storms/machine_view.ts";
import { MACHINE_PREFIX } from "../../machine/machine_keys.ts";
import type { Row } from "../../store/steps.ts";
import { ignoreErrors } from "../../system/platform/errors.ts";
import { endsInTime } from "./time_limit.ts";

const PURITY_RULE =
  "Each node computes its own indexes, so their functions must depend only on the item and its key: " +
  "let a command store any time, random number or variable in the item";
const TOTALITY_RULE =
  "An index function must give a valid key for every item, or undefined if scans are not to find it";
export const OLD_ITEM_RULE =
  "An index function must accept the items of the deployed build: if their shape has changed, " +
  "add a migration in a new version, because scans would miss an item for which the function returns undefined";

type IndexMistake = Readonly<{ what: string; why: string; cause?: unknown }>;

/** Returns a function that looks for an index that is impure, throws or loops, in successive states, given as JSON. */
export function indexFunctionCheck(machine: Replicable): (state: string, rule?: string) => IndexMistake | null {
  const { model, indexes = [] } = programOf(machine)!;
  if (indexes.length === 0) return () => null;
  const checks = indexes.map((index) => checkOf(index, bulkLimitMs(machine)));
  return (state, rule) => {
    const rows = fromJson<Row[]>(state);
    return isMigrated(rows, model!) ? checks.values().map((check) => check(rows, rule)).find(Boolean) ?? null : null;
  };
}

function checkOf(
  index: IndexFunction,
  limitMs: number,
): (rows: readonly Row[], rule?: string) => IndexMistake | null {
  const entryOf = index.open({ peek: () => null });
  const entries = new Map<string, string | null>();
  let last: readonly Row[] = [];
  return (rows, rule = TOTALITY_RULE) => {
    // A command may both replace an item and change a variable, so the previous items are tried again.
    const items = [...last, ...last = rows.filter(([key]) => key.startsWith(index.prefix))];
    let at = 0;
    let mistake: IndexMistake | null = null;
    const blame = (what: string, why: string, cause?: unknown): void => {
      mistake ??= {
        what: `the index ${index.name} ${what}, for ${describeItems(items.slice(at, at + 1))}`,
        why,
        cause,
      };
    };
    const compute = (): void => {
      for (; at < items.length && mistake === null; at++) {
        const [key, text] = items[at]!;
        const entry = entryOf(key, text);
        if (entries.getOrInsert(`${key}\n${text}`, entry) !== entry) {
          blame("gives another key than before", PURITY_RULE);
        }
      }
    };
    try {
      const onUse = (what: string): void => blame(`calls ${what}`, PURITY_RULE, new Error());
      const hasEnded = withWatchedGlobals(onUse, () => endsInTime(limitMs, compute));
      if (!hasEnded) blame(`was stopped after ${limitMs} ms`, rule);
    } catch (error) {
      blame(`has failed (${describeThrown(error).replace(`the index ${index.name} `, "it ")})`, rule, error);
    }
    return mistake;
  };
}

/**
 * `set` calls the index functions, so an item on which one fails is never stored, and its command seems to be at fault.
 */
export class FailedWrites {
  /** The call of `set` that has begun and not returned. */
  unfinished: Readonly<{ collection: string; key: Key; value: unknown }> | null = null;
  /** The first mistake that has refused each command. It is only a warning, because it may be deliberate. */
  readonly refusals = new Map<string, IndexMistake>();

  /** Tries the index functions on the item of that call. */
  diagnose(machine: Replicable, limitMs: number): IndexMistake | null {
    const { collection, key, value } = this.unfinished!;
    const storedName = storedNameOf(standaloneOf(machine).catalog.collections, collection);
    const rows: Row[] = [];
    // The key or the value itself may be invalid.
    ignoreErrors(() => rows.push([`${MACHINE_PREFIX}${storedName}/${encodeKey(key)}`, toJson(value), 0]));
    return programOf(machine)!.indexes!.values().map((index) => checkOf(index, limitMs)(rows)).find(Boolean) ?? null;
  }
}
