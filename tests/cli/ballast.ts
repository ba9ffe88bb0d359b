import type { Collection } from "../../src/machine/machine.ts";

/**
 * Shortens a dry run, whose last round ends after 1,800 commands or once the machine holds 50 kB. The other rounds
 * have 20 commands, and stay small.
 */
export function addBallast(items: Collection<string, unknown>): void {
  const calls = Number(items.get("calls") ?? 0) + 1;
  items.set("calls", calls);
  if (calls > 20) items.set("ballast", "x".repeat(50_000));
}
