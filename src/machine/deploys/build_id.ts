import { fnv1a } from "../../common/hash.ts";
import type { Program } from "../program.ts";

/** Identifies the code of a state machine on one node. */
export interface Build {
  readonly id: number;
  /** A hash of its version, names and schemas. It is the same in all bundles of one source, on every runtime. */
  readonly outline: number;
  /** Set if the ID comes from a `buildId`. Otherwise two builds with one outline may be bundles of the same code. */
  readonly isDeclared: boolean;
}

/** `source` is the ID that the build would have without its `buildId`, which a revert changes. */
export type OwnBuild = Build & Readonly<{ source: number }>;

/** `sourceHash` covers the files that the host has loaded. This runs the machine's schemas. */
export function buildOf(program: Program, sourceHash: number): OwnBuild {
  const { actions, buildId, code, collections, indexes, model } = program;
  const outline = fnv1a(JSON.stringify([
    [model.version, model.oldest, model.steps.map(({ id }) => id)],
    [code.commands, code.queries, actions.names.toSorted(), collections.toSorted()],
    indexes.map(({ name, splitUnique }) => [name, splitUnique !== undefined]).sort(),
    program.describeSchemas(),
  ]));
  const source = fnv1a(`${outline} ${sourceHash} ${code.source}`);
  // The outline counts beside a `buildId` too, because a hurried release may not change that.
  const id = buildId === undefined ? source : fnv1a(`${outline} ${buildId}`);
  return { id, outline, isDeclared: buildId !== undefined, source };
}
