// Interprets answers, and their absence.
import type { ClientResponse, ExplainedResult, OpenedResult, UpdatesResult } from "../node/requests.ts";
import { isIpv6, isLoopback } from "../net/addresses.ts";
import type { GetOutcome, ProposeOutcome, RefusalCause } from "./outcomes.ts";
import type { Found, Judgement } from "./turns.ts";

/** A node gives up this much earlier than its client, at most, so that the client gets an explanation, in milliseconds. */
const MAX_ANSWER_MARGIN_MS = 100;

/** Interprets the answer to a proposal. */
export function judgeProposed(answer: ClientResponse): Judgement<ProposeOutcome> {
  const { node } = answer;
  if (answer.result !== "proposed") {
    const reason = reasonOf(answer);
    return { weight: "refusal", says: { outcome: "not_chosen", reason, cause: causeOf(reason, "busy"), node } };
  }
  const { outcome, instanceNumber, text } = answer;
  if (outcome === "chosen" && instanceNumber !== null) {
    return { weight: "final", says: { outcome, instanceNumber, result: text, node } };
  }
  if (outcome === "not_chosen") {
    const reason = text ?? "the state machine has refused it";
    const refusedBy = instanceNumber !== null && { instanceNumber };
    return { weight: "final", says: { outcome, reason, cause: causeOf(reason, "refused"), ...refusedBy, node } };
  }
  return { weight: "doubtful", says: { outcome: "unknown", reason: text ?? "the node does not know", node } };
}

/** Nodes answer in words, and their words are part of the protocol. */
const CAUSES: readonly (readonly [words: RegExp, cause: RefusalCause])[] = [
  [/^the value takes \d+ bytes /, "too_large"],
  [/^too many clients are at work /, "busy"],
  [/^all values together would take \d+ bytes/, "no_room"],
  [/^the value is .+, not (".*|none)$/s, "condition"],
  [/^(there is no value|instance \d+ decided the value), not instance \d+$/, "condition"],
];

/** Returns the kind of a reason; `otherwise` if its words say nothing special. */
export function causeOf(reason: string, otherwise: RefusalCause): RefusalCause {
  return CAUSES.find(([words]) => words.test(reason))?.[1] ?? otherwise;
}

/** Interprets the answer to a read. */
export function judgeValue(answer: ClientResponse): Judgement<GetOutcome> {
  if (answer.result !== "value") {
    return { weight: "refusal", says: { outcome: "refused", reason: reasonOf(answer) } };
  }
  const { value, instanceNumber, nodeInstanceNumber, node, read } = answer;
  return { weight: "final", says: { outcome: "value", value, instanceNumber, nodeInstanceNumber, node, read } };
}

/** Returns whether a read has failed because the state machine does not know the key. Asking again would not help. */
export function isRefusedByMachine(found: GetOutcome): boolean {
  return found.outcome === "refused" && found.reason.startsWith("the state machine cannot read ");
}

/** Returns the session, or the reason why none was opened. */
export function judgeOpened(answer: ClientResponse): Judgement<OpenedResult["session"] | string> {
  return answer.result === "opened"
    ? { weight: "final", says: answer.session }
    : { weight: "refusal", says: reasonOf(answer) };
}

/** Returns the updates, or the reason of a refusal. Another node may remember more. */
export function judgeUpdates(answer: ClientResponse, from: number | null): Judgement<UpdatesResult | string> {
  if (answer.result !== "updates") return { weight: "refusal", says: reasonOf(answer) };
  return { weight: from === null || answer.from <= from ? "final" : "doubtful", says: answer };
}

/** Returns how the instance was decided. Another node may know it if this one does not. */
export function judgeExplained(answer: ClientResponse): Judgement<ExplainedResult | null> {
  if (answer.result !== "explained") return { weight: "refusal", says: null };
  return { weight: answer.decision === null ? "doubtful" : "final", says: answer };
}

function reasonOf(answer: ClientResponse): string {
  if (answer.result === "refused") return answer.reason;
  if (answer.result !== "redirected") return `node ${answer.node} has answered something else`;
  return `node ${answer.node} calls ${answer.master} the master, which refuses`;
}

/** Says which nodes have not answered. */
export function noAnswer(nodes: readonly string[], timeoutMs: number): string {
  return `no answer from ${nodes.toSorted().join(", ")} in ${Math.round(timeoutMs) / 1000} s`;
}

/** Interprets the result of a proposal. If one node has refused it, another may still have accepted it. */
export function outcomeOf(
  found: Found<ProposeOutcome> | null,
  nodes: readonly string[],
  timeoutMs: number,
  but: string,
): ProposeOutcome {
  const isOpen = found === null || (found.weight === "refusal" && !found.allRefused);
  return isOpen ? silence(nodes, timeoutMs, but) : found.says;
}

/** The outcome if no node has answered. `but` says what may still happen. */
export function silence(nodes: readonly string[], timeoutMs: number, but: string): ProposeOutcome {
  return { outcome: "unknown", reason: `${noAnswer(nodes, timeoutMs)}; ${but}`, node: null };
}

/** Returns how long the node may try: a little less than the client waits. */
export function nodeTimeoutMs(clientTimeoutMs: number): number {
  return Math.max(Math.floor(clientTimeoutMs - Math.min(MAX_ANSWER_MARGIN_MS, clientTimeoutMs / 4)), 1);
}

/** Returns the address on which to listen for answers. If all nodes are on this machine, it is a loopback address. */
export function localAddress(addresses: readonly Deno.NetAddr[]): string {
  const ips = addresses.map(({ hostname }) => hostname);
  const local = ips.every(isLoopback);
  if (ips.some(isIpv6)) return local ? "::1" : "::";
  return local ? "127.0.0.1" : "0.0.0.0";
}
