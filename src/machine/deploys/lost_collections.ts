// Finds the collections that have items, but that this node's build does not declare, as after a rename in the editor.
import type { FindingCode, FindingReport } from "../../protocol/diagnostic.ts";
import type { DataVersion } from "./data_version.ts";
import { MACHINE_PREFIX } from "../machine_keys.ts";
import { listOf } from "../run/call_names.ts";
import { foldersIn } from "../run/key_counts.ts";
import type { MachineData } from "../run/machine_data.ts";
import { Workspace } from "../run/workspace.ts";

type Data = Pick<MachineData, "store" | "program">;

function storedCollections({ store }: Data): string[] {
  // The library's own rows start with a dot.
  return [...foldersIn(new Workspace(store.rows, false, Infinity), MACHINE_PREFIX)].filter((name) => name >= "A");
}

export function lostCollections(state: Data): string[] {
  return storedCollections(state).filter((name) => !state.program.collections.includes(name));
}

export function hasEmptyCollection(state: Data): boolean {
  const stored = storedCollections(state);
  return state.program.collections.some((name) => !stored.includes(name));
}

/** It has no parentheses, which `publicStatus` would take for the keys of items. */
export function lostCollectionAdvice(name: string): string {
  return `if you have renamed it, give the renamed collection the option storedAs: "${name}"; ` +
    "otherwise declare it again, until a walk has deleted its items";
}

/** Only the build that runs the calls reports them. During a deploy that adds a collection, the old nodes lack it. */
export function lostCollectionFindings(
  { name, state }: { name: string; state: Data & { dataVersion: DataVersion } },
): FindingReport<FindingCode>[] {
  const lost = state.dataVersion.isRestoring || state.dataVersion.blocker !== null ? [] : lostCollections(state);
  if (lost.length === 0) return [];
  const text = `the build of node ${name} does not declare ${listOf(lost)}, so its calls cannot see those stored items`;
  return [{ code: "undeclared_collection", text, next: lostCollectionAdvice(lost[0]!) }];
}
