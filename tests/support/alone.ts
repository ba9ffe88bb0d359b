// Drives a single node without a cluster, and formats its effects as text.
import type { PaxosMessage } from "../../src/paxos/instance/messages.ts";
import type { Entry } from "../../src/store/entry.ts";
import { entryOf } from "./operations.ts";
import type { ClientUpdate } from "../../src/protocol/requests.ts";
import type { PeerMessage } from "../../src/protocol/messages.ts";
import { DEFAULT_SETTINGS, type Effect, type NodeOptions } from "../../src/node/ports.ts";
import type { ReplicatedValue } from "../../src/node/replicated_value.ts";
import { bootstrappedStates } from "../../src/sim/world/bootstrap.ts";
import { formatAnnouncement, formatMessage, formatResult } from "./story.ts";

const NAMES = ["A", "B", "C"];

/** The cluster ID of the node that `begin` returns. */
export const CLUSTER_ID = "first";

/** Options for one member of a three-node cluster, with a frozen clock. */
export function optionsFor(name: string): NodeOptions {
  const founders = new Map(NAMES.map((name) => [name, name]));
  return { name, founders, env: { now: () => 0, random: () => 0.5 }, settings: DEFAULT_SETTINGS };
}

/** Starts node A of a bootstrapped three-node cluster at instance 1. */
export function begin<T extends ReplicatedValue>(nodeClass: new (options: NodeOptions) => T): T {
  const node = new nodeClass(optionsFor("A"));
  node.restore(bootstrappedStates(NAMES).get("A")!);
  node.step({ kind: "start" });
  node.takeEffects();
  return node;
}

/** An entry that sets this value. */
export function entry(value: string, more: Partial<ClientUpdate> = {}): Entry {
  return entryOf({ value, session: [0, value, 1], ...more });
}

/** Delivers a message and returns the effects, such as `B: promise 1.B @1, accepted nothing`. */
export function answers(
  node: ReplicatedValue,
  from: string,
  message: PeerMessage | PaxosMessage<Entry>,
  instanceNumber = node.instanceNumber,
): string[] {
  const { clusterId } = node.state;
  const addressed = { instanceNumber, ...(clusterId !== undefined && { clusterId }), ...message };
  node.step({ kind: "message", from, message: addressed as PeerMessage });
  return node.takeEffects().flatMap(formatEffect);
}

function formatEffect(effect: Effect): string[] {
  if (effect.kind === "set_timer" || effect.kind === "cancel_timer") return [];
  if (effect.kind === "send") return [`${effect.to}: ${formatMessage(effect.message)}`];
  return effect.kind === "respond" ? [formatResult(effect.response)] : [formatAnnouncement(effect)];
}
