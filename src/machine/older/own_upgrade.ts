// Ties a migration to its version. A new version is written by spreading an earlier definition, which copies that
// one's `upgrade` too. Running it would convert the data a second time.
import type { Timers } from "../keyed/definition.ts";
import { timersArgument } from "../timers/timers_argument.ts";

const ORIGIN: unique symbol = Symbol.for("paxos.upgrade") as never;

interface Versioned {
  readonly version?: number;
  readonly previous?: unknown;
  readonly upgrade?: unknown;
}

/**
 * Replaces `upgrade` by a wrapper that records its version. A later version that spreads the definition gets the
 * wrapper, and can thus be told from one that names the original function on purpose. The given object is changed in
 * place if possible, because programs spread that object too.
 */
export function tieUpgradeToVersion<Definition extends Versioned>(given: Definition): Definition {
  const { version = 1, upgrade }: Versioned = given;
  // Version 1 never runs its `upgrade`, so the function can only be meant for a later version, and is not tied.
  if (version === 1 || typeof upgrade !== "function" || ORIGIN in upgrade) return given;
  const tied = function (this: unknown, ...args: unknown[]): unknown {
    return upgrade.call(this, ...args.slice(0, 3), ...timersArgument(upgrade, args[3] as Timers | undefined));
  };
  // Nodes compare the source text of their migrations, so the wrapper must show the original's.
  Object.assign(tied, { [ORIGIN]: { version, upgrade }, toString: () => String(upgrade) });
  return Reflect.set(given, "upgrade", tied) ? given : { ...given, upgrade: tied };
}

/** Returns the definition without a migration that belongs to an earlier version. */
export function withOwnUpgrade<Definition extends Versioned>(definition: Definition): Definition {
  const { version, upgrade } = originOf(definition);
  if (upgrade === undefined) return definition;
  const isInherited = version < (definition.version ?? 1);
  // Since 0.5, a keyed machine skips the previous version's migration even if it names that function again.
  const isRepeated = "collections" in definition &&
    upgrade === originOf(Object(definition.previous).definition).upgrade;
  return isInherited || isRepeated ? { ...definition, upgrade: undefined } : definition;
}

function originOf({ version = 1, upgrade }: Versioned = {}): { version: number; upgrade: unknown } {
  return Object(upgrade)[ORIGIN] ?? { version, upgrade };
}
