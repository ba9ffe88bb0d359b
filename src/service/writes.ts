import {
  jsonBytes,
  MAX_ANSWER_BYTES,
  MAX_BYTES_AT_WORK,
  MAX_SESSIONS_AT_WORK,
  tooLarge,
} from "../node/state/limits.ts";
import { OPEN_SEAT } from "../node/membership/members.ts";
import { type Asker, SHORT_QUEUE } from "../node/pending_updates.ts";
import type { ProposedResult, ProposeRequest, RemoveRequest } from "../node/requests.ts";
import { rememberedResult } from "../node/state/results.ts";
import { NO_ROOM, type UpdateResult } from "../node/state/sessions.ts";
import { updateBytes } from "../node/state/sizes.ts";
import type { ChainView } from "./chain_view.ts";
import { redirection, respond } from "./replies.ts";

const EXPIRED = "its session is no longer known, so nobody can tell whether it was applied before";
const CROWDED =
  `${NO_ROOM} are at work (the limit is ${MAX_SESSIONS_AT_WORK} sessions, or ${MAX_BYTES_AT_WORK} bytes ` +
  "with their results): open a new session in a few seconds";
const LATE = "no quorum has answered in time; the value may still be chosen";

/** A long queue is searched for late updates only so often, in milliseconds. */
const SWEEP_MS = 50;

/** How much of a result that is too long for a datagram is told, in bytes. As JSON it may take six times as many. */
const EXCERPT = { maxResultBytes: 9_000 };

/** Gets updates and removals of members chosen, and answers the clients that wait for them. */
export class Writes {
  /** Clients waiting until a member is removed, by request ID. */
  #removals = new Map<string, { readonly asker: Asker; readonly member: string; readonly deadlineMs: number }>();
  #deadlineTimerMs = Infinity;

  /** `node` is the node they ask. */
  constructor(readonly node: ChainView) {}

