// The layout row records which build runs calls, and how well that build fits the data. Another build must fit it as
// well before it takes over, so an old misfit blocks no hotfix, and hides no new one (C19 in safety.md).
import { MAX_MISFITS, OTHER_KINDS } from "../indexes/misfit_counts.ts";
import type { Misfits } from "../indexes/misfits.ts";
import type { BuildRecord, KnownMisfit } from "../program.ts";
import type { OwnBuild } from "./build_id.ts";

/** How many hashes of former builds are kept. Every page of a migration writes them. */
const MAX_FORMER = 64;
/** How many unknown fields are listed for one check, and how many other kinds of misfits. */
const MAX_KINDS = 16;

type Kind = Pick<Misfits, "check" | "kind" | "isUnknownField">;

export function isRecorded(record: BuildRecord | undefined, id: number | undefined): boolean {
  return id !== undefined && (record?.ids.includes(id) ?? false);
}

/** Returns whether a deploy of this build is a rollback. A revert has a new ID, but a former source or outline. */
export function isFormer(record: BuildRecord | undefined, { id, outline, source }: OwnBuild): boolean {
  // What it shares with the recorded build says nothing about its age.
  return [id, outline, source].some((hash) => record?.former.includes(hash) && !hashesOf(record).includes(hash));
}

/** In this order, a revert that shares only the outline with a build does not forget that build. */
function hashesOf({ ids, outline, source }: BuildRecord): number[] {
  return [...new Set([...ids, source, outline])];
}

/** However many unknown fields the items have, those do not stand for an item that a schema rejects. */
export function knownMisfit(
  record: Pick<BuildRecord, "misfits"> | undefined,
  { check, kind, isUnknownField }: Kind,
): KnownMisfit | undefined {
  const known = record?.misfits.filter((misfit) => misfit.check === check) ?? [];
  const others = known.filter((misfit) => misfit.kind === OTHER_KINDS);
  const otherFields = isUnknownField ? others.find(({ count }) => count === undefined) : undefined;
  return known.find((misfit) => misfit.kind === kind && kind !== OTHER_KINDS) ?? otherFields ??
    others.find(({ count }) => count !== undefined);
}

/** Returns whether the recorded build fits these items better. */
export function isNewMisfit(record: Pick<BuildRecord, "misfits">, found: Kind & Pick<Misfits, "count">): boolean {
  const known = knownMisfit(record, found);
  return known === undefined || found.count > (known.count ?? Infinity);
}

/** Lists what a build has found. `isRollback` is set if whatever is new was written by a later build. */
export function listMisfits(
  record: BuildRecord | undefined,
  found: readonly Misfits[],
  isRollback: boolean,
): KnownMisfit[] {
  return shortened(found.map((misfits): KnownMisfit => {
    const { check, kind, count, isUnknownField } = misfits;
    const known = knownMisfit(record, misfits);
    const mayBeNew = isRollback && (isNewMisfit(record!, misfits) || (isUnknownField && known!.kind === OTHER_KINDS));
    return {
      check,
      kind,
      ...(!isUnknownField && { count }),
      ...((known?.isForeign || mayBeNew) && { isForeign: true }),
    };
  }));
}

/** Returns the record with more kinds of misfits, which replace those that it has of the same kind. */
export function withMisfits(record: BuildRecord, added: readonly KnownMisfit[]): BuildRecord {
  const byKind = new Map([...record.misfits, ...added].map((misfit) => [`${groupOf(misfit)} ${misfit.kind}`, misfit]));
  return { ...record, misfits: shortened([...byKind.values()]) };
}

function groupOf({ check, count }: KnownMisfit): string {
  return `${check} ${count === undefined}`;
}

/** Lets one entry stand for the kinds beyond the limit. */
function shortened(misfits: readonly KnownMisfit[]): KnownMisfit[] {
  return [...Map.groupBy(misfits, groupOf).values()].flatMap((all) => {
    if (all.length <= MAX_KINDS) return all;
    const listed = all.filter(({ kind }) => kind !== OTHER_KINDS).slice(0, MAX_KINDS);
    const { check, count } = all[0]!;
    const isForeign = all.some((misfit) => misfit.isForeign && !listed.includes(misfit));
    const limit = count !== undefined && { count: MAX_MISFITS };
    return [...listed, { check, kind: OTHER_KINDS, ...limit, ...(isForeign && { isForeign }) }];
  });
}

/**
 * Returns the `former` of the record with which a build takes over. A rollback forgets the builds that it undoes:
 * deploying one of them again is no rollback, and must pass the trial.
 */
export function formerBuilds(record: BuildRecord | undefined, { id, outline, source }: OwnBuild): number[] {
  if (record === undefined) return [];
  const last = hashesOf(record);
  const earlier = record.former.filter((hash) => !last.includes(hash));
  const own = earlier.findIndex((hash) => [id, outline, source].includes(hash));
  return own >= 0 ? earlier.slice(0, own) : [...earlier, ...last].slice(-MAX_FORMER);
}
