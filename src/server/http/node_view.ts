// All that HTTP and Consul's API know of the local node. Their requests go through their client.
import type { LocalNode } from "../../client/api/local_node.ts";
import type { NodeState } from "../../node/node_state.ts";
import type { ValueResult } from "../../protocol/requests.ts";
import type { Traffic } from "../host/messenger.ts";
import { knownMemory } from "../host/host_gauge.ts";
import { connectionMemoryOf } from "../../node/status/capacity.ts";
import { shownState } from "../host/log.ts";
import type { ReplicatedValue as Node } from "../../node/replicated_value.ts";
import { defaultKeyValue } from "../../node/execution/replies.ts";
import type { RecentRefusals } from "../../node/status/recent_refusals.ts";
import type { Activity, CallType } from "../../protocol/activity.ts";

export type { NodeState, RecentRefusals };
export { type Activity, OUTCOMES } from "../../protocol/activity.ts";
export { SILENT_INTERVALS } from "../../node/status/health.ts";
export { statusFindings } from "../../node/status/findings.ts";
export type { Target } from "../../node/execution/watch/subscriptions.ts";

type View<T, Name extends keyof T> = Readonly<Pick<T, Name>>;

/** What a route may read of the node. */
export interface NodeView extends View<Node, "name" | "instanceNumber" | "peers" | "leaseStatus"> {
  readonly state: View<
    Node["state"],
    "clusterId" | "quota" | "members" | "program" | "store" | "stepStatus"
  >;
  readonly membership: { readonly heartbeats: View<Node["membership"]["heartbeats"], "of"> };
  readonly replication: { readonly stateChecksums: View<Node["replication"]["stateChecksums"], "outvotedAt"> };
  readonly execution: {
    readonly watchers: View<Node["execution"]["watchers"], "subscribe" | "subscribeToChanges">;
    readonly health: View<Node["execution"]["health"], "isInTouch" | "status">;
  };
  readonly out: View<Node["out"], "hasVoted" | "awaitsSave">;
  readonly settings: View<Node["settings"], "syncIntervalMs">;
}

/** The part of `Server` that the HTTP service uses. */
export interface ServerView extends Pick<LocalNode, "connect"> {
  readonly node: Node;
  readonly hostname: string;
  readonly traffic: Readonly<Traffic>;
}

/** Returns how many bytes HTTP connections may take now. */
export function connectionMemory({ node }: ServerView): number {
  return connectionMemoryOf(node.execution.health.size.usage!, knownMemory()).bytes;
}

/** Returns the memory that a full store would leave. */
export function surplusMemory({ node }: ServerView): number {
  return connectionMemoryOf(node.execution.health.size.usage!, knownMemory()).surplusBytes;
}

/** Keeps the node free of slow queries and timers until a refused client has retried. */
export function awaitRetry(node: Node): void {
  node.execution.runtime?.scheduler.awaitRetry();
}

/** Returns `null` if the node has no state machine. */
export function activityOf(node: Node, isVisible: (type: CallType, name: string) => boolean): Activity | null {
  return node.execution.runtime?.reports.activity(isVisible, node.execution.health.isInTouch) ?? null;
}

/** Returns whether the node runs a state machine, and so takes commands and queries. */
export function hasMachine({ state }: NodeView): boolean {
  return state.program !== null;
}

/** Returns `false` if an interrupted step may have left half a command in the state. Ask only outside a step. */
export function isIntact(state: NodeView["state"]): boolean {
  return state.stepStatus === undefined;
}

/**
 * Returns whether no crash can undo the decisions that the node has applied. One that counts its unsaved vote can be
 * undone (S1), and a save may last many turns. Requests wait for it, so only code that shows the node's state without a
 * request must ask, with no `await` in between.
 */
export function isFinal({ out }: NodeView): boolean {
  return !out.hasVoted && !out.awaitsSave;
}

/**
 * Calls `read` with the node's status, at a moment when the node `isFinal`, or with `null` if it does not answer in
 * time. The node answers `askStatus` once it has saved.
 */
export async function readWhenFinal<Status, T>(
  node: NodeView,
  askStatus: () => Promise<Status | null>,
  read: (status: Status | null) => T,
): Promise<T> {
  for (;;) {
    const status = await askStatus();
    if (status === null || isFinal(node)) return read(status);
  }
}

/**
 * Returns whether the node's own store may be read. An empty node would report no keys, and an outvoted one has wrong
 * values.
 */
export function hasCopy({ state, replication: { stateChecksums } }: NodeView): boolean {
  return isIntact(state) && state.clusterId !== undefined &&
    stateChecksums.outvotedAt === undefined;
}

/** Returns whether the node's history of changes is that of this cluster. */
export function hasHistoryOf(
  { state, replication: { stateChecksums } }: NodeView,
  clusterId: string | undefined,
): boolean {
  return isIntact(state) && state.clusterId === clusterId &&
    stateChecksums.outvotedAt === undefined;
}

/** The value that `/status` shows. */
export function defaultValueOf({ node }: ServerView): Pick<ValueResult, "value" | "instanceNumber"> | null {
  return isIntact(node.state) && isFinal(node) ? defaultKeyValue(node) : null;
}

/** The state with which `/events` begins; `null` while it waits for its save. */
export function stateOf({ node }: ServerView): NodeState | null {
  if (!isIntact(node.state)) throw new Error("the node is stopping, because one of its steps was interrupted");
  return isFinal(node) ? shownState(node.state, node.save()) : null;
}