  /** Opens a session, unless there is too much to do. Nothing has been proposed yet, so a refusal costs nothing and leaves no doubt. */
  open(asker: Asker): void {
    const { node } = this;
    if (!node.idleSessions.hasRoom) return respond(node, asker, { result: "refused", reason: CROWDED });
    if (node.proposals.isCrowded) return respond(node, asker, { result: "refused", reason: this.#tooManyWait });
    const id = Math.floor(node.env.random() * 2 ** 52).toString(36);
    respond(node, asker, { result: "opened", session: [node.instanceNumber, id] });
  }

  get #tooManyWait(): string {
    const { name, proposals } = this.node;
    return `node ${name} has too many updates waiting (${proposals.size}): try again later, or ask another node`;
  }

  /** Proposes an update, unless it has been applied already. */
  propose(asker: Asker, { update, timeoutMs }: ProposeRequest): void {
    const { node } = this;
    const bytes = updateBytes(update);
    const reason = tooLarge(bytes, node.state.sessions.rules.maxCommandBytes);
    if (reason !== null) return respond(node, asker, { result: "refused", reason });
    const known = node.state.sessions.resultOf(update, node.instanceNumber);
    if (known !== null) return respond(this.node, asker, this.outcomeOf(known));
    const elsewhere = redirection(node, node.delegate);
    if (elsewhere !== null) return respond(this.node, asker, elsewhere);
    const deadlineMs = node.env.now() + timeoutMs;
    if (!node.proposals.add({ update, bytes, asker, deadlineMs })) {
      // This is no refusal, because another node may have proposed the update already.
      const text = this.#tooManyWait;
      return respond(this.node, asker, { result: "proposed", outcome: "unknown", instanceNumber: null, text });
    }
    node.offerSoon();
    this.#watchDeadline(deadlineMs);
  }

  /** An instance has applied these updates: answers the clients that wait for them. */
  applied(results: readonly UpdateResult[]): void {
    for (const result of results) {
      const proposal = this.node.proposals.settle(result);
      if (proposal === undefined) continue;
      const { address, requestId } = proposal.asker;
      const { outcome, instanceNumber, text } = this.outcomeOf(result);
      // This runs for each update, and `respond` takes longer because it copies results of any kind.
      this.node.out.respond(address, {
        result: "proposed",
        outcome,
        instanceNumber,
        text,
        requestId,
        node: this.node.name,
      });
    }
    if (this.#removals.size > 0) this.#reviewRemovals();
  }

  /** The node has caught up from a snapshot: answers the clients whose updates are in it. */
  skipped(): void {
    const { proposals, state, instanceNumber } = this.node;
    const known = proposals.all.map(({ update }) => state.sessions.resultOf(update, instanceNumber));
    this.applied(known.filter((result) => result !== null));
  }

  /** Sends all waiting clients to the node that can serve them. Their sessions prevent that an update is applied twice. */
  redirectAll(): void {
    if (this.node.proposals.size === 0) return;
    const elsewhere = redirection(this.node, this.node.delegate);
    if (elsewhere === null) return;
    for (const { asker } of this.node.proposals.handOver()) respond(this.node, asker, elsewhere);
  }

  /** Answers clients whose time is up. Called by the timer `deadline`. */
  expire(): void {
    const nowMs = this.node.env.now();
    this.#deadlineTimerMs = Infinity;
    for (const { asker } of this.node.proposals.expire(nowMs)) respond(this.node, asker, this.outcomeOfLate());
    for (const [requestId, { deadlineMs }] of this.#removals) if (deadlineMs <= nowMs) this.#removals.delete(requestId);
    const { nextDeadlineMs, size } = this.node.proposals;
    if (nextDeadlineMs === null) return;
    this.#watchDeadline(size > SHORT_QUEUE ? Math.max(nextDeadlineMs, nowMs + SWEEP_MS) : nextDeadlineMs);
  }

  /** The answer to a client whose update has this result. */
  protected outcomeOf({ applied, expired, result, instanceNumber }: UpdateResult): ProposedResult {
    if (expired) return { result: "proposed", outcome: "unknown", instanceNumber: null, text: EXPIRED };
    return {
      result: "proposed",
      outcome: applied ? "chosen" : "not_chosen",
      instanceNumber,
      text: !applied && result === NO_ROOM ? CROWDED : answerable(result ?? null),
    };
  }

  /** The answer to a client whose time is up. The accept may still be on its way. */
  protected outcomeOfLate(): ProposedResult {
    return { result: "proposed", outcome: "unknown", instanceNumber: null, text: LATE };
  }

  /** Has a member removed, and answers when it has left the list. */
  remove(asker: Asker, { requestId, member, memory, timeoutMs }: RemoveRequest): void {
    const { node, node: { state: { members } } } = this;
    const elsewhere = redirection(node, node.delegate);
    const change = { kind: "remove", name: member, instead: memory ?? OPEN_SEAT } as const;
    if (members.allows(change)) {
      if (elsewhere !== null) return respond(this.node, asker, elsewhere);
      node.proposals.addChange(change);
      node.offerSoon();
    } else if (members.find(member) !== undefined) {
      const reason = members.names.length === 1 ? "it is the only member" : "another memory has its seat by now";
      return respond(this.node, asker, { result: "refused", reason: `node ${member} cannot be removed: ${reason}` });
    }
    this.#removals.set(requestId, { asker, member, deadlineMs: node.env.now() + timeoutMs });
    this.#reviewRemovals();
  }

  #reviewRemovals(): void {
    const { state: { members } } = this.node;
    for (const [requestId, { asker, member }] of this.#removals) {
      if (members.find(member) !== undefined) continue;
      this.#removals.delete(requestId);
      const instanceNumber = members.changedAt(member);
      respond(this.node, asker, { result: "proposed", outcome: "chosen", instanceNumber, text: null });
    }
  }

  /** One timer serves all deadlines. It is set to the earliest one. */
  #watchDeadline(deadlineMs: number): void {
    if (this.#deadlineTimerMs <= deadlineMs) return;
    this.#deadlineTimerMs = deadlineMs;
    this.node.out.setTimer("deadline", Math.max(deadlineMs - this.node.env.now(), 0));
  }
}

/** Returns the result of an update, or its beginning if it does not fit into a datagram. */
function answerable(result: string | null): string | null {
  return result === null || jsonBytes(result) <= MAX_ANSWER_BYTES ? result : rememberedResult(result, EXCERPT);
}
