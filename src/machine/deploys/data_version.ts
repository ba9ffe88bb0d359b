import { type Refusal, REFUSALS } from "../../store/refusals.ts";
import { LAYOUT_KEY, MACHINE_PREFIX } from "../machine_keys.ts";
import type { Contents } from "../../store/rows/contents.ts";
import type { Row } from "../../store/steps.ts";
import type { Store } from "../../store/store.ts";
import { type Blocker, blockerOf, type Layout, parseClosedHeader, parseLayout, versionIn } from "./layout.ts";
import type { Program } from "../program.ts";
import type { Build } from "./build_id.ts";
import { isRecorded } from "./build_record.ts";

/**
 * How this node's build relates to the stored data. It differs between nodes, so applying an output may use only
 * `version`.
 */
export interface DataVersion {
  /** The data's version, which is the same on every replica. During a restore, it is the version from before. */
  readonly version: number;
  readonly layout: Layout;
  /** The text from which that was parsed. */
  readonly layoutRow: string | undefined;
  /** Whether the machine has never written anything. It then takes any version without a migration. */
  readonly isEmpty: boolean;
  readonly isRestoring: boolean;
  /** Whether this build has yet to enter the record. A machine without a cluster ignores the record. */
  readonly isUnrecorded: boolean;
  /** Whether this build is the only one that may run calls. */
  readonly isOwn: boolean;
  readonly blocker: Blocker | null;
}

const STARTING: Blocker = {
  kind: "newer",
  text: "the state machine has not started yet",
  next: "wait until a majority has the same build, and see paxos status",
};

const OTHER_BUILD: Blocker = {
  kind: "other",
  text: "the data records another build of the state machine",
  next: "give this build to a majority of the nodes, or go back to the other one",
};

export function unavailable({ text, next }: Blocker): Refusal {
  return REFUSALS.unavailable(`${text}: ${next}`);
}

/** Returns a cached reader. `firstVersion` returns the version of data without a header. */
export function dataVersionReader(
  store: Store,
  firstVersion: () => number,
  program: Program,
  build: Build | null = null,
): () => DataVersion {
  let known: { header: string | undefined; first: number; data: DataVersion } | undefined;
  /** The contents for which `known` is up to date. Every call asks several times, which must cost no lookup. */
  let current: Contents | null = null;
  const noteChange = ([key]: Row): void => {
    if (key === MACHINE_PREFIX || key === LAYOUT_KEY) current = null;
  };
  return () => {
    const { contents, rows } = store;
    if (contents === current) return known!.data;
    contents.rowListeners.add(noteChange);
    const header = rows.get(MACHINE_PREFIX)?.[1];
    const layoutRow = rows.get(LAYOUT_KEY)?.[1];
    const first = firstVersion();
    if (known === undefined || known.header !== header || known.first !== first || known.data.layoutRow !== layoutRow) {
      known = { header, first, data: readVersion(header, layoutRow, first, program, build) };
    }
    current = contents;
    return known.data;
  };
}

function readVersion(
  header: string | undefined,
  layoutRow: string | undefined,
  first: number,
  program: Program,
  build: Build | null,
): DataVersion {
  const isEmpty = header === undefined;
  const version = versionIn(header) ?? (parseClosedHeader(header)?.version || first);
  const isRestoring = !isEmpty && versionIn(header) === null;
  const layout = parseLayout(layoutRow);
  const found = isRestoring ? null : blockerOf(program.model, version, layout);
  const isOther = !isRestoring && (found?.kind ?? "closed") === "closed" && build && !mayRunCalls(layout, build.id);
  const blocker = isOther ? OTHER_BUILD : found !== null && isEmpty ? STARTING : found;
  const record = layout.deploy?.build;
  const isUnrecorded = build !== null && !isRecorded(record, build.id);
  const isOwn = build !== null && !isUnrecorded && record!.ids.length === 1;
  return { version, layout, layoutRow, isEmpty, isRestoring, isUnrecorded, isOwn, blocker };
}

/**
 * Until the first build has entered the record, any may run calls, unless those would convert what they read, or the
 * items come from a backup.
 */
export function mayRunCalls({ deploy, steps }: Layout, id: number): boolean {
  return deploy?.build === undefined ? steps.length === 0 && !deploy?.mustFit : isRecorded(deploy.build, id);
}

/** Returns what a build has to do next. With a switch, it takes over, which needs the consent of a majority. */
export function dueWork(data: DataVersion): "switch" | "page" | null {
  const { isEmpty, isRestoring, isUnrecorded, blocker, layout } = data;
  if (isRestoring || blocker?.kind === "older" || blocker?.kind === "mistake") return null;
  if (isEmpty || isUnrecorded || blocker?.kind === "newer") return "switch";
  return layout.steps.length > 0 ? "page" : null;
}
