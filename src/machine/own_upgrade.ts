// Ties a migration to its version. A new version is written by spreading an earlier definition, which would otherwise
// copy that one's `upgrade`, and convert the data a second time.

/** Carries the migration through a spread that keeps the version, as in `{ ...V2.definition, everyNode: true }`. */
const ORIGIN: unique symbol = Symbol.for("paxos.upgrade") as never;

interface Versioned {
  readonly version?: number;
  readonly upgrade?: unknown;
  readonly [ORIGIN]?: { readonly version: number; readonly upgrade: unknown };
}

/**
 * Makes `upgrade` non-enumerable, so that a spread into a later version leaves it behind, while a function that two
 * versions name on purpose runs in both. It changes the given object, because programs spread that one too.
 */
export function tieUpgradeToVersion<Definition extends Versioned>(given: Definition): Definition {
  const { version = 1, [ORIGIN]: origin }: Versioned = given;
  const inherited = origin !== undefined && version <= origin.version ? origin.upgrade : undefined;
  const upgrade = "upgrade" in given ? given.upgrade : inherited;
  // Version 1 never runs its `upgrade`, so that can only be meant for a later one.
  if (version === 1 || (upgrade === undefined && origin === undefined)) return given;
  return Object.defineProperties(Object.isExtensible(given) ? given : { ...given }, {
    upgrade: { value: upgrade, enumerable: false, writable: true, configurable: true },
    [ORIGIN]: { value: { version, upgrade }, enumerable: true, configurable: true },
  });
}
