// Turns the runs of queries into what their clients get.
import { withoutArgument } from "../../machine/run/call.ts";
import { refusalOf, revealingText } from "../../machine/run/machine_errors.ts";
import type { QueryRun } from "../../machine/run/queries/query_run.ts";
import type { ReadToken } from "../../protocol/requests.ts";
import type { BatchAnswer, RefusedResult, ValueResult } from "../../protocol/responses.ts";
import { MAX_UNIT_BYTES, MAX_UPDATE_BYTES } from "../../store/limits.ts";
import { markOf } from "../../store/refusals.ts";
import { valueBytes } from "../../store/sizes.ts";
import type { Requester } from "../replication/pending_updates.ts";
import { whyUnavailable } from "./availability.ts";
import type { ServingNode } from "./serving_node.ts";
import { redirection, refuse, respond, respondValue } from "./replies.ts";

/** `run` is `null` if the node has no time for the query. */
export function respondToQuery(
  node: ServingNode,
  requester: Requester,
  read: ValueResult["read"],
  run: QueryRun | null,
): void {
  if (run === null) {
    const reason = `node ${node.name} is busy with other calls of the state machine`;
    return refuse(node, requester, "busy", `${reason}: try again later, or see paxos status`, "over_budget");
  }
  if (run.failure === null) return respondValue(node, requester, read, run.text, null, run.ranAt);
  // A peer with other code may be able to answer.
  const redirect = redirection(node, node.execution.runtime!.routing.peerForQuery(run.call.text));
  respond(node, requester, redirect ?? failureOf(node, run));
}

/** A batch is only a shortcut: the client repeats a query alone if its answer is `false`. */
export function respondToBatch(
  node: ServingNode,
  requester: Requester,
  read: ValueResult["read"],
  runs: readonly (QueryRun | null)[],
  nodeInstanceNumber: number,
): void {
  let units = 0;
  const all = runs.map((run) => {
    const answer = batchAnswerOf(node, run);
    units += typeof answer === "string" ? answer.length : Array.isArray(answer) ? run!.copy!.units : valueBytes(answer);
    return answer;
  });
  // Within the process, only each single answer has a limit, which a copy is far below.
  const fits = units <= MAX_UPDATE_BYTES / MAX_UNIT_BYTES || (requester.isInProcess && all.every(Array.isArray));
  const answers = fits ? all : withinOneMessage(all);
  const result = { result: "value", value: null, instanceNumber: null, nodeInstanceNumber, read, answers } as const;
  respond(node, requester, result, requester.isInProcess ? 0 : units);
}

/**
 * Runs a query for a client in the node's process, if it needs no poll: the node has applied the instance of `token`,
 * or is the master if there is none. Returns `false` if the client must send a request instead. Call this only between
 * steps, and not during a save.
 */
export function queryNow(node: ServingNode, query: string, token: ReadToken | null): BatchAnswer {
  const isCurrent = token === null
    ? node.isMaster
    : node.state.clusterId === token.clusterId && node.instanceNumber > token.instance;
  if (!isCurrent || whyUnavailable(node) !== null) return false;
  return batchAnswerOf(node, node.execution.runtime?.queries.runNow(query) ?? null);
}

function batchAnswerOf(node: ServingNode, run: QueryRun | null): BatchAnswer {
  if (run === null) return false;
  if (run.failure === null) return run.text ?? (run.copy?.json ? [run.copy.json] : null);
  // Another node may be able to answer, if it has other code, or has not crashed in this query.
  if (node.execution.runtime?.routing.isMixed) return false;
  const result = failureOf(node, run);
  return result.cause === "refused" && result.code !== "fatal" && result;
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

function failureOf(node: ServingNode, { call, failure }: QueryRun): RefusedResult {
  const { name, options } = node;
  const { routing } = node.execution.runtime!;
  const { error } = failure!;
  const { code, data, text } = refusalOf(error);
  const explained = routing.refusalOfQuery(call.text) ?? routing.refusalOfField(error) ?? { code, text };
  if (explained.code === "unavailable") {
    return { result: "refused", reason: explained.text, cause: "busy", code: explained.code };
  }
  // A query's argument may be a secret, and the runtime logs its bugs.
  const why = (options.hasSecret && !options.showsErrors && markOf(error).redactedText) || text;
  const revealing = revealingText(error);
  const reason = revealing === null ? why : options.showsErrors ? revealing : `${why}: see the log of node ${name}`;
  return {
    result: "refused",
    reason: `the state machine cannot read ${JSON.stringify(withoutArgument(call.text))}: ${reason}`,
    cause: "refused",
    code: routing.codeForClient(code, "queries", call.text),
    ...(data && { data }),
  };
}
