// Drills of large values on slow links. To keep them quick, they write a fifth of 1 MB, and have a fifth of 5 Mbit/s for each peer.
import type { ClientResponse } from "../../protocol/requests.ts";
import { Bandwidth } from "../world/bandwidth.ts";
import { type Drill, Interruption } from "./drill.ts";

const VALUE_BYTES = 200_000;
const BYTES_PER_MS = 125;
/** How long the value takes to reach all peers. */
const WIRE_MS = VALUE_BYTES / BYTES_PER_MS;
const SMALL_WRITE_MS = WIRE_MS / 2;
const PAUSE_MS = 200;
const TIMEOUT_MS = 30_000;

export const RULES = {
  blocks: "a large update reaches a majority before it is proposed, so small writes do not wait for it",
  repeats: "a large message that is on its way is not repeated",
  arrives: "while TCP is blocked, large messages travel in datagrams",
} as const;

/** Writes a large value between small ones, then lets a node catch up on another, and then writes with TCP blocked and a node down. */
export function useSlowLinks(drill: Drill): void {
  const { names, world } = drill;
  const { settings, state } = drill.node(names[0]!)!;
  if (names.length < 3 || (state.quota ?? state.rules.maxStateBytes) < VALUE_BYTES) return;
  // Let the storm's writes end, and heartbeats introduce all nodes.
  drill.wait(settings.syncIntervalMs);
  const hasMet = (name: string) => drill.node(name)?.peers.every((peer) => drill.node(name)!.heartbeats.of(peer));
  if (!drill.until(() => names.every(hasMet), TIMEOUT_MS)) throw new Interruption();
  const links = drill.links = new Bandwidth(BYTES_PER_MS * (names.length - 1), 50);
  const checkTraffic = (what: string, sinceMs: number) => {
    const [link, bytes] = [...links.sent].reduce((most, other) => other[1] > most[1] ? other : most);
    if (bytes >= 2 * VALUE_BYTES) drill.fail(RULES.repeats, `${what} has sent ${bytes} bytes from ${link}`);
    const tookMs = Math.round(world.nowMs - sinceMs);
    if (tookMs > 3 * WIRE_MS) drill.fail(RULES.repeats, `${what} took ${tookMs} ms, ${WIRE_MS} of them on the wire`);
  };

  let sinceMs = world.nowMs;
  writeLarge(drill, "a", SMALL_WRITE_MS);
  checkTraffic(`a write of ${VALUE_BYTES} bytes`, sinceMs);

  const late = names.findLast((name) => name !== writerOf(drill))!;
  drill.step({ kind: "crash", node: late });
  links.blocksTcp = true;
  writeLarge(drill, "b", Infinity);
  links.blocksTcp = false;

  const missed = drill.node(writerOf(drill))!.instanceNumber;
  links.sent.clear();
  sinceMs = world.nowMs;
  drill.step({ kind: "restart", node: late });
  drill.until(() => (drill.node(late)?.instanceNumber ?? Infinity) >= missed, 4 * WIRE_MS);
  checkTraffic(`catching up on ${VALUE_BYTES} bytes`, sinceMs);
  drill.links = null;
  drill.transact(late, { op: "delete", key: "large" });
}

function writerOf(drill: Drill): string {
  return drill.names.find((name) => drill.node(name)?.isMaster) ?? drill.names.find((name) => drill.node(name))!;
}

/** Writes small values until the large one is chosen. */
function writeLarge(drill: Drill, filler: string, smallLimitMs: number): void {
  const { world } = drill;
  const step = { op: "set", key: "large", value: filler.repeat(VALUE_BYTES) } as const;
  const request = { ...drill.transaction(writerOf(drill), [step]), timeoutMs: TIMEOUT_MS };
  let responseOf: () => ClientResponse | undefined = drill.send(writerOf(drill), request);
  for (const endMs = world.nowMs + TIMEOUT_MS / 2; responseOf()?.result !== "proposed";) {
    if (responseOf() !== undefined) responseOf = drill.send(writerOf(drill), request);
    const sinceMs = world.nowMs;
    const result = drill.transact(writerOf(drill), { op: "set", key: "small", value: "1" });
    const tookMs = Math.round(world.nowMs - sinceMs);
    if (result === null || tookMs > smallLimitMs) {
      drill.fail(RULES.blocks, `a small write has waited ${tookMs} ms behind one of ${VALUE_BYTES} bytes`);
    }
    if (world.nowMs > endMs) drill.fail(RULES.arrives, `a write of ${VALUE_BYTES} bytes is still not chosen`);
    drill.until(() => responseOf() !== undefined, PAUSE_MS);
  }
}
