// Drills of a busy cluster, in which the leader skips phase 1 and alone counts the votes.
import { isRaisedByStorm } from "../storms/timeout_allowance.ts";
import type { Drill } from "./drill.ts";

/**
 * A follower's takeover timer lasts up to ten retransmission timeouts, its last wait for the leader five, and its round
 * one.
 */
const TAKEOVER_TIMEOUTS = 16;
/** A third of `takeoverMs`, which applies when nothing has been acknowledged. */
const WATCH_LIMIT_MS = 1000;

/** Keeps one client writing through a node while `script` runs. */
function underLoad(drill: Drill, first: string, script: () => void): void {
  let node = first;
  let responseOf: ReturnType<Drill["send"]> | null = null;
  drill.background = () => {
    // A master that has just been removed exits without answering.
    if (node !== first && drill.node(node) === null) [node, responseOf] = [first, null];
    const response = responseOf?.();
    if (responseOf !== null && response === undefined) return;
    if (response?.result === "redirected") node = response.master;
    responseOf = drill.send(node, drill.transaction(node, [{ op: "check", key: "load" }]));
  };
  drill.wait(100);
  script();
  drill.background = () => {};
}

/** Sends an operator's requests to a distant node while another node is busy. */
export function operateDistantNode(drill: Drill): void {
  const { names } = drill;
  const near = names[0]!;
  const distant = names.at(-1)!;
  const rule = "an operator's request succeeds through any node that serves writes";
  drill.slowNode = distant;
  underLoad(drill, near, () => {
    // Skip the drill for a strategy that neither forwards nor redirects, because it starves every request of a distant
    // node.
    const node = drill.node(distant)!;
    if (!("forwardsTo" in node || node.leaseStatus().mode === "master")) return;
    const instanceNumber = drill.node(near)!.instanceNumber + 1_000_000;
    const skip = drill.decide(distant, () => ({ operation: "advance", instanceNumber, timeoutMs: 5000 }));
    if (skip === null) return drill.fail(rule, `under load, node ${distant} gets no skip chosen`);
    const member = drill.node(near)?.state.members.find(names[1]!);
    if (names.length < 3 || member === undefined) return;
    const request = { operation: "remove", member: member.name, memory: member.memory, timeoutMs: 5000 } as const;
    const removal = drill.decide(distant, () => request);
    if (removal === null) drill.fail(rule, `under load, node ${distant} gets no removal chosen`);
  });
  drill.slowNode = null;
}

/** Asks an isolated node for a skip, and reconnects it after the request has timed out. */
export function abandonSkip(drill: Drill): void {
  const { names } = drill;
  const first = names[0]!;
  const isolated = names.at(-1)!;
  // The isolated node must not lead, or it would rightly send its accept at once.
  if (names.length < 3 || drill.transact(first, { op: "check", key: "load" }) === null) return;
  drill.wait(50);
  if (drill.node(isolated)?.paxos.proposer.leading !== false) return;
  const instanceNumber = drill.node(isolated)!.instanceNumber + 1_000_000_000;
  drill.isolate(isolated, () => {
    drill.send(isolated, { operation: "advance", instanceNumber, timeoutMs: 100 });
    drill.wait(200);
  });
  const write = drill.transact(isolated, { op: "check", key: "load" });
  if (write !== null && write.instanceNumber! < instanceNumber) return;
  drill.fail("a request ends with its timeout", `a skip that has timed out displaces a write through node ${isolated}`);
}

/** Crashes a busy leader just as it acknowledges a write, for which a watcher waits on another node. */
export function crashAfterAcknowledgment(drill: Drill): void {
  const { names } = drill;
  const [leader, follower] = names as [string, string];
  if (names.length < 3 || names.some((name) => drill.node(name)?.leaseStatus().mode === "master")) return;
  underLoad(drill, leader, () => {});
  drill.wait(50);
  // Skip the drill if the storm has raised a follower's round-trip estimate, because it is then right to wait longer.
  if (names.some((name) => isRaisedByStorm(drill.node(name)!.resendMs, WATCH_LIMIT_MS / TAKEOVER_TIMEOUTS))) return;
  const from = drill.node(follower)?.instanceNumber ?? 0;
  const seen = drill.send(follower, { operation: "watch", key: "watched", from, timeoutMs: 10 * WATCH_LIMIT_MS });
  if (drill.transact(leader, { op: "set", key: "watched", value: "" })?.outcome !== "chosen") return;
  drill.step({ kind: "crash", node: leader });
  if (!drill.until(() => seen() !== undefined, WATCH_LIMIT_MS)) {
    drill.fail(
      "watchers soon hear of an acknowledged write",
      `a second after node ${leader} has acknowledged a write and crashed, node ${follower} has not learned it`,
    );
  }
  drill.step({ kind: "restart", node: leader });
}
