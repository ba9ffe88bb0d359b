// Runs one real node in isolation, with its effect loop and disk, as a function of its inputs.
import type { PeerMessage } from "../../../protocol/messages.ts";
import { decodeState } from "../../../node/node_state.ts";
import { SimClient } from "../../../sim/world/client.ts";
import { worldOf } from "../../../sim/world/cluster.ts";
import { Host, type HostOptions } from "../../../sim/world/host.ts";
import type { Schedule } from "../../../sim/shrink/schedule.ts";
import type { Subject } from "../../../sim/storms/subject.ts";
import { drinkIn } from "../model/node_views.ts";

export type NodeInput =
  | { readonly kind: "tell"; readonly drink: string }
  | { readonly kind: "message"; readonly from: string; readonly message: PeerMessage }
  | { readonly kind: "again" }
  | { readonly kind: "restart" }
  /** It starts with this copy of another node's disk. */
  | { readonly kind: "copy"; readonly from: string; readonly disk: string };

export interface ReplayedNode {
  /** Equal for nodes that will behave alike. */
  readonly key: string;
  /** The messages sent in response to the last input. */
  readonly sent: readonly { readonly to: string; readonly message: PeerMessage }[];
  /** The value that it knows to be chosen. */
  readonly learned: string | null;
  /** Whether a retry timer is pending. */
  readonly canRetry: boolean;
  readonly disk: string;
}

const RETRIES = ["backoff", "retransmit"];

/** Starts a fresh node and applies the inputs in order. */
export function replayNode(
  name: string,
  inputs: readonly NodeInput[],
  schedule: Schedule,
  subject: Subject,
): ReplayedNode {
  const { hosts, hostClass = Host } = worldOf(schedule, subject);
  const timers = new Map<string, { readonly dueMs: number; readonly fire: () => void }>();
  const client = new SimClient(0);
  let nowMs = 0;
  let sent: ReplayedNode["sent"][number][] = [];
  const create = (name: string, initial?: HostOptions["initial"]): Host => {
    const isWatched = initial === undefined;
    const host = new hostClass({
      ...hosts.find((host) => host.name === name)!,
      ...(initial !== undefined && { initial }),
      trueNow: () => nowMs,
      saving: () => host.disk.complete(),
    }, {
      send: (to, message) => void (isWatched && sent.push({ to, message })),
      respond: (_to, response) => {
        const next = client.receive(response, 0);
        if (next !== null) host.push({ kind: "request", from: client.address, request: next.request });
      },
      setTimer: (timer, delayMs, fire) => void (isWatched && timers.set(timer, { dueMs: nowMs + delayMs, fire })),
      cancelTimer: (timer) => void (isWatched && timers.delete(timer)),
      announce: () => {},
      stopped: (error) => {
        throw error;
      },
    });
    return host;
  };
  const host = create(name);
  host.start();
  for (const input of inputs) {
    sent = [];
    if (input.kind === "tell") {
      const request = client.call({ type: "compareAndSet", expected: null, value: input.drink }, 0);
      host.push({ kind: "request", from: client.address, request });
    } else if (input.kind === "message") host.push({ ...input, kind: "message" });
    else if (input.kind === "again") {
      const retry = RETRIES.find((timer) => timers.has(timer))!;
      const { dueMs, fire } = timers.get(retry)!;
      timers.delete(retry);
      nowMs = Math.max(nowMs, dueMs);
      fire();
    } else {
      timers.clear();
      if (input.kind === "restart") host.crash(false);
      else {
        // Start the peer from the copied disk first, because the planted bug copies its state from a running peer.
        const { owner } = create(input.from);
        create(input.from, decodeState(input.disk, owner)).start();
        host.wipe();
      }
      host.start();
    }
  }
  const node = host.node!;
  const drink = drinkIn(node.save());
  const canRetry = RETRIES.some((timer) => timers.has(timer));
  const disk = host.disk.durable!;
  const { proposer, ...roles } = node.paxos.save();
  // Leave the promises out of the key once the accept is sent, because they no longer affect what the node does.
  const asks = proposer.accept === null ? proposer : { ...proposer, promises: [], proposedValue: null };
  return {
    key: JSON.stringify([node.save(), asks, roles, RETRIES.find((timer) => timers.has(timer))]),
    sent,
    learned: drink !== null && drink.chosenBy !== null ? drink.value : null,
    canRetry,
    disk,
  };
}
