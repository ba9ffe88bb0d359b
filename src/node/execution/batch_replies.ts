// Answers the queries that a client has sent as one request. A batch is only a shortcut: the client sends any query
// with an unusual outcome again, alone.
import { whyUnavailable } from "./availability.ts";
import type { BatchRun } from "../../machine/run/runtime.ts";
import type { BatchAnswer, ValueResult } from "../../protocol/responses.ts";
import type { Asker } from "../replication/pending_updates.ts";
import { isQuery } from "../../machine/run/call.ts";
import { MAX_UNIT_BYTES, MAX_UPDATE_BYTES } from "../../store/limits.ts";
import { valueBytes } from "../../store/sizes.ts";
import type { ServingNode } from "./serving_node.ts";
import { failedQueryResult, refuse, refuseOverBudget, respond } from "./replies.ts";

/** Answers of this total length need no measuring. */
const SMALL_UNITS = MAX_UPDATE_BYTES / MAX_UNIT_BYTES;
export const NO_BATCHES = "batches need a state machine: start the nodes with --node, or send each write alone";

/** Returns whether a client may send several calls of the state machine as one request. */
export function takesBatches(node: ServingNode): boolean {
  return node.execution.runtime.queries.batches !== undefined;
}

/**
 * Runs a query for a client in the node's process, if the node has applied instance `atLeast` of this cluster. Returns
 * `false` if the client must send a request instead. Call this only between steps, and not during a save.
 */
export function readDirectly(node: ServingNode, query: string, clusterId: string, atLeast: number): BatchAnswer {
  return node.state.clusterId === clusterId && node.instanceNumber > atLeast && runNow(node, query);
}

/** Like `readDirectly`, but linearizable. As in `Reads`, a master's state is current without a poll. */
export function readAtMaster(node: ServingNode, query: string): BatchAnswer {
  return node.isMaster && runNow(node, query);
}

function runNow(node: ServingNode, query: string): BatchAnswer {
  const batches = whyUnavailable(node) === null ? node.execution.runtime.queries.batches : undefined;
  return batches === undefined ? false : answerOf(node, query, batches.runNow(query));
}

export function respondToBatch(
  node: ServingNode,
  asker: Asker,
  batch: readonly string[],
  read: ValueResult["read"],
  deadlineMs: number,
): void {
  const { execution: { budget, runtime: { queries: { batches } } } } = node;
  if (batches === undefined) return refuse(node, asker, "unsupported", NO_BATCHES);
  if (!batch.every(isQuery)) return refuse(node, asker, "refused", "a batch can hold only queries", "invalid");
  if (!asker.isInProcess && budget.current().allowance < Infinity) return refuseOverBudget(node, asker);
  const nodeInstanceNumber = node.instanceNumber;
  batches.askAll(asker, batch, deadlineMs, (runs) => {
    const all = runs.map((run, at) => answerOf(node, batch[at]!, run));
    const units = all.reduce((sum: number, answer, at) => sum + unitsOf(answer, runs[at]!), 0);
    if (!asker.isInProcess && !budget.current().spend(units)) return refuseOverBudget(node, asker);
    // Within the process, only each single answer has a limit, which a parsed one is far below.
    const isSmall = units <= SMALL_UNITS || (asker.isInProcess && all.every((answer) => Array.isArray(answer)));
    const answers = isSmall ? all : withinOneMessage(all);
    respond(node, asker, { result: "value", value: null, instanceNumber: null, nodeInstanceNumber, read, answers });
  });
}

function answerOf(node: ServingNode, query: string, run: BatchRun | null): BatchAnswer {
  if (run === null) return false;
  try {
    return run.answer() ?? (run.parsed.json && [run.parsed.json]);
  } catch (error) {
    // Another node may be able to answer, if it has another file, or has not crashed in this query.
    if (node.execution.runtime.routing.isMixed) return false;
    const result = failedQueryResult(node, query, error);
    return result.cause === "refused" && result.code !== "fatal" && result;
  }
}

function unitsOf(answer: BatchAnswer, run: BatchRun | null): number {
  return typeof answer === "string" ? answer.length : Array.isArray(answer) ? run!.parsed.units : valueBytes(answer);
}

function withinOneMessage(answers: readonly BatchAnswer[]): BatchAnswer[] {
  let freeBytes = MAX_UPDATE_BYTES;
  return answers.map((answer) => {
    const bytes = valueBytes(answer);
    if (bytes > freeBytes) return false;
    freeBytes -= bytes;
    return answer;
  });
}
