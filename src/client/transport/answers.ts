// Converts node responses and timeouts into client outcomes.
import type {
  ClientResponse,
  ExplainedResult,
  OpenedResult,
  StatusResult,
  UpdatesResult,
} from "../../protocol/requests.ts";
import { isIpv6, isLoopback } from "../../system/net/addresses.ts";
import type { ReplyCode } from "../../protocol/responses.ts";
import { tryParse } from "../../common/json.ts";
import { isRefusalCode, kindOfCode } from "../../store/refusals.ts";
import type {
  FailureKind,
  GetOutcome,
  OutcomeCode,
  ProposeOutcome,
  ReadFailure,
  RefusalCause,
} from "../api/outcomes.ts";

/** Maximum margin by which a node times out before its client, so that the node's reason still arrives. */
const MAX_ANSWER_MARGIN_MS = 100;

/**
 * How long to wait for other nodes after a query has thrown. It would throw there too, so a dead node must not delay
 * the refusal.
 */
const THROWN_GRACE_MS = 200;

/** An interpreted response. */
export interface Verdict<T> {
  readonly value: T;
  /** `final` ends the call. After `inconclusive` or `refusal`, another node may know more or accept the request. */
  readonly kind: "final" | "inconclusive" | "refusal";
  /** Whether the other nodes would refuse for the same reason. */
  readonly isClusterWide?: boolean;
  /** How much longer to wait for a better response. By default, a refusal sets no limit. */
  readonly graceMs?: number;
}

export type Judge<T> = (response: ClientResponse) => Verdict<T>;

type Chosen = Extract<ProposeOutcome, { outcome: "chosen" }>;

export function judgeProposed(response: ClientResponse): Verdict<ProposeOutcome> {
  const { node } = response;
  if (response.result !== "proposed") {
    const value = notChosen(response);
    return { kind: "refusal", value, isClusterWide: value.cause === "too_large" || value.unsupported === true };
  }
  const { outcome, instanceNumber, text, revision, replaced, deletedCount, failedStep, failure } = response;
  if (outcome === "chosen" && instanceNumber !== null) {
    const value: { -readonly [Field in keyof Chosen]: Chosen[Field] } = { outcome, instanceNumber, result: text, node };
    if (revision !== undefined) value.revision = revision;
    if (replaced) value.replaced = replaced;
    if (deletedCount !== undefined) value.deletedCount = deletedCount;
    return { kind: "final", value };
  }
  if (outcome === "not_chosen") {
    const reason = text ?? "the state machine has refused it";
    const refusedBy = instanceNumber !== null && { instanceNumber };
    const step = failedStep !== undefined && failure !== undefined && { failedStep, failure };
    const cause = causeOf(response) ?? "refused";
    return { kind: "final", value: { outcome, reason, cause, ...refusedBy, ...step, ...detailOf(response), node } };
  }
  return { kind: "inconclusive", value: { outcome: "unknown", reason: text ?? "the node does not know", node } };
}

type NotChosen = Extract<ProposeOutcome, { outcome: "not_chosen" }>;

/**
 * Converts a refusal to `not_chosen`. An invalid request gets the cause `refused`, because `busy` would invite retries.
 */
function notChosen(response: ClientResponse): NotChosen {
  const cause = causeOf(response) ?? (wireCauseOf(response) === undefined ? "busy" : "refused");
  const details = { ...permanentCause(response), ...(isRefusalCode(codeOf(response)) && detailOf(response)) };
  return { outcome: "not_chosen", reason: reasonOf(response), cause, node: response.node, ...details };
}

function permanentCause(response: ClientResponse): { cause: "refused"; unsupported?: true; denied?: true } | null {
  if (isDenial(response)) return { cause: "refused", denied: true };
  return wireCauseOf(response) === "unsupported" ? { cause: "refused", unsupported: true } : null;
}

function detailOf(response: ClientResponse): { code?: OutcomeCode; data?: unknown; stopsAll?: true } | null {
  if ("data" in response) return { data: tryParse(response.data!) };
  // The transport passes this cause on only if it could not ask again over TCP.
  if (wireCauseOf(response) === "use_tcp") return { code: "tcp_blocked" };
  const code = codeOf(response);
  if ("stopsAll" in response) return { code: "unavailable", stopsAll: true };
  if (code === "out_of_order") return { code };
  if (code === "binary_value" || code === "other_cluster_name" || code === "unavailable") return { code };
  // `kindOf` needs a code only where the cause would suggest a deliberate refusal.
  return isRefusalCode(code) && code !== "machine" && wireCauseOf(response) === "refused" ? { code } : null;
}

/** Classifies a command that was not chosen, or a query without an answer. */
export function kindOf(failure: NotChosen | ReadFailure): FailureKind {
  if (failure.outcome === "unknown" || failure.unsupported) return "unavailable";
  const { outcome, cause, code, denied } = failure;
  if (denied) return "bug";
  if (code !== undefined) return kindOfCode(code) ?? "bug";
  const hasRun = outcome === "refused" || failure.instanceNumber !== undefined;
  if (cause === "too_large") return hasRun ? "bug" : "argument";
  if (cause === "refused" || cause === "condition") return hasRun ? "refusal" : "bug";
  return "unavailable";
}

