import type { TimerName } from "../outbox.ts";
import { jsonBytes, MAX_ACTIVE_SESSION_BYTES, MAX_ACTIVE_SESSIONS, MAX_ANSWER_BYTES } from "../../store/limits.ts";
import { type Asker, SHORT_QUEUE } from "../replication/pending_updates.ts";
import type { Draft } from "../../common/draft.ts";
import type {
  AdvanceRequest,
  ClientResponse,
  ProposedResult,
  ProposeRequest,
  RemoveRequest,
} from "../../protocol/requests.ts";
import { causeOfCode, NO_ROOM, REFUSALS } from "../../store/refusals.ts";
import { truncatedResult } from "../../store/results.ts";
import type { UpdateResult } from "../../store/sessions.ts";
import { updateBytes } from "../../store/sizes.ts";
import { revisionOf, type Step } from "../../store/steps.ts";
import { isCommand } from "../../machine/run/call.ts";
import { Administration } from "./administration.ts";
import type { ServingNode } from "./serving_node.ts";
import { deletedCountOf } from "./deletion_counts.ts";
import { adviceForFullStore } from "./quota.ts";
import { NO_BATCHES, redirection, refuse, respond } from "./replies.ts";
import { refuseUntilReceived } from "./availability.ts";
import { BAD_BATCH, isPlainBatch, mayAwaitBootstrap, sizeError } from "./update_limits.ts";
import { randomId } from "../membership/storage_id.ts";
import { failedStepOf, lacksIn } from "../../protocol/result_text.ts";
import { refusalForSpace } from "../status/capacity.ts";
import { noteLack } from "../status/recent_refusals.ts";
import { WRITE_REFUSED } from "../status/findings.ts";

const EXPIRED = "its session is no longer known, so nobody can tell whether it was applied before";
const SESSIONS_FULL =
  `${NO_ROOM} are at work (the limit is ${MAX_ACTIVE_SESSIONS} sessions, or ${MAX_ACTIVE_SESSION_BYTES} bytes ` +
  "with their results): open a new session in a few seconds";
const TIMED_OUT = "no quorum has answered in time; the value may still be chosen";

/** Minimum interval between scans of a long queue for expired updates. */
const SWEEP_MS = 50;

/** Truncation limit for a result that exceeds a datagram. JSON escaping can expand it sixfold. */
const EXCERPT_BYTES = 9_000;

/** Proposes updates and member removals, and reports their outcomes to clients. */
export class Writes {
  readonly #administration: Administration;
  #deadlineTimerMs = Infinity;

  /** `node` is the node that proposes the writes. */
  constructor(readonly node: ServingNode) {
    this.#administration = new Administration(node);
  }

  /** Opens a session unless the node is overloaded. Shedding load here is cheap, and leaves no outcome unknown. */
  open(asker: Asker, isStale = false, renews = false): void {
    const { node } = this;
    const lack = renews
      ? null
      : !node.replication.idleSessions.hasRoom
      ? "sessions"
      : node.replication.proposals.isCrowded
      ? "queue"
      : null;
    if (lack !== null) {
      noteLack(node, lack);
      return refuse(node, asker, "busy", lack === "sessions" ? SESSIONS_FULL : this.#queueFullReason);
    }
    const id = randomId(node.env);
    respond(node, asker, { result: "opened", session: [node.instanceNumber, id], ...(isStale && { stale: true }) });
  }

  get #queueFullReason(): string {
    const { name, replication: { proposals } } = this.node;
    return `node ${name} has too many updates waiting (${proposals.size}): try again later, or ask another node`;
  }

