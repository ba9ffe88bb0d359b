// A `walk` with `uses` gets only what it has closed. Closing a collection on its first use would be too late, because a
// command may already have read it half filled.
import type { Timers } from "../define/collection_types.ts";
import { type Build, TIMERS } from "../program.ts";
import { isClosedBy, type PendingStep } from "../deploys/layout.ts";

/** Returns the collections and timers for a step. Those that it has not declared throw. */
export function onlyUsed(
  { uses }: PendingStep,
  collections: Readonly<Record<string, object>>,
  timers: Timers,
): readonly [object, Timers] {
  if (uses === undefined) return [collections, timers];
  const refuse = (what: string, remedy: string) => (): never => {
    throw new Error(`walk has not declared ${what}: add ${remedy}`);
  };
  // A renamed collection is there under both names.
  const used = uses.map((name) => collections[name]);
  for (const name of Object.getOwnPropertyNames(collections).filter((name) => !used.includes(collections[name]))) {
    Object.defineProperty(collections, name, {
      enumerable: false,
      get: refuse(`the collection ${name}`, "it to uses"),
    });
  }
  const refuseTimers = refuse("the timers", "timers: true to its options");
  return [collections, uses.includes(TIMERS) ? timers : { schedule: refuseTimers, cancel: refuseTimers }];
}

/** Closes what a fix of an unfinished step has added to its `uses`. Nothing that is closed opens early. */
export function withDeclaredUses(steps: readonly PendingStep[], build: Build): readonly PendingStep[] {
  return steps.map(({ uses, ...rest }, position) => {
    if (uses === undefined) return rest;
    const declared = build.steps.find(({ id }) => id === rest.id)!.uses;
    const step = declared === undefined ? rest : { ...rest, uses: [...new Set([...uses, ...declared])] };
    // Commands have been writing that collection in its later shape, beside items in the shape that the step expects.
    const mixed = steps.slice(position + 1).find(({ target, last }) =>
      last !== undefined && isClosedBy([step], target)
    );
    if (mixed === undefined) return step;
    throw new Error(
      `migration ${step.version} can no longer use ${mixed.target}, which a later step has begun to convert: ` +
        "do that part in a new version",
    );
  });
}