/**
 * Returns whether the token was refused. A transport reports that only if no copy of an update can still be applied.
 */
export function isDenial(response: ClientResponse): boolean {
  return response.result === "refused" && response.cause === "denied";
}

export function codeOf(response: ClientResponse): ReplyCode | undefined {
  return "code" in response ? response.code as ReplyCode : undefined;
}

function wireCauseOf(response: ClientResponse): string | undefined {
  return "cause" in response ? response.cause : undefined;
}

/** Returns a response's error code, ignoring unknown ones from newer nodes. */
function causeOf(response: ClientResponse): RefusalCause | undefined {
  if (codeOf(response) === "unavailable") return "busy";
  const code = wireCauseOf(response);
  return (["condition", "too_large", "no_room", "refused", "busy"] as const).find((cause) => cause === code);
}

/** Interprets any response other than the result that a read expects. */
export function refusedRead(response: ClientResponse): Verdict<Extract<GetOutcome, { outcome: "refused" }>> {
  const cause = wireCauseOf(response) === "invalid" ? "refused" : causeOf(response);
  const value = {
    outcome: "refused",
    reason: reasonOf(response),
    ...(cause && { cause }),
    ...permanentCause(response),
    ...detailOf(response),
  } as const;
  const grace = (wireCauseOf(response) === "refused" || value.code === "unavailable") && { graceMs: THROWN_GRACE_MS };
  return { kind: "refusal", value, isClusterWide: cause === "too_large" || value.unsupported === true, ...grace };
}

/** Takes the first response, and returns it if it is a status. */
export function judgeStatus(response: ClientResponse): Verdict<(ClientResponse & StatusResult) | null> {
  return { kind: "final", value: response.result === "status" ? response : null };
}

export function judgeValue(response: ClientResponse): Verdict<GetOutcome> {
  if (response.result !== "value") return refusedRead(response);
  const { value, instanceNumber, nodeInstanceNumber, node, read } = response;
  return { kind: "final", value: { outcome: "value", value, instanceNumber, nodeInstanceNumber, node, read } };
}

/** A query with a token needs no other node, so what it has thrown on purpose is final. */
export function judgeValueAtLeast(response: ClientResponse): Verdict<GetOutcome> {
  const verdict = judgeValue(response);
  return response.result === "refused" && response.code === "machine" ? { ...verdict, kind: "final" } : verdict;
}

/**
 * Returns the session, or the reason why none was opened. A stale node's session is the last resort, because it may
 * have expired.
 */
export function judgeOpened(response: ClientResponse): Verdict<OpenedResult | NotChosen> {
  return response.result === "opened"
    ? { kind: response.stale ? "inconclusive" : "final", value: response }
    : { kind: "refusal", value: notChosen(response) };
}

/** Returns whether the earlier updates of the session can no longer be applied, or else why that is not certain. */
export function judgeClosed(response: ClientResponse): Verdict<ProposeOutcome | true> {
  const verdict = judgeProposed(response);
  return verdict.kind === "final" || codeOf(response) === "session_expired" ? { kind: "final", value: true } : verdict;
}

/** Returns the updates or a refusal's reason. A gap is inconclusive, because another node may have a longer history. */
export function judgeUpdates(response: ClientResponse, from: number | null): Verdict<UpdatesResult | string> {
  if (response.result !== "updates") return { kind: "refusal", value: reasonOf(response) };
  return { kind: from === null || response.from <= from ? "final" : "inconclusive", value: response };
}

/** Returns how the instance was decided. Another node may know it if this one does not. */
export function judgeExplained(response: ClientResponse): Verdict<ExplainedResult | null> {
  if (response.result !== "explained") return { kind: "refusal", value: null };
  return { kind: response.decision === null ? "inconclusive" : "final", value: response };
}

function reasonOf(response: ClientResponse): string {
  if (response.result === "refused") return response.reason;
  if (response.result !== "redirected") return `node ${response.node} sent an unexpected type of response`;
  return `node ${response.node} redirected to master ${response.master}, which refused the request`;
}

/** Formats the reason for a timeout. */
export function noAnswer(nodes: readonly string[], timeoutMs: number): string {
  return `no answer from ${nodes.toSorted().join(", ")} in ${Math.round(timeoutMs) / 1000} s`;
}

/** Returns how long the node may try: a little less than the client waits. */
export function nodeTimeoutMs(clientTimeoutMs: number): number {
  return Math.max(Math.floor(clientTimeoutMs - Math.min(MAX_ANSWER_MARGIN_MS, clientTimeoutMs / 4)), 1);
}

/** Returns the address to bind: loopback if all nodes are on this host, otherwise the wildcard address. */
export function localAddress(addresses: readonly { readonly hostname: string }[]): string {
  const ips = addresses.map(({ hostname }) => hostname);
  const local = ips.every(isLoopback);
  if (ips.some(isIpv6)) return local ? "::1" : "::";
  return local ? "127.0.0.1" : "0.0.0.0";
}