  /** Proposes an update, unless it has been applied already. */
  propose(asker: Asker, { update, timeoutMs, token }: ProposeRequest): void {
    const { node } = this;
    const bytes = updateBytes(update);
    const reason = sizeError(update, bytes);
    if (reason !== null) return refuse(node, asker, "too_large", reason);
    const known = node.state.sessions.resultOf(update, node.instanceNumber);
    if (known !== null) return respond(this.node, asker, this.outcomeOf(known));
    const redirect = redirection(node, node.delegate ?? node.execution.runtime.routing.peerForCommand(update, node));
    if (redirect !== null) return respond(this.node, asker, redirect);
    if (!mayAwaitBootstrap(update, bytes) && refuseUntilReceived(node, asker)) return;
    if (update.idempotencyKey !== undefined && !isCommand(update)) {
      return refuse(node, asker, "refused", "only a command can have an idempotency key", "invalid");
    }
    if (update.batch !== undefined && !isPlainBatch(update)) {
      return refuse(node, asker, "refused", BAD_BATCH, "invalid");
    }
    if (update.batch !== undefined && node.execution.runtime.queries === null) {
      return refuse(node, asker, "unsupported", NO_BATCHES);
    }
    if (update.idempotencyKey !== undefined && !node.state.hasMachine) {
      const { text, code } = REFUSALS.noIdempotency();
      return refuse(node, asker, "refused", text, code);
    }
    const deadlineMs = node.env.now() + timeoutMs;
    // The token travels in the update, because another node may run it. It does not count towards the limit on size.
    const queued = token === undefined || !isCommand(update) ? update : { ...update, token };
    if (
      !node.replication.proposals.add({
        update: queued,
        bytes: queued === update ? bytes : updateBytes(queued),
        asker,
        deadlineMs,
      })
    ) {
      // The outcome is unknown, because another node may already have proposed the update.
      const text = this.#queueFullReason;
      noteLack(node, "queue");
      return respond(this.node, asker, { result: "proposed", outcome: "unknown", instanceNumber: null, text });
    }
    node.offerSoon();
    this.#scheduleDeadline(deadlineMs);
  }

  /** Responds to the clients whose updates were just applied. */
  applied(results: readonly UpdateResult[]): void {
    for (const result of results) {
      const proposal = this.node.replication.proposals.settle(result);
      if (proposal === undefined) continue;
      const { address, requestId } = proposal.asker;
      // Hot path: extending the new object is faster than the polymorphic spread in `respond`.
      const response = this.outcomeOf(result) as Draft<ClientResponse>;
      response.requestId = requestId;
      response.node = this.node.name;
      this.node.out.respond(address, response);
    }
    this.#administration.review();
    this.#redirectCommands();
  }

