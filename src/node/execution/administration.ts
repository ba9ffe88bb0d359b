import { invariant } from "../../paxos/chain/invariant.ts";
import { type MemberChange, UNFILLED_SEAT } from "../../store/members.ts";
import type { Poll } from "../membership/polls.ts";
import type { Requester } from "../replication/pending_updates.ts";
import type { AdvanceRequest, ClientResult, CreateRequest, RemoveRequest } from "../../protocol/requests.ts";
import type { ServingNode } from "./serving_node.ts";
import { redirection, respond } from "./replies.ts";

const MAX_REQUESTS = 64;
/** How long members have to show that they are alive, unless the request's timeout is too short for that. */
const MIN_POLL_MS = 1000;
/** On slow links, they have the time for this many retransmissions instead. */
const POLL_RESENDS = 4;

interface Task {
  readonly requester: Requester;
  readonly request: RemoveRequest | AdvanceRequest;
  readonly deadlineMs: number;
  readonly refuseAtMs: number;
  poll: Poll | null;
  /** From then on the request may take effect, so it can no longer be refused. */
  isProposed: boolean;
  /** Kept so that a retransmission cannot overturn a refusal. */
  answer: ClientResult | null;
}

/** Serves the operator's requests: removing a member, and moving the instance number forward. */
export class Administration {
  readonly #tasks = new Map<string, Task>();
  #isIdle = true;

  constructor(readonly node: ServingNode) {}

