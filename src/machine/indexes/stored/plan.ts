// The order of the pending steps: those up to the last one that closes the machine, then the indexes, then the
// remaining conversions. An index is computed from the items as they will be, so it can serve before they have been
// rewritten.
import {
  closesMachine,
  type Layout,
  NO_LAYOUT,
  type PendingStep,
  stepsAhead,
} from "../../../node/machine/deploys/replicated/layout.ts";
import type { Build } from "../../../node/machine/replicated/program.ts";
import { fnv1a } from "../../../node/state/hash.ts";
import type { Catalog } from "../../keyed/catalog.ts";

/** What Deno and Node.js print differently in a function. */
const COMMENTS_AND_PUNCTUATION = /\/\*[^]*?\*\/|\/\/.*|[\s;,'"{}()]/g;

export function collectionOf(index: string): string {
  return index.slice(0, index.indexOf("."));
}

/** Returns the layout with which a build takes over the data of an older version. */
export function switched(layout: Layout, from: number, build: Build): Layout {
  const { version, indexes } = build;
  // Stored indexes are filled only after a `walk`, so `uses` is removed, and the `walk` closes the whole machine.
  const added = stepsAhead(NO_LAYOUT, from, build).map(({ uses: _, ...step }) => step);
  // If a new version changes no step and no index's text, its purpose must be a change in a function that an index
  // calls, so all indexes are rebuilt.
  const rebuilds = added.length === 0 &&
    Object.keys({ ...indexes, ...layout.indexes }).every((name) => indexes[name] === layout.indexes[name]);
  const unfilled = Object.keys(indexes).filter((name) =>
    rebuilds || layout.indexes[name] !== indexes[name] || layout.unfilled.includes(name) ||
    added.some(({ kind, target }) => kind === "each" && target === collectionOf(name))
  );
  // All indexes are checked, because the text of a function does not show a change in the functions that it calls.
  const collections = Object.keys({ ...indexes, ...layout.indexes }).map(collectionOf);
  return withIndexSteps({ indexes, unfilled, steps: [...layout.steps, ...added] }, version, collections);
}

/** Returns the layout after items of a collection were written without their index entries. */
export function withUnfilled(layout: Layout, version: number, collection: string): Layout {
  const names = Object.keys(layout.indexes).filter((name) => collectionOf(name) === collection);
  return withIndexSteps({ ...layout, unfilled: [...new Set([...layout.unfilled, ...names])] }, version, []);
}

/** Restarts an index step if it was begun with other index or conversion functions, as when a fix is deployed. */
export function withSource(step: PendingStep, { build, collections }: Catalog): PendingStep {
  const { id, version, kind, target } = step;
  const functions = [
    ...(collections.get(target)?.indexes ?? []).map(({ keyOf }) => keyOf),
    ...build!.steps.filter((other) => other.kind === "each" && other.target === target).map(({ run }) => run),
  ];
  const source = fnv1a(functions.join("\n").replace(COMMENTS_AND_PUNCTUATION, ""));
  return source === step.source ? step : { id, version, kind, target, source };
}

/** Starts the index steps afresh. Those that calls are waiting for go first. */
function withIndexSteps(layout: Layout, version: number, collections: readonly string[]): Layout {
  const unfinished = layout.steps.filter(({ kind }) => kind === "index").map(({ target }) => target);
  const targets = new Set([...layout.unfilled.map(collectionOf), ...unfinished, ...collections]);
  const added = [...targets].map((target): PendingStep => ({ id: `index ${target}`, version, kind: "index", target }));
  const others = layout.steps.filter(({ kind }) => kind !== "index");
  return { ...layout, steps: others.toSpliced(others.findLastIndex(closesMachine) + 1, 0, ...added) };
}
