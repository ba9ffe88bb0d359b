import type { Draft } from "../../common/draft.ts";
import type {
  AdvanceRequest,
  ClientResponse,
  ProposedResult,
  ProposeRequest,
  RemoveRequest,
} from "../../protocol/requests.ts";
import { MAX_ENTRY_BYTES } from "../../store/limits.ts";
import type { OperationResult, SessionResult, Update } from "../../store/operations.ts";
import { updateBytes } from "../../store/sizes.ts";
import { randomId } from "../membership/storage_id.ts";
import type { TimerName } from "../outbox.ts";
import { type Proposal, type Requester, SHORT_QUEUE } from "../replication/pending_updates.ts";
import { recordExhausted } from "../status/recent_refusals.ts";
import { Administration } from "./administration.ts";
import { redirection, refuse, respond } from "./replies.ts";
import type { ServingNode } from "./serving_node.ts";
import { refuseUntilReceived } from "./availability.ts";
import { sizeError, updateOf } from "./updates.ts";
import { responseTo, SESSIONS_FULL, unknownOutcome } from "./write_responses.ts";

const TIMED_OUT = "no quorum has answered in time; the value may still be chosen";

/** Minimum interval between scans of a long queue for expired updates. */
const SWEEP_MS = 50;
/** How long an update waits for its predecessor to arrive. Then it is proposed, and so refused. */
const EARLY_MS = 100;

/** Proposes updates and member removals, and reports their outcomes to clients. */
export class Writes {
  readonly #administration: Administration;
  #deadlineTimerMs = Infinity;

  /** `node` is the node that proposes the writes. */
  constructor(readonly node: ServingNode) {
    this.#administration = new Administration(node);
  }

  /** Opens a session unless the node is overloaded. Shedding load here is cheap, and leaves no outcome unknown. */
  open(requester: Requester, isStale = false, renews = false): void {
    const { node } = this;
    const exhausted = renews
      ? null
      : !node.replication.idleSessions.hasCapacity
      ? "sessions"
      : node.replication.proposals.isCrowded
      ? "queue"
      : null;
    if (exhausted !== null) {
      recordExhausted(node, exhausted);
      return refuse(node, requester, "busy", exhausted === "sessions" ? SESSIONS_FULL : this.#queueFullReason);
    }
    const session = [node.instanceNumber, randomId(node.env)] as const;
    respond(node, requester, { result: "opened", session, ...(isStale ? { stale: true } : { takesAfter: true }) });
  }

  get #queueFullReason(): string {
    const { name, replication: { proposals } } = this.node;
    return `node ${name} has too many updates waiting (${proposals.size}): try again later, or ask another node`;
  }

