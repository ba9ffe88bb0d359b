// Drills of slow and stalled links. The uplinks have 5 Mbit/s among three nodes, and as much per peer among more.
import { KEPT } from "../../node/flow/sent_ahead.ts";
import { STALL_MS } from "../../node/status/progress.ts";
import { isStall } from "../../protocol/diagnostic.ts";
import type { ClientResponse } from "../../protocol/requests.ts";
import { Bandwidth } from "../world/bandwidth.ts";
import type { Datagram } from "../world/datagram.ts";
import { type Drill, Interruption } from "./drill.ts";

/** The size of a large value. Half of 1 MB keeps the drills quick. */
const VALUE_BYTES = 500_000;
/** The size of a large value while TCP is blocked, when each kilobyte takes several events. */
const BLOCKED_BYTES = 70_000;
const BYTES_PER_MS = 312.5;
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

/**
 * Writes a large value between small ones, then two more while a node is down, one of them with TCP blocked. That node
 * then catches up.
 */
export function useSlowLinks(drill: Drill): void {
  const { names, world } = drill;
  const { options, settings, sizes, state } = drill.node(names[0]!)!;
  // Run only with a server's limits, because a tiny history or session table does not outlast a large write.
  const isLikeServer = state.quota > VALUE_BYTES && sizes.slice > VALUE_BYTES && options.maxSessions === undefined;
  if (names.length < 3 || !isLikeServer) return;
  // Let the storm's writes end, and heartbeats measure the healed links.
  drill.wait(4 * settings.syncIntervalMs);
  const hasMet = (name: string) =>
    drill.node(name)?.peers.every((peer) => drill.node(name)!.membership.heartbeats.of(peer));
  if (!drill.until(() => names.every(hasMet), TIMEOUT_MS)) throw new Interruption();
  const links = drill.links = new Bandwidth(BYTES_PER_MS * (names.length - 1));
  const checkTraffic = (what: string, sinceMs: number) => {
    const tookMs = Math.round(world.nowMs - sinceMs);
    // Wait before counting the bytes, because any repetition is sent after the original.
    drill.wait(WIRE_MS);
    const [link, bytes] = [...links.sent].reduce((most, other) => other[1] > most[1] ? other : most);
    if (bytes >= 2 * VALUE_BYTES) drill.fail(RULES.repeats, `${what} has sent ${bytes} bytes from ${link}`);
    if (tookMs > 3 * WIRE_MS) drill.fail(RULES.repeats, `${what} took ${tookMs} ms, ${WIRE_MS} of them on the wire`);
  };

  let sinceMs = world.nowMs;
  writeLarge(drill, "a".repeat(VALUE_BYTES), SMALL_WRITE_MS);
  checkTraffic(`a write of ${VALUE_BYTES} bytes`, sinceMs);

  drill.until(() => drill.driver.hasConverged(), TIMEOUT_MS);
  // Write once more, so that every node has saved the last decision. A node saves one only with its next message.
  drill.driver.write();
  const late = names.findLast((name) => name !== writerOf(drill))!;
  drill.step({ kind: "crash", node: late });
  writeLarge(drill, "b".repeat(VALUE_BYTES), Infinity);
  // The donor will send this value in a slice, and only refer to the next one.
  drill.wait(KEPT.ms + 2 * settings.syncIntervalMs);
  links.blocksTcp = true;
  writeLarge(drill, "c".repeat(BLOCKED_BYTES), Infinity);
  links.blocksTcp = false;
  // Any node may become the donor, so all must know the last decision.
  drill.wait(PAUSE_MS);

  const missed = drill.node(writerOf(drill))!.instanceNumber;
  links.sent.clear();
  sinceMs = world.nowMs;
  drill.step({ kind: "restart", node: late });
  const hasCaughtUp = () => (drill.node(late)?.instanceNumber ?? Infinity) >= missed;
  if (!drill.until(hasCaughtUp, TIMEOUT_MS)) drill.fail(RULES.repeats, `node ${late} has still not caught up`);
  // A second host under the node's name has received the last value, and acknowledges it. That costs repetitions.
  if (!world.twins.has(late)) checkTraffic(`catching up on ${VALUE_BYTES + BLOCKED_BYTES} bytes`, sinceMs);
  drill.links = null;
  drill.transact(late, { op: "delete", key: "large" });
}

function writerOf(drill: Drill): string {
  return drill.names.find((name) => drill.node(name)?.isMaster) ?? drill.names.find((name) => drill.node(name))!;
}

/** Writes small values until the large one is chosen. */
function writeLarge(drill: Drill, value: string, smallLimitMs: number): void {
  const { world } = drill;
  const step = { op: "set", key: "large", value } as const;
  const request = { ...drill.transaction(writerOf(drill), [step]), timeoutMs: TIMEOUT_MS };
  let responseOf: () => ClientResponse | undefined = drill.send(writerOf(drill), request);
  for (const endMs = world.nowMs + TIMEOUT_MS / 2; responseOf()?.result !== "proposed";) {
    if (responseOf() !== undefined) responseOf = drill.send(writerOf(drill), request);
    const sinceMs = world.nowMs;
    const result = drill.transact(writerOf(drill), { op: "set", key: "small", value: "1" });
    const tookMs = Math.round(world.nowMs - sinceMs);
    if (result === null || tookMs > smallLimitMs) {
      drill.fail(RULES.blocks, `a small write has waited ${tookMs} ms behind one of ${value.length} bytes`);
    }
    if (world.nowMs > endMs) drill.fail(RULES.arrives, `a write of ${value.length} bytes is still not chosen`);
    drill.until(() => responseOf() !== undefined, PAUSE_MS);
  }
}

export const STALL_RULE = "a node reports a stall while its updates are not being decided, and only then";

/** Allows for slow clocks, and for timeouts that the storm has inflated. */
const LIMIT_MS = 3 * STALL_MS;

/** Drops only accepts. Heartbeats and polls pass, so every node keeps its quorum. */
class LosesAccepts extends Bandwidth {
  override delayOf({ type, content }: Datagram): number | null {
    const isChunk = content.kind === "peer" && content.message.type === "chunk" && content.message.kind === "proposal";
    return type === "accept" || isChunk ? null : 0;
  }
}

/** Keeps a write from being decided until long after its clients have gone. */
export function stallOneWrite(drill: Drill): void {
  const { names } = drill;
  if (names.length < 2) return;
  const isStalled = (name: string) => drill.node(name)?.execution.health.status(null).troubles.some(isStall) ?? false;
  const expect = (condition: () => boolean, failure: string) => {
    for (let waitedMs = 0; !condition(); waitedMs += 500) {
      if (waitedMs >= LIMIT_MS) drill.fail(STALL_RULE, failure);
      drill.wait(500);
    }
  };
  expect(() => !names.some(isStalled), "a node reports a stall, although the cluster has recovered");
  drill.links = new LosesAccepts(Infinity);
  // Send a write to every node. A single node might redirect its write, and then no update would be waiting.
  for (const name of names) drill.send(name, drill.transaction(name, [{ op: "set", key: "stalled", value: "1" }]));
  expect(() => names.some(isStalled), `no accept has arrived for ${LIMIT_MS / 1000} s, but no node reports a stall`);
  drill.links = null;
  expect(() => !names.some(isStalled), "a node reports a stall, although accepts arrive again");
}
