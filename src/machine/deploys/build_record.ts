// The layout row records which build runs calls, and how well that build fits the data. Another build must fit it as
// well before it takes over, so an old misfit blocks no hotfix, and hides no new one (C19 in safety.md).
import { OTHER_KINDS } from "../indexes/misfit_counts.ts";
import type { Misfits } from "../indexes/misfits.ts";
import type { BuildRecord, KnownMisfit } from "../program.ts";
import type { OwnBuild } from "./build_id.ts";

/** How many hashes of former builds are kept. Every page of a migration writes them. */
const MAX_FORMER = 64;
/** How many kinds of misfits are listed for one check. More come only from items whose fields are named by data. */
const MAX_KINDS = 16;

export function isRecorded(record: BuildRecord | undefined, id: number | undefined): boolean {
  return id !== undefined && (record?.ids.includes(id) ?? false);
}

/** Returns whether a deploy of this build is a rollback. A revert has a new ID, but a former source or outline. */
export function isFormer(record: BuildRecord | undefined, { id, outline, source }: OwnBuild): boolean {
  // What it shares with the recorded build says nothing about its age.
  return [id, outline, source].some((hash) => record?.former.includes(hash) && !hashesOf(record).includes(hash));
}

function hashesOf({ ids, outline, source }: BuildRecord): number[] {
  return [...new Set([outline, source, ...ids])];
}

export function knownMisfit(
  record: Pick<BuildRecord, "misfits"> | undefined,
  check: string,
  kind: number,
): KnownMisfit | undefined {
  const known = record?.misfits.filter((misfit) => misfit.check === check) ?? [];
  return known.find((misfit) => misfit.kind === kind) ?? known.find((misfit) => misfit.kind === OTHER_KINDS);
}

/** Returns whether the recorded build fits these items better. */
export function isNewMisfit(
  record: Pick<BuildRecord, "misfits">,
  { check, kind, count }: Pick<Misfits, "check" | "kind" | "count">,
): boolean {
  const known = knownMisfit(record, check, kind);
  return known === undefined || count > (known.count ?? Infinity);
}

/** Lists what a build has found. `isRollback` is set if whatever is new was written by a later build. */
export function listMisfits(
  record: BuildRecord | undefined,
  found: readonly Misfits[],
  isRollback: boolean,
): KnownMisfit[] {
  return [...Map.groupBy(found, ({ check }) => check)].flatMap(([check, all]) => {
    const listed = all.filter(({ kind }) => kind !== OTHER_KINDS).slice(0, MAX_KINDS).map((misfits): KnownMisfit => ({
      check,
      kind: misfits.kind,
      ...(!misfits.isUnknownField && { count: misfits.count }),
      ...((knownMisfit(record, check, misfits.kind)?.isForeign || (isRollback && isNewMisfit(record!, misfits))) &&
        { isForeign: true }),
    }));
    if (listed.length === all.length) return listed;
    const isForeign = isRollback || knownMisfit(record, check, OTHER_KINDS)?.isForeign;
    return [...listed, { check, kind: OTHER_KINDS, ...(isForeign && { isForeign }) }];
  });
}

/** Returns the record with more kinds of misfits, which replace those that it has of the same kind. */
export function withMisfits(record: BuildRecord, added: readonly KnownMisfit[]): BuildRecord {
  const misfits = record.misfits.filter((old) =>
    !added.some(({ check, kind }) => old.check === check && old.kind === kind)
  );
  for (const misfit of added) {
    const listed = misfits.filter(({ check }) => check === misfit.check);
    if (listed.length < MAX_KINDS) misfits.push(misfit);
    else if (listed.every(({ kind }) => kind !== OTHER_KINDS)) misfits.push({ check: misfit.check, kind: OTHER_KINDS });
  }
  return { ...record, misfits };
}

/** Returns the `former` of the record that follows this one. */
export function formerBuilds(record: BuildRecord | undefined): number[] {
  const last = record === undefined ? [] : hashesOf(record);
  return [...record?.former.filter((hash) => !last.includes(hash)) ?? [], ...last].slice(-MAX_FORMER);
}