  /** Hands over the waiting commands that only a peer can run, as after a switch of the version. */
  #redirectCommands(): void {
    const { node, node: { instanceNumber, replication: { proposals } } } = this;
    const { routing } = node.execution.runtime;
    if (proposals.size === 0 || !routing.isMixed) return;
    for (const { update, asker } of proposals.all) {
      const redirect = redirection(node, routing.peerForCommand(update, node));
      const unapplied = { update, instanceNumber, applied: false, expired: false, isNew: false };
      if (redirect !== null && proposals.settle(unapplied)) respond(node, asker, redirect);
    }
  }

  /** Responds to the clients whose updates are included in a newly installed snapshot. */
  skipped(): void {
    const { state, instanceNumber, replication: { proposals } } = this.node;
    const known = proposals.all.map(({ update }) => state.sessions.resultOf(update, instanceNumber));
    this.applied(known.filter((result) => result !== null));
  }

  /** Redirects waiting clients to a node that can serve them. Sessions deduplicate the resent updates. */
  redirectAll(): void {
    this.#administration.review();
    if (this.node.replication.proposals.size === 0) return;
    const redirect = redirection(this.node, this.node.delegate);
    if (redirect === null) return;
    for (const { asker } of this.node.replication.proposals.handOver()) respond(this.node, asker, redirect);
  }

  /**
   * Ends all waiting requests. Their outcome is unknown, because nodes of the abandoned cluster may have them too.
   *
   * @internal
   */
  leaveCluster(): void {
    const { node } = this;
    const text = `node ${node.name} has turned to another cluster, because it reached no majority of the first: ` +
      "see paxos status";
    const answer = { result: "proposed", outcome: "unknown", instanceNumber: null, text } as const;
    for (const { asker } of node.replication.proposals.handOver()) respond(node, asker, answer);
    this.#administration.answerAll(answer);
  }

  /** Times out requests that are past their deadline. Called by the `deadline` timer. */
  expire(): void {
    const nowMs = this.node.env.now();
    this.#deadlineTimerMs = Infinity;
    for (const { asker } of this.node.replication.proposals.expire(nowMs)) {
      respond(this.node, asker, this.outcomeOfLate());
    }
    const { nextDeadlineMs, size } = this.node.replication.proposals;
    if (nextDeadlineMs === null) return;
    this.#scheduleDeadline(size > SHORT_QUEUE ? Math.max(nextDeadlineMs, nowMs + SWEEP_MS) : nextDeadlineMs);
  }

  /** Builds the response for an update's result. */
  protected outcomeOf(
    { update, applied, expired, result, instanceNumber, revision, code, data }: UpdateResult,
  ): ProposedResult {
    if (expired) return { result: "proposed", outcome: "unknown", instanceNumber: null, text: EXPIRED };
    if (applied && result !== undefined) {
      result = this.node.execution.runtime.resultForClient?.(update, result) ?? result;
    }
    // A machine limits its results itself, and keeps them whole for a retry over TCP.
    const text = applied && this.node.state.hasMachine ? result ?? null : fitToDatagram(result ?? null);
    if (revision !== undefined) {
      const isReplaced = (key = ""): boolean => {
        const row = this.node.state.store.rows.get(key);
        return row?.[2] === instanceNumber && revisionOf(row) > revision;
      };
      const isReplacedStep = (step: Step) => (step.op === "set" || step.op === "delete") && isReplaced(step.key);
      const chosen: Draft<ProposedResult> = { result: "proposed", outcome: "chosen", instanceNumber, text, revision };
      if (update.steps?.some(isReplacedStep) ?? isReplaced(update.key)) chosen.replaced = true;
      const { history } = this.node.state.store;
      const deletedCount = update.steps?.some(mayDelete) ? deletedCountOf(history, revision) : undefined;
      if (deletedCount !== undefined) chosen.deletedCount = deletedCount;
      return chosen;
    }
    if (applied) return { result: "proposed", outcome: "chosen", instanceNumber, text };
    const cause = causeOfCode(code);
    if (cause === "busy" && code !== "unavailable") {
      noteLack(this.node, code === "sessions_full" ? "sessions" : "results");
    }
    return {
      result: "proposed",
      outcome: "not_chosen",
      instanceNumber,
      text: cause === "no_room" ? this.#reportNoRoom(code, text!) : code === "sessions_full" ? SESSIONS_FULL : text,
      cause,
      code: this.node.execution.runtime.routing.codeForClient(code ?? "machine", "commands", update.value ?? ""),
      ...(data && { data }),
      ...(code === "step" && update.steps && failedStepOf(text!)),
    };
  }

  /** Records a refusal for lack of room as a finding, and returns the reason for the client. */
  #reportNoRoom(code: string | undefined, result: string): string {
    const {
      name,
      peers,
      state: { store: { bytes, leases: { bytes: leaseBytes } }, quota },
      membership: { heartbeats },
    } = this.node;
    const { text, next } = code === "shortage"
      ? refusalForSpace(bytes, lacksIn(result), peers.filter((peer) => heartbeats.of(peer) === null))
      : { text: result, next: adviceForFullStore(this.node, code) };
    this.node.execution.refusals.add({
      code: WRITE_REFUSED,
      text: `node ${name} has refused a write, because ${text}`,
      next,
      isOver: () => {
        const { state } = this.node;
        return state.store.bytes < bytes || state.quota !== quota || state.store.leases.bytes < leaseBytes;
      },
    });
    return `${text}: ${next}`;
  }

  /** Builds the response for a timed-out update. Its outcome is unknown, because an accept may be in flight. */
  protected outcomeOfLate(): ProposedResult {
    return { result: "proposed", outcome: "unknown", instanceNumber: null, text: TIMED_OUT };
  }

  /** Proposes a member's removal if it is safe, and responds once it is applied. */
  remove(asker: Asker, request: RemoveRequest): void {
    this.#administration.receive(asker, request);
  }

  /** Moves the instance number forward, and responds once it is reached. */
  advance(asker: Asker, request: AdvanceRequest): void {
    this.#administration.receive(asker, request);
  }

  /** One timer serves all deadlines. It is set to the earliest one. */
  #scheduleDeadline(deadlineMs: number): void {
    if (this.#deadlineTimerMs <= deadlineMs) return;
    this.#deadlineTimerMs = deadlineMs;
    this.node.out.setTimer("deadline" satisfies TimerName, Math.max(deadlineMs - this.node.env.now(), 0));
  }
}

function mayDelete({ op }: Step): boolean {
  return op === "delete" || op === "revoke";
}

function fitToDatagram(result: string | null): string | null {
  return result === null || jsonBytes(result) <= MAX_ANSWER_BYTES ? result : truncatedResult(result, EXCERPT_BYTES);
}