  /** Proposes an update, unless it has been applied already. */
  propose(requester: Requester, { update: given, timeoutMs, token, after }: ProposeRequest): void {
    const { node, node: { state, replication: { proposals } } } = this;
    const update = updateOf(given, state.hasMachine, token);
    if ("result" in update) return respond(node, requester, update);
    if (after !== undefined && update.kind !== "quota") Object.assign(update, { after });
    const bytes = updateBytes(update);
    const reason = bytes > MAX_ENTRY_BYTES ? sizeError(given) : null;
    if (reason !== null) return refuse(node, requester, "too_large", reason);
    const known = state.sessions.resultOf(update, node.instanceNumber);
    if (known !== null) return respond(node, requester, this.outcomeOf(update, known));
    const peer = node.delegate ?? node.execution.runtime?.routing.peerForCommand(update, node) ?? null;
    const redirect = redirection(node, peer);
    if (redirect !== null) return respond(node, requester, redirect);
    // Only a short, single write waits at a node that has yet to join.
    const mayWait = (update.kind === "put" || update.kind === "command") && bytes <= MAX_ENTRY_BYTES;
    if (!mayWait && refuseUntilReceived(node, requester)) return;
    const deadlineMs = node.env.now() + timeoutMs;
    const proposal: Draft<Proposal> = { update, bytes, requester, deadlineMs };
    if (after !== undefined && !proposals.has(after) && state.sessions.resultOf(after, node.instanceNumber) === null) {
      proposal.earlyUntilMs = node.env.now() + EARLY_MS;
      // The extra millisecond allows for a timer that fires slightly early.
      node.out.setTimer("predecessor", EARLY_MS + 1);
    }
    if (!proposals.add(proposal)) {
      recordExhausted(node, "queue");
      // The outcome is unknown, because another node may already have proposed the update.
      return respond(node, requester, unknownOutcome(this.#queueFullReason));
    }
    node.offerSoon();
    this.#scheduleDeadline(deadlineMs);
  }

  /** Responds to the clients whose updates were just applied. */
  applied(results: readonly OperationResult[]): void {
    for (const result of results) {
      const { session } = result.operation;
      if (session !== undefined) this.#settle(session, result);
    }
    this.#administration.review();
    this.#redirectCommands();
  }

  /** Responds to the clients whose updates are included in a newly installed snapshot. */
  skipped(): void {
    const { state, instanceNumber, replication: { proposals } } = this.node;
    for (const { update } of proposals.all) {
      const known = state.sessions.resultOf(update, instanceNumber);
      if (known !== null) this.#settle(update.session, known);
    }
    this.applied([]);
  }

  #settle(session: Update["session"], result: SessionResult): void {
    const { name, out, replication: { proposals } } = this.node;
    const proposal = proposals.settle(session);
    if (proposal === undefined) return;
    // Extending the new object is faster than the polymorphic spread in `respond`.
    const response = this.outcomeOf(proposal.update, result) as Draft<ClientResponse>;
    response.requestId = proposal.requester.requestId;
    response.node = name;
    out.respond(proposal.requester.address, response);
  }

  /** Hands over the waiting commands that only a peer can run, as after a switch of the version. */
  #redirectCommands(): void {
    const { node, node: { replication: { proposals }, execution: { runtime } } } = this;
    if (proposals.size === 0 || !runtime?.routing.isMixed) return;
    for (const { update, requester } of proposals.all) {
      const redirect = redirection(node, runtime.routing.peerForCommand(update, node));
      if (redirect !== null && proposals.settle(update.session)) respond(node, requester, redirect);
    }
  }

  /** Redirects waiting clients to a node that can serve them. Sessions deduplicate the resent updates. */
  redirectAll(): void {
    this.#administration.review();
    if (this.node.replication.proposals.size === 0) return;
    const redirect = redirection(this.node, this.node.delegate);
    if (redirect === null) return;
    for (const { requester } of this.node.replication.proposals.handOver()) respond(this.node, requester, redirect);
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
    const answer = unknownOutcome(text);
    for (const { requester } of node.replication.proposals.handOver()) respond(node, requester, answer);
    this.#administration.answerAll(answer);
  }

  /** Times out requests that are past their deadline. Called by the `deadline` timer. */
  expire(): void {
    const nowMs = this.node.env.now();
    this.#deadlineTimerMs = Infinity;
    for (const { requester } of this.node.replication.proposals.expire(nowMs)) {
      respond(this.node, requester, this.outcomeOfLate());
    }
    const { nextDeadlineMs, size } = this.node.replication.proposals;
    if (nextDeadlineMs === null) return;
    this.#scheduleDeadline(size > SHORT_QUEUE ? Math.max(nextDeadlineMs, nowMs + SWEEP_MS) : nextDeadlineMs);
  }

  /** Builds the response for an update's result. */
  protected outcomeOf(update: Update, result: SessionResult): ProposedResult {
    return responseTo(this.node, update, result);
  }

  /** Builds the response for a timed-out update. Its outcome is unknown, because an accept may be in flight. */
  protected outcomeOfLate(): ProposedResult {
    return unknownOutcome(TIMED_OUT);
  }

  /** Proposes a member's removal if it is safe, and responds once it is applied. */
  remove(requester: Requester, request: RemoveRequest): void {
    this.#administration.receive(requester, request);
  }

  /** Moves the instance number forward, and responds once it is reached. */
  advance(requester: Requester, request: AdvanceRequest): void {
    this.#administration.receive(requester, request);
  }

  /** One timer serves all deadlines. It is set to the earliest one. */
  #scheduleDeadline(deadlineMs: number): void {
    if (this.#deadlineTimerMs <= deadlineMs) return;
    this.#deadlineTimerMs = deadlineMs;
    this.node.out.setTimer("deadline" satisfies TimerName, Math.max(deadlineMs - this.node.env.now(), 0));
  }
}
