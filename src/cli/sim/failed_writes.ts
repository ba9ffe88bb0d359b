// `set` calls the index functions, so an item on which one fails is never stored, and its command seems to be at fault.
import { storedNameOf } from "../../machine/define/declaration.ts";
import { encodeKey } from "../../machine/define/key_encoding.ts";
import { toJson } from "../../machine/define/plain_json.ts";
import { standaloneOf } from "../../machine/define/standalone.ts";
import type { Key } from "../../machine/machine.ts";
import { MACHINE_PREFIX } from "../../store/machine_keys.ts";
import { programOf, type Replicable } from "../../machine/program.ts";
import type { Row } from "../../store/steps.ts";
import { ignoreErrors } from "../../system/platform/errors.ts";
import { checkOf, type IndexMistake } from "./index_functions.ts";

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
