// Sends responses. The answer budget and the size limit of a value are enforced here.
import type {
  ClientResult,
  QueryPosition,
  RedirectedResult,
  RefusedResult,
  ReplyCode,
  ValueResult,
} from "../../protocol/responses.ts";
import { excerptOf, MAX_UNIT_BYTES, MAX_UPDATE_BYTES } from "../../store/limits.ts";
import { attributesOf } from "../../store/rows/row.ts";
import { valueBytes } from "../../store/sizes.ts";
import type { Requester } from "../replication/pending_updates.ts";
import type { ServingNode } from "./serving_node.ts";
import { type ReadTarget, refusalOfRead } from "../../store/closed_ranges.ts";
import { isUnchecked } from "../../protocol/requests.ts";

type Cause = "busy" | "too_large" | "refused" | "unsupported";

export const NO_BATCHES = "batches need a state machine: start the nodes with --node, or send each write alone";

export const OVER_BUDGET: RefusedResult = refusal(
  "busy",
  "the node is sending too many large answers: try again later, or ask another node",
  "over_budget",
);

/** Charges `units` to the answer budget. While that is exhausted, a short answer replaces a long one. */
export function respond(
  node: ServingNode,
  requester: Requester,
  result: ClientResult,
  units: number = unitsOf(result),
): void {
  const sent = node.execution.budget.spend(units) ? result : shortened(result);
  node.out.respond(requester.address, { ...sent, requestId: requester.requestId, node: node.name });
}

function unitsOf(result: ClientResult): number {
  if (result.result === "value" || result.result === "status") return result.value?.length ?? 0;
  if (result.result !== "updates") return 0;
  return result.updates.reduce((sum, [, value]) => sum + (value?.length ?? 0) + "[1000,null],".length, 0);
}

function shortened(result: ClientResult): ClientResult {
  // The watcher asks again from its first update, so it misses nothing.
  if (result.result === "updates") return { ...result, next: result.updates[0]![0], updates: [] };
  return result.result === "status" ? { ...result, value: excerptOf(result.value!) } : OVER_BUDGET;
}

/** Responds with a key's value and the instance that set it, or with a query's answer and where it ran. */
export function respondValue(
  node: ServingNode,
  requester: Requester,
  read: ValueResult["read"],
  value: string | null,
  instanceNumber: number | null,
  ranAt?: QueryPosition,
): void {
  const units = value?.length ?? 0;
  const needsMeasuring = units >= MAX_UPDATE_BYTES / MAX_UNIT_BYTES - 1 && units <= node.execution.budget.allowance;
  const bytes = needsMeasuring ? valueBytes(value) : 0;
  if (bytes > MAX_UPDATE_BYTES) {
    const reason = `the answer takes ${bytes} bytes as JSON, and ${MAX_UPDATE_BYTES} is the limit`;
    return respond(node, requester, refusal("too_large", reason), units);
  }
  const result = { result: "value", value, instanceNumber, nodeInstanceNumber: node.instanceNumber, read } as const;
  respond(node, requester, ranAt === undefined ? result : { ...result, ranAt }, units);
}

export function refusal(cause: Cause, reason: string, code?: ReplyCode): RefusedResult {
  return { result: "refused", reason, cause, ...(code && { code }) };
}

/** Tells the client if a restore has closed what it wants to read. Returns whether it did. */
export function refuseIfClosed(node: ServingNode, requester: Requester, target: ReadTarget): boolean {
  const found = refusalOfRead(node.state.store, target);
  if (found === null || isUnchecked(requester)) return false;
  refuse(node, requester, "busy", found.text, found.code);
  return true;
}

export function refuse(node: ServingNode, requester: Requester, cause: Cause, reason: string, code?: ReplyCode): void {
  respond(node, requester, refusal(cause, reason, code));
}

/**
 * Returns the local value of the empty key and the instance that set it. Both are `null` for a binary or closed value.
 */
export function defaultKeyValue({ state }: Pick<ServingNode, "state">): Pick<ValueResult, "value" | "instanceNumber"> {
  const row = state.store.rows.get("");
  const isClosed = refusalOfRead(state.store, { key: "" }) !== null;
  if (row === undefined || attributesOf(row).binary || isClosed) return { value: null, instanceNumber: null };
  return { value: row[1], instanceNumber: row[2] };
}

/** Builds a redirect to a node; `null` if there is no target. */
export function redirection({ state: { members } }: ServingNode, to: string | null): RedirectedResult | null {
  return to === null ? null : { result: "redirected", master: to, address: members.find(to)?.address ?? "" };
}