  receive(requester: Requester, request: RemoveRequest | AdvanceRequest): void {
    const { node, node: { env, membership: { heartbeats: { roundTrips } } } } = this;
    const known = this.#tasks.get(requester.requestId);
    if (known !== undefined && env.now() < known.deadlineMs) {
      return known.answer === null ? undefined : respond(node, requester, known.answer);
    }
    const evicted = known ?? (this.#tasks.size >= MAX_REQUESTS ? this.#tasks.values().next().value : undefined);
    if (evicted !== undefined) this.#forget(evicted);
    const pollMs = Math.min(Math.max(MIN_POLL_MS, POLL_RESENDS * roundTrips.resendMs), request.timeoutMs / 2);
    const times = { deadlineMs: env.now() + request.timeoutMs, refuseAtMs: env.now() + pollMs };
    const task: Task = { requester, request, ...times, poll: null, isProposed: false, answer: null };
    this.#tasks.set(requester.requestId, task);
    invariant(this.#tasks.size <= MAX_REQUESTS, "the operator's requests are bounded");
    this.#isIdle = false;
    this.review();
  }

  /** Advances the waiting requests. Call it when the replicated state has changed. */
  review(): void {
    if (this.#isIdle) return;
    for (const task of this.#tasks.values()) {
      const { request } = task;
      if (task.answer === null) {
        task.answer = request.operation === "remove" ? this.#remove(task, request) : this.#advance(task, request);
        invariant(!task.isProposed || task.answer?.result !== "refused", "a proposed removal is never refused");
        if (task.answer !== null) respond(this.node, task.requester, task.answer);
      }
      if (task.answer !== null) this.#endPoll(task);
      if (task.answer?.result === "redirected" || this.node.env.now() >= task.deadlineMs) this.#forget(task);
    }
    this.#isIdle = [...this.#tasks.values()].every(({ answer }) => answer !== null);
  }

  /** Ends the waiting requests with this answer. */
  answerAll(answer: ClientResult): void {
    for (const task of this.#tasks.values()) {
      if (task.answer !== null) continue;
      task.answer = answer;
      this.#endPoll(task);
      respond(this.node, task.requester, answer);
    }
  }

  #advance({ deadlineMs }: Task, { instanceNumber: target }: AdvanceRequest): ClientResult | null {
    const { node, node: { instanceNumber, replication: { instanceSkip } } } = this;
    if (instanceNumber >= target) return chosen(instanceNumber);
    const redirect = redirection(node, node.delegate);
    if (redirect !== null) return redirect;
    // Offering reviews the requests again on a node that is not master, so only a new target may trigger it.
    if (node.env.now() < deadlineMs && instanceSkip.request(target, deadlineMs)) node.offerSoon();
    return null;
  }

  #remove(task: Task, { member, memory, force = false }: RemoveRequest): ClientResult | null {
    const { node, node: { state: { members }, membership: { memberChanges } } } = this;
    const change: MemberChange = { kind: "remove", name: member, instead: memory ?? UNFILLED_SEAT };
    const isListed = members.find(member) !== undefined;
    if (!isListed && (task.isProposed || members.seatOf(member) === `removed ${memory}`)) {
      return chosen(members.changedAt(member));
    }
    if (task.isProposed) return this.#handOver(change);
    const cannot = (reason: string) => refused(`node ${member} cannot be removed: ${reason}`);
    if (isListed && !members.allows(change)) {
      return cannot(members.names.length === 1 ? "it is the only member" : "it has another storage ID by now");
    }
    const redirect = isListed ? redirection(node, node.delegate) : null;
    if (redirect !== null) return redirect;
    if (!isListed || !force) {
      const { answers } = task.poll ??= node.membership.polls.begin(() => this.review());
      const votes = (name: string) => members.isVoter(name, answers.get(name)?.voter ?? null);
      // This node may have missed the admission. An absence counts once a quorum knows of no later instance.
      const agrees = (name: string) => votes(name) && answers.get(name)!.instanceNumber <= node.instanceNumber;
      if (!isListed && members.hasQuorum(agrees)) return chosen(members.changedAt(member));
      if (!isListed || !memberChanges.keepsQuorum(change, votes)) {
        if (node.env.now() < task.refuseAtMs) return null;
        return cannot(this.#whyNoQuorum(member, votes));
      }
    }
    if (redirect !== null) return redirect;
    this.#endPoll(task);
    task.isProposed = true;
    memberChanges.add(change, task.deadlineMs, force);
    return null;
  }

  /**
   * Redirects a waiting removal to a master that has been elected meanwhile. The master may refuse it, so this node
   * withdraws its own copy, and waits while an accept of the current instance may carry one.
   */
  #handOver(change: MemberChange): ClientResult | null {
    const { node, node: { delegate, paxos: { proposer } } } = this;
    if (delegate === null || delegate !== node.leaseStatus().master) return null;
    const hasPrepared = proposer.proposalId !== null && !node.promisedEarlier;
    if (hasPrepared || proposer.accept !== null) return null;
    node.membership.memberChanges.withdraw(change);
    return redirection(node, delegate);
  }

  #whyNoQuorum(member: string, votes: (name: string) => boolean): string {
    const { name: self, state: { members } } = this.node;
    const silent = members.names.filter((name) => !votes(name)).join(", ");
    if (!members.hasQuorum(votes)) {
      return `node ${self} reaches no quorum (no vote from ${silent}): start those nodes, or see \`paxos doctor\``;
    }
    if (members.find(member) === undefined) return `node ${self} is behind the others: try again`;
    const remaining = members.names.filter((name) => name !== member).join(", ");
    return `the remaining members ${remaining} would have no quorum (no vote from ${silent}): ` +
      "repair or remove those first, or add --force to stop the cluster until they return";
  }

  #endPoll(task: Task): void {
    if (task.poll !== null) this.node.membership.polls.end(task.poll);
    task.poll = null;
  }

  #forget(task: Task): void {
    this.#endPoll(task);
    this.#tasks.delete(task.requester.requestId);
  }
}

/** Creates the cluster if that is possible now. The client repeats the request until it is. */
export function answerCreate(node: ServingNode, { memory }: CreateRequest): ClientResult {
  // A delayed request must not replace a cluster whose disks were lost since.
  if (memory === node.membership.voter.storageId) node.membership.bootstrap.create();
  if (node.state.clusterId !== undefined) return chosen(0);
  const [reason = node.membership.bootstrap.whyWaiting] = [
    ...node.membership.bootstrap.troubles,
    ...node.membership.machines.troubles,
  ];
  return refused(reason.text);
}

function chosen(instanceNumber: number): ClientResult {
  return { result: "proposed", outcome: "chosen", instanceNumber, text: null };
}

function refused(reason: string): Extract<ClientResult, { result: "refused" }> {
  return { result: "refused", reason, cause: "refused" };
}
