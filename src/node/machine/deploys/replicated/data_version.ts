import { type Refusal, REFUSALS } from "../../../state/refusals.ts";
import type { Store } from "../../../state/store/store.ts";
import {
  type Blocker,
  blockerOf,
  type Layout,
  parseClosedHeader,
  parseLayout,
  plainBuild,
  storesIndexes,
  versionIn,
} from "./layout.ts";
import type { Program } from "../../replicated/program.ts";
import type { Rules } from "../../../state/rules.ts";
import type { StoreLimits } from "../../../state/store/writer.ts";
import { mayConvert } from "./deploy_record.ts";

/**
 * How this node's file relates to the stored data. It differs between nodes, so applying an output may use only
 * `version`.
 */
export interface DataVersion {
  /** The data's version, which is the same on every replica. During a restore, it is the version from before. */
  readonly version: number;
  readonly layout: Layout;
  /** Whether the machine has never written anything. It then takes any version without a migration. */
  readonly isEmpty: boolean;
  readonly isRestoring: boolean;
  readonly storesIndexes: boolean;
  readonly blocker: Blocker | null;
}

const STARTING: Blocker = {
  kind: "newer",
  text: "the state machine has not started yet",
  next: "wait until a majority has the same file, and see paxos status",
};

const OLD_LIBRARY: Blocker = {
  kind: "mistake",
  text: "the data has timers of several versions, which the file cannot tell apart",
  next: "give it migrations and calls, and bundle it with the library of 0.8",
};

/** Release 0.7 ignores `calls`, so after a rollback it would run the waiting timers unconverted. */
const EARLY_CALLS: Blocker = {
  kind: "mistake",
  text: "its new version changes calls, which nodes of 0.7 cannot convert",
  next: "go back to the old file, upgrade all nodes and clients to 0.8, bind their calls, and then deploy this one",
};

const OTHER_BUILD: Blocker = {
  kind: "other",
  text: "another build of the same version is migrating the data",
  next: "wait for the migration, or give this build to a majority, beginning with any node that has an older version",
};

export function unavailable({ text, next }: Blocker): Refusal {
  return REFUSALS.unavailable(`${text}: ${next}`);
}

/** Returns a cached reader. `ownHeader` has the version that the chain has chosen, which migrations do not change. */
export function dataVersionReader(
  store: Store,
  ownHeader: string,
  program: Program,
  limits: StoreLimits,
): () => DataVersion {
  const { build, indexes } = program;
  let known: { header: string | undefined; row: string | undefined; rules: Rules; data: DataVersion } | undefined;
  return () => {
    const { header, layout: row } = store.contents.machine;
    const { rules } = limits;
    if (known?.rules === rules && known.header === header && known.row === row) return known.data;
    const chosen = versionIn(ownHeader)!;
    const isEmpty = header === undefined;
    const version = versionIn(header) ?? (parseClosedHeader(header)?.version || chosen);
    const mayDiffer = versionIn(header) !== null && (build ?? row) !== undefined;
    const isRestoring = !isEmpty && header !== ownHeader && !mayDiffer;
    const layout = parseLayout(row);
    const file = build ?? plainBuild(chosen);
    const stores = storesIndexes(layout, rules);
    const outdated = layout.deploy?.changedCalls !== undefined && program.calls === undefined && file.version >= version
      ? OLD_LIBRARY
      : null;
    const changesCalls = (program.calls?.lastChange ?? 0) > version;
    const early = changesCalls && rules.hasBuiltIns && !rules.checksDeploys ? EARLY_CALLS : null;
    const own = blockerOf(file, version, layout, indexes !== undefined && !stores);
    // `machine` has no option `migrations`, and lacks a version only if that was deleted or skipped.
    const advice = program.isStrict && version < file.oldest && { next: `put version ${file.oldest} into versions` };
    const found = isRestoring ? null : outdated ?? early ?? (own && { ...own, ...advice });
    const isOther = !isRestoring && (found?.kind ?? "closed") === "closed" && !mayConvert(layout, program.buildId);
    const blocker = isOther ? OTHER_BUILD : found !== null && isEmpty ? STARTING : found;
    known = { header, row, rules, data: { version, layout, isEmpty, isRestoring, storesIndexes: stores, blocker } };
    return known.data;
  };
}

/** Returns what a build with `migrations` has to do next. A switch also needs the consent of a majority. */
export function dueWork({ isEmpty, isRestoring, blocker, layout }: DataVersion): "switch" | "page" | null {
  if (isRestoring || blocker?.kind === "older" || blocker?.kind === "other" || blocker?.kind === "mistake") {
    return null;
  }
  if (isEmpty || blocker?.kind === "newer") return "switch";
  return layout.steps.length > 0 ? "page" : null;
}
