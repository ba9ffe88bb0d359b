// Turns the runs of queries into what their clients get.
import { withoutArgument } from "../../machine/run/call.ts";
import { refusalOf, revealingText } from "../../machine/run/machine_errors.ts";
import type { QueryRun } from "../../machine/run/queries/query_run.ts";
import type { BatchAnswer, RefusedResult, ValueResult } from "../../protocol/responses.ts";
import { MAX_UPDATE_BYTES } from "../../store/limits.ts";
import { markOf } from "../../store/refusals.ts";
import { valueBytes } from "../../store/sizes.ts";
import type { Requester } from "../replication/pending_updates.ts";
import type { ServingNode } from "./serving_node.ts";
import { redirection, refuse, respond, respondValue } from "./replies.ts";

/** The most bytes that a character of JSON text takes, also as part of a string, because it needs no long escape. */
const JSON_UNIT_BYTES = 3;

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
  const all = runs.map((run) => batchAnswerOf(node, run));
  // Within the process there is no message, so only each single answer has a limit.
  const units = requester.isInProcess ? 0 : all.reduce((sum, answer) => sum + unitsOf(answer), 0);
  const answers = units <= MAX_UPDATE_BYTES / JSON_UNIT_BYTES ? all : withinOneMessage(all);
  const result = { result: "value", value: null, instanceNumber: null, nodeInstanceNumber, read, answers } as const;
  respond(node, requester, result, units);
}

function unitsOf(answer: BatchAnswer): number {
  return typeof answer === "string" ? answer.length : valueBytes(answer);
}

function batchAnswerOf(node: ServingNode, run: QueryRun | null): BatchAnswer {
  if (run === null) return false;
  if (run.failure === null) return run.text ?? (run.copy?.json ? [run.copy.json] : null);
  // Another node may be able to answer, if it has other code, or has not crashed in this query.
  if (node.execution.runtime?.routing.isMixed) return false;
  const result = failureOf(node, run);
  return result.cause !== "busy" && result.code !== "fatal" && result;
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
    cause: code === "too_large" ? code : "refused",
    code: routing.codeForClient(code, "queries", call.text),
    ...(data && { data }),
  };
}
