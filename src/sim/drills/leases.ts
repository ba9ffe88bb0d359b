// Drills of key leases: they end neither early nor never, and their remains count against the store's limit.
import { LEASED_RESERVE_BYTES } from "../../store/limits.ts";
import type { Step } from "../../store/steps.ts";
import { isRaisedByStorm, MAX_ROUND_TRIP_MS } from "../storms/timeout_allowance.ts";
import { chainOf } from "../faults/losses.ts";
import type { Drill } from "./drill.ts";

/** Pauses a majority for longer than a lease lasts. Its holder renews soon after they continue. */
export function pauseMajority(drill: Drill): void {
  const { names } = drill;
  const lease = "paused";
  const ttlMs = 2000;
  const roundTripMs = (name: string) => drill.node(name)!.membership.heartbeats.roundTrips.quorumMs;
  // Skip the drill if the storm has raised a node's round-trip estimate. It would take a pause this short for a slow
  // decision.
  if (names.some((name) => isRaisedByStorm(roundTripMs(name), ttlMs / 100, MAX_ROUND_TRIP_MS))) return;
  if (drill.transact(names[0]!, { op: "grant", lease, ttlMs })?.outcome !== "chosen") return;
  drill.wait(ttlMs / 10);
  const majority = names.slice(-(Math.floor(names.length / 2) + 1));
  for (const node of majority) drill.step({ kind: "pause", node });
  drill.wait(1.5 * ttlMs);
  for (const node of majority) drill.step({ kind: "resume", node });
  drill.wait(ttlMs / 4);
  if (drill.transact(names[0]!, { op: "renew", lease })?.outcome === "chosen") return;
  drill.fail(
    "a key lease outlasts an outage in which its holder could not renew",
    `a lease cannot be renewed after ${majority.join(" and ")} were paused`,
  );
}

/**
 * Restarts the members in turn, each more often than a lease lasts. That lease must end, and so must all those of the
 * storm.
 */
export function restartInTurn(drill: Drill): void {
  const { names, world } = drill;
  const ttlMs = 4000;
  if (drill.transact(names[0]!, { op: "grant", lease: "abandoned", ttlMs })?.outcome !== "chosen") return;
  const left = () => chainOf(world).latest.snapshot.store?.leases ?? [];
  const endMs = world.nowMs + 4 * ttlMs;
  for (let turn = 0; world.nowMs < endMs; turn++) {
    if (drill.until(() => left().length === 0, 0.75 * ttlMs / names.length)) return;
    const node = names[turn % names.length]!;
    drill.step({ kind: "crash", node });
    drill.step({ kind: "restart", node });
    drill.until(() => drill.node(node)?.membership.voter.hasVote ?? true, ttlMs);
  }
  drill.fail(
    "a key lease that nobody renews ends, however often nodes restart",
    `lease ${left()[0]?.id} outlives four lifetimes of rolling restarts`,
  );
}

/** Acquires keys and revokes their lease in one transaction, again and again. Only their lock delay remains. */
export function fillWithLockDelays(drill: Drill): void {
  const [first] = drill.names as [string];
  const maxBytes = drill.node(first)!.state.quota + LEASED_RESERVE_BYTES;
  const keyBytes = 200;
  for (const lease of ["delay1", "delay2"]) {
    const keys = Array.from({ length: 0.6 * maxBytes / keyBytes }, (_, index): Step => (
      { op: "set", key: `${lease}/${index}/`.padEnd(keyBytes, "k"), value: "", lease, acquire: true }
    ));
    drill.transact(first, { op: "grant", lease, lockDelayMs: 200 }, ...keys, { op: "revoke", lease });
  }
  const bytes = Math.max(...drill.names.map((name) => drill.node(name)?.state.store.bytes ?? 0));
  if (bytes > maxBytes) {
    drill.fail("everything in the store counts against its limit", `lock delays take ${bytes} of ${maxBytes} bytes`);
  }
  drill.until(() => drill.node(first)?.state.store.leases.get("delay1") === undefined, 1000);
}
