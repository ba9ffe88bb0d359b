// Compares how a new build and the recorded one fit the stored data. Nodes and `sim --from` share this check.
import { misfitsIn, type Objection } from "../indexes/misfits.ts";
import type { BuildRecord } from "../program.ts";
import type { MachineData } from "../run/machine_data.ts";
import { isNewMisfit } from "./build_record.ts";
import { lostCollectionAdvice, lostCollections } from "./lost_collections.ts";

export function objectionTo(
  data: Pick<MachineData, "store" | "program" | "indexes">,
  record: Pick<BuildRecord, "collections" | "misfits">,
): Objection | null {
  const lost = lostCollections(data).find((name) => record.collections.includes(name));
  if (lost !== undefined) return objectionToLoss(lost);
  return misfitsIn(data.indexes.tasks).find((misfits) => isNewMisfit(record, misfits)) ?? null;
}

export function objectionToLoss(collection: string): Objection {
  return { summary: `it does not declare ${collection}, which has items`, next: lostCollectionAdvice(collection) };
}
