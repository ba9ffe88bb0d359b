// Tells a client what has become of its update.
import { tryParse } from "../../common/json.ts";
import type { Draft } from "../../common/draft.ts";
import type { ProposedResult } from "../../protocol/requests.ts";
import { failedStepOf } from "../../protocol/result_text.ts";
import { jsonBytes, MAX_ACTIVE_SESSION_BYTES, MAX_ACTIVE_SESSIONS, MAX_ANSWER_BYTES } from "../../store/limits.ts";
import type { SessionResult, Update } from "../../store/operations.ts";
import { causeOfCode, type Refusal, TOO_MANY_CLIENTS } from "../../store/refusals.ts";
import { truncatedResult } from "../../store/results.ts";
import { type InstanceChanges, isKeyChange } from "../../store/rows/changes.ts";
import type { History } from "../../store/rows/history.ts";
import { instanceOf, revisionOf } from "../../store/steps.ts";
import type { LowResource } from "../replication/space_guard.ts";
import { refusalForSpace } from "../status/capacity.ts";
import { recordExhausted } from "../status/recent_refusals.ts";
import { WRITE_REFUSED } from "../status/findings.ts";
import type { ServingNode } from "./serving_node.ts";

const EXPIRED = "its session is no longer known, so nobody can tell whether it was applied before";
export const SESSIONS_FULL =
  `${TOO_MANY_CLIENTS} are at work (the limit is ${MAX_ACTIVE_SESSIONS} sessions, or ${MAX_ACTIVE_SESSION_BYTES} bytes ` +
  "with their results): open a new session in a few seconds";

/** Truncation limit for a reason that exceeds a datagram. JSON escaping can expand it sixfold. */
const EXCERPT_BYTES = 9_000;

export function unknownOutcome(text: string): ProposedResult {
  return { result: "proposed", outcome: "unknown", instanceNumber: null, text };
}

export function responseTo(node: ServingNode, update: Update, known: SessionResult): ProposedResult {
  if (known.kind === "unknown") {
    // A table that is too full for a renewal may still take a later copy.
    const isOver = node.state.sessions.resultOf(update, node.instanceNumber) !== null;
    return { ...unknownOutcome(EXPIRED), ...(isOver && { code: "session_expired" }) };
  }
  if (known.kind === "refused") return notChosen(node, update, known);
  const { instanceNumber, result = null, revision } = known;
  const { store } = node.state;
  const text = update.kind === "command" && result !== null
    ? node.execution.runtime!.resultForClient(update, result)
    : result;
  const chosen: Draft<ProposedResult> = { result: "proposed", outcome: "chosen", instanceNumber, text };
  if (revision === undefined) return chosen;
  chosen.revision = revision;
  const isReplaced = (key: string): boolean => {
    const row = store.rows.get(key);
    return row?.[2] === instanceNumber && revisionOf(row) > revision;
  };
  if (update.kind === "put" && isReplaced(update.key)) chosen.replaced = true;
  if (update.kind !== "transaction") return chosen;
  const { steps } = update;
  if (steps.some((step) => (step.op === "set" || step.op === "delete") && isReplaced(step.key))) chosen.replaced = true;
  const mayDelete = steps.some(({ op }) => op === "delete" || op === "revoke");
  const deletedCount = mayDelete ? deletedCountOf(store.history, revision) : undefined;
  if (deletedCount !== undefined) chosen.deletedCount = deletedCount;
  return chosen;
}

function notChosen(node: ServingNode, update: Update, refusal: SessionResult & Refusal): ProposedResult {
  const { instanceNumber, code, data } = refusal;
  const cause = causeOfCode(code);
  const response = { result: "proposed", outcome: "not_chosen", instanceNumber, cause, code } as const;
  if (cause === "no_room") return { ...response, text: reportFullStore(node, refusal) };
  if (code === "sessions_full" || code === "results_full") {
    recordExhausted(node, code === "results_full" ? "results" : "sessions");
  }
  const text = jsonBytes(refusal.text) <= MAX_ANSWER_BYTES
    ? refusal.text
    : truncatedResult(refusal.text, EXCERPT_BYTES);
  return {
    ...response,
    text: code === "sessions_full" ? SESSIONS_FULL : text,
    ...(update.kind === "command" &&
      { code: node.execution.runtime!.routing.codeForClient(code, "commands", update.text) }),
    ...(code === "unavailable" && node.execution.runtime?.stopsAllCommands && { stopsAll: true }),
    ...(data && { data }),
    ...(code === "step" && update.kind === "transaction" && failedStepOf(text)),
  };
}

/** Records a refusal for lack of space as a finding, and returns the reason for the client. */
function reportFullStore(node: ServingNode, refusal: Refusal): string {
  const { name, peers, state, membership: { heartbeats } } = node;
  const { store: { bytes, leases: { bytes: leaseBytes } }, quota } = state;
  // Newer refusals may have displaced the details from the session.
  const low = refusal.code === "shortage" ? tryParse(refusal.data ?? "") as LowResource[] | null : null;
  const { text, next } = low === null
    ? { text: refusal.text, next: adviceFor(refusal, node.execution.runtime?.reports.adviceToFreeSpace) }
    : refusalForSpace(bytes, low, peers.filter((peer) => heartbeats.of(peer) === null));
  node.execution.refusals.add({
    code: WRITE_REFUSED,
    text: `node ${name} has refused a write, because ${text}`,
    next,
    isOver: () => state.store.bytes < bytes || state.quota !== quota || state.store.leases.bytes < leaseBytes,
  });
  return `${text}: ${next}`;
}

function adviceFor({ code }: Refusal, free = "delete keys"): string {
  if (code === "leases_full") return "revoke unused leases, which `paxos lease list` shows, or let keys share one";
  if (code === "too_many_keys") return `${free}, or combine small values`;
  return code === "shortage"
    ? `${free}, or see \`paxos doctor\``
    : `${free}, or raise the quota with \`paxos quota SIZE\``;
}

/** The deletions of an instance by revision, so that a batch of them needs only one pass. */
let counted: Readonly<{ record: InstanceChanges; counts: ReadonlyMap<number, number> }> | undefined;

/**
 * Returns how many keys the transaction with this revision has deleted; `undefined` if the history does not reach back
 * to it. Taking it from there adds nothing to the replicated state.
 */
function deletedCountOf(history: History, revision: number): number | undefined {
  const instanceNumber = instanceOf(revision);
  if (history.from(Infinity) > instanceNumber) return undefined;
  const [record] = history.since(instanceNumber).next().value ?? [];
  if (record?.[0] !== instanceNumber) return 0;
  if (counted?.record !== record) {
    const counts = new Map<number, number>();
    for (const change of record[1]) {
      if (isKeyChange(change) && change[1] === null) {
        counts.set(revisionOf(change), (counts.get(revisionOf(change)) ?? 0) + 1);
      }
    }
    counted = { record, counts };
  }
  return counted.counts.get(revision) ?? 0;
}
