import type { RefusedResult, ReplyCode } from "../../protocol/responses.ts";
import { attributesOf } from "../../store/rows/row.ts";
import { ALL_VALUES, excerptOf, MAX_UPDATE_BYTES } from "../../store/limits.ts";
import { withoutArgument } from "../../machine/run/call.ts";
import { describeToCaller, refusalOf, revealingText } from "../../machine/run/machine_errors.ts";
import { markOf } from "../../store/refusals.ts";
import type { Asker } from "../replication/pending_updates.ts";
import type { ClientResult, RedirectedResult, ValueResult } from "../../protocol/requests.ts";
import { valueBytes } from "../../store/sizes.ts";
import type { ServingNode } from "./serving_node.ts";
import type { QueryRun } from "../../machine/run/runtime.ts";

export function respond(node: ServingNode, { address, requestId }: Asker, result: ClientResult): void {
  node.out.respond(address, { ...withinBudget(node, result), requestId, node: node.name });
}

/** Replaces a large answer with a short one while the budget is exhausted. */
function withinBudget(node: ServingNode, result: ClientResult): ClientResult {
  if (result.result === "updates") {
    const units = result.updates.reduce((sum, [, value]) => sum + (value?.length ?? 0) + "[1000,null],".length, 0);
    // The watcher asks again from its first update, so it misses nothing.
    if (!node.execution.budget.current().spend(units)) return { ...result, next: result.updates[0]![0], updates: [] };
  } else if (
    result.result === "status" && result.value !== null && !node.execution.budget.current().spend(result.value.length)
  ) {
    return { ...result, value: excerptOf(result.value) };
  }
  return result;
}

export function refuse(
  node: ServingNode,
  asker: Asker,
  cause: "busy" | "too_large" | "refused" | "unsupported",
  reason: string,
  code?: ReplyCode,
): void {
  respond(node, asker, { result: "refused", reason, cause, ...(code && { code }) });
}

export const OVER_BUDGET = "the node is sending too many large answers: try again later, or ask another node";

export function refuseOverBudget(node: ServingNode, asker: Asker): void {
  refuse(node, asker, "busy", OVER_BUDGET, "over_budget");
}

function unreadableResult(node: ServingNode, key: string, error: unknown, isCall: boolean): RefusedResult {
  const { code, data, text: fullText } = refusalOf(error);
  const { hasSecret, showsErrors } = node.options;
  const text = (hasSecret && !showsErrors && markOf(error).redactedText) || fullText;
  // A query's argument may be a secret, and the runtime logs its bugs.
  const [subject, why] = isCall ? [withoutArgument(key), text] : [key, describeToCaller(error)];
  const revealing = isCall ? revealingText(error) : null;
  const reason = revealing === null ? why : showsErrors ? revealing : `${why}: see the log of node ${node.name}`;
  return {
    result: "refused",
    reason: `the state machine cannot read ${JSON.stringify(subject)}: ${reason}`,
    cause: "refused",
    code: attributesOf(node.state.store.rows.get(key)).binary
      ? "binary_value"
      : node.execution.runtime.routing.codeForClient(code, "queries", key),
    ...(data && { data }),
  };
}

export function failedQueryResult(node: ServingNode, key: string, error: unknown): RefusedResult {
  const { code, text } = node.execution.runtime.routing.refusalOfQuery(key) ?? refusalOf(error);
  if (code === "unavailable") return { result: "refused", reason: text, cause: "busy", code };
  return unreadableResult(node, key, error, true);
}

/** A query may have failed only because of this node's file, or only for now. */
function answerFailedQuery(
  node: ServingNode,
  asker: Asker,
  key: string,
  read: ValueResult["read"],
  error: unknown,
): void {
  const redirect = read === "local" ? null : redirection(node, node.execution.runtime.routing.peerForQuery(key));
  respond(node, asker, redirect ?? failedQueryResult(node, key, error));
}

/** Responds with the local value of a key. A query may have to wait for its turn, until the deadline. */
export function respondValue(
  node: ServingNode,
  asker: Asker,
  key: string,
  read: ValueResult["read"],
  deadlineMs = Infinity,
): void {
  const { execution: { budget, runtime } } = node;
  if (budget.current().refusedKeys.has(key)) return refuseOverBudget(node, asker);
  if (runtime.queries.ask(asker, key, deadlineMs, (run) => respondWithRun(node, asker, key, read, run))) return;
  respondWith(node, asker, key, read, null);
}

/** `run` is `null` if the node has no time for the query. */
export function respondWithRun(
  node: ServingNode,
  asker: Asker,
  key: string,
  read: ValueResult["read"],
  run: QueryRun | null,
): void {
  if (run !== null) return respondWith(node, asker, key, read, run);
  const reason =
    `node ${node.name} is busy with other calls of the state machine: try again later, or see paxos status`;
  refuse(node, asker, "busy", reason, "over_budget");
}

/** Reads the key unless a `run` has. Refuses if that throws, or its result is too large. */
function respondWith(
  node: ServingNode,
  asker: Asker,
  key: string,
  read: ValueResult["read"],
  run: QueryRun | null,
): void {
  const { instanceNumber, state } = node;
  const budget = node.execution.budget.current();
  if (key === ALL_VALUES && state.store.bytes > MAX_UPDATE_BYTES) {
    const reason = `all values together take ${state.store.bytes} bytes, and one answer holds ${MAX_UPDATE_BYTES}: ` +
      "list them in pages, with paxos kv list";
    return refuse(node, asker, "too_large", reason);
  }
  let value: string | null;
  try {
    value = run === null ? state.read(key, instanceNumber, node.replication.time.forQuery) : run.answer();
  } catch (error) {
    return run !== null
      ? answerFailedQuery(node, asker, key, read, error)
      : respond(node, asker, unreadableResult(node, key, error, false));
  }
  if (!budget.spend(value?.length ?? 0)) {
    budget.refusedKeys.add(key);
    return refuseOverBudget(node, asker);
  }
  // JSON takes at most six bytes per character, so a short answer needs no measuring.
  const bytes = (value?.length ?? 0) < MAX_UPDATE_BYTES / 8 ? 0 : valueBytes(value);
  if (bytes > MAX_UPDATE_BYTES) {
    const reason = `the answer takes ${bytes} bytes as JSON, and ${MAX_UPDATE_BYTES} is the limit`;
    return refuse(node, asker, "too_large", reason);
  }
  node.out.respond(asker.address, {
    result: "value",
    value,
    instanceNumber: state.store.decidedBy(key),
    nodeInstanceNumber: instanceNumber,
    read,
    ...(run !== null && { ranAt: run.ranAt }),
    requestId: asker.requestId,
    node: node.name,
  });
}

/** Returns the local value of the empty key and the instance that set it. Both are `null` if the read throws. */
export function defaultKeyValue({ state }: Pick<ServingNode, "state">): Pick<ValueResult, "value" | "instanceNumber"> {
  try {
    return { value: state.read(""), instanceNumber: state.store.decidedBy("") };
  } catch {
    return { value: null, instanceNumber: null };
  }
}

/** Builds a redirect to a node; `null` if there is no target. */
export function redirection({ state: { members } }: ServingNode, to: string | null): RedirectedResult | null {
  return to === null ? null : { result: "redirected", master: to, address: members.find(to)?.address ?? "" };
}
