import type { TimerName } from "../outbox.ts";
import type { ClientAddress } from "../ports.ts";
import { type ClientRequest, IN_PROCESS, UNGUARDED } from "../../protocol/requests.ts";
import type { Service } from "../service.ts";
import type { UpdateResult } from "../../store/sessions.ts";
import type { ChainView } from "./chain_view.ts";
import type { Health } from "../status/health.ts";
import type { LeaseExpiry } from "./lease_expiry.ts";
import { respond, respondValue } from "./replies.ts";
import { answerCreate } from "./administration.ts";
import { rejectIfUnavailable } from "./availability.ts";
import { respondToBatch } from "./batch_replies.ts";
import type { Reads } from "./reads.ts";
import { refuseUntilReceived, respondList } from "./store_replies.ts";
import type { Watchers } from "./watchers.ts";
import { Writes } from "./writes.ts";

/** A node with its client request handlers. */
export interface ServingNode extends ChainView {
  /** Answers linearizable reads. */
  readonly reads: Reads;
  /** Notifies watching clients of updates. */
  readonly watchers: Watchers;
  /** Reports the status of the node. */
  readonly health: Health;
  /** Ends overdue key leases. */
  readonly leaseExpiry: LeaseExpiry;
}

/** Routes client requests and chain events to the request handlers. */
export class Clients implements Service {
  /** `writes` handles updates and member removals; `node` provides the other handlers. */
  constructor(readonly node: ServingNode, readonly writes: Writes = new Writes(node)) {}

  /** Dispatches a request. The response may be sent in a later step. */
  receive(address: ClientAddress, request: ClientRequest): void {
    const { node } = this;
    const asker = { address, requestId: request.requestId };
    if (rejectIfUnavailable(node, asker, request)) return;
    switch (request.operation) {
      case "open":
        return this.writes.open(asker, !node.health.isInTouch, request.renews);
      case "propose":
        return this.writes.propose(asker, request);
      case "get": {
        const { key = "", batch, timeoutMs, token, after, atLeast = Infinity } = request;
        if (request.local && refuseUntilReceived(node, asker)) return;
        const reader = token !== undefined
          ? { ...asker, token }
          : IN_PROCESS in request
          ? { ...asker, isInProcess: true, isUnguarded: UNGUARDED in request }
          : asker;
        if (request.local && after !== undefined) return node.watchers.addQuery(reader, key, after, timeoutMs);
        const deadlineMs = node.env.now() + timeoutMs;
        if (!request.local && node.instanceNumber <= atLeast) return node.reads.begin(reader, batch ?? key, deadlineMs);
        if (batch !== undefined) return respondToBatch(node, reader, batch, "local", deadlineMs);
        return respondValue(node, reader, key, "local", deadlineMs);
      }
      case "list":
      case "leases":
        if (request.operation === "list" && request.local) return respondList(node, asker, request, "local");
        return node.reads.begin(asker, request, node.env.now() + request.timeoutMs);
      case "watch":
        return node.watchers.add(asker, request);
      case "changes":
        return node.watchers.addForChanges(asker, request);
      case "status":
        // Only the host can test connections. It fills in this report.
        if (request.tcp) return respond(node, asker, { ...node.health.status(null), tcp: { links: [] } });
        return node.health.ask(asker, request.reach);
      case "explain": {
        const decision = node.decisions.recall(request.instanceNumber);
        const members = node.decisions.membersOf(request.instanceNumber);
        return respond(node, asker, {
          ...{ result: "explained", nodeInstanceNumber: node.instanceNumber, decision },
          ...(members !== null && { members }),
        });
      }
      case "create":
        return respond(node, asker, answerCreate(node, request));
      case "remove":
        return this.writes.remove(asker, request);
      case "advance":
        return this.writes.advance(asker, request);
    }
  }

  // Chain events.

  /** Whether a read waits for the decision of the current instance. */
  get wantDecision(): boolean {
    return this.node.reads.wantDecision;
  }

  /** @internal */
  get isWatched(): boolean {
    return this.node.watchers.isWatched;
  }

  /** Records that a message arrived from this peer. */
  heard(peer: string): void {
    this.node.health.heard(peer);
  }

  /** Notifies the handlers that an instance was applied. */
  applied(results: readonly UpdateResult[]): void {
    this.node.watchers.applied();
    this.node.runtime.queries.live?.applied();
    const { size } = this.node.proposals;
    this.writes.applied(results);
    if (this.node.proposals.size < size) this.node.progress.settled();
    this.node.leaseExpiry.review();
    this.node.reads.review();
  }

  /** Notifies the handlers that the node started or installed a snapshot. */
  skipped(): void {
    this.node.watchers.skipped();
    this.node.runtime.queries.live?.skipped();
    const { size } = this.node.proposals;
    this.writes.skipped();
    if (this.node.proposals.size < size) this.node.progress.settled();
    this.node.leaseExpiry.review();
    this.node.reads.review();
  }

  /** Redirects waiting clients to a node that can serve them, if there is one. */
  redirectAll(): void {
    this.writes.redirectAll();
    this.node.reads.redirectAll();
  }

  /** @internal */
  leaveCluster(): void {
    this.writes.leaveCluster();
  }

  /** Dispatches a timer to the handler that owns it. */
  timerFired(name: string): void {
    const timer = name as TimerName;
    if (timer === "deadline") this.writes.expire();
    if (timer === "poll") this.node.reads.timePasses();
    if (timer === "expiry") this.node.leaseExpiry.schedule();
    if (timer === "outvoted") this.node.watchers.handOver();
    if (timer === "live review") this.node.watchers.reviewQueries();
    if (timer === "status") this.node.health.review();
    if (timer === "sync") this.node.progress.review(null);
  }
}
