import { MACHINE_TIMERS } from "../../machine/run/runtime_node.ts";
import { createRuntime, type MachineRuntime } from "../../machine/run/machine_runtime.ts";
import type { Timers } from "../context.ts";
import type { ClientAddress } from "../ports.ts";
import type { ClientRequest } from "../../protocol/requests.ts";
import type { OperationResult } from "../../store/operations.ts";
import type { ServingNode } from "./serving_node.ts";
import { Health } from "../status/health.ts";
import { Progress } from "../status/progress.ts";
import { RecentRefusals } from "../status/recent_refusals.ts";
import { AnswerBudget } from "./answer_budget.ts";
import { LeaseExpiry } from "./lease_expiry.ts";
import { respond } from "./replies.ts";
import { answerCreate } from "./administration.ts";
import { rejectIfUnavailable } from "./availability.ts";
import { ReadBarrier } from "./read_barrier.ts";
import { serveRead } from "./reads.ts";
import { Watchers } from "./watchers.ts";
import { Writes } from "./writes.ts";
import type { PeerMessage } from "../../protocol/messages.ts";

/**
 * The part of a node that serves clients: their writes, reads and watches, and the calls of the state machine.
 *
 * @internal
 */
export class Execution {
  readonly runtime: MachineRuntime | null;
  readonly writes: Writes;
  readonly reads: ReadBarrier;
  readonly watchers: Watchers;
  readonly leaseExpiry: LeaseExpiry;
  readonly budget: AnswerBudget;
  readonly health: Health;
  readonly progress: Progress;
  readonly refusals: RecentRefusals;

  readonly timers: Timers = {
    ...Object.fromEntries(MACHINE_TIMERS.map((name) => [name, () => this.runtime?.timerFired(name)])),
    sync: () => {
      this.runtime?.timerFired("sync");
      this.progress.review(null);
    },
    deadline: () => this.writes.expire(),
    predecessor: () => this.node.offerSoon(),
    poll: () => this.reads.timePasses(),
    expiry: () => this.leaseExpiry.schedule(),
    outvoted: () => this.watchers.handOver(),
    "live review": () => this.watchers.reviewQueries(),
    status: () => this.health.review(),
  };

  constructor(readonly node: ServingNode) {
    this.runtime = createRuntime(node);
    this.writes = node.createPiece(Writes, node);
    this.reads = node.createPiece(ReadBarrier, node);
    this.watchers = node.createPiece(Watchers, node);
    this.leaseExpiry = node.createPiece(LeaseExpiry, node);
    this.budget = new AnswerBudget(() => node.env.now());
    this.health = node.createPiece(Health, node);
    this.progress = new Progress(node, () => this.health.mayDecide);
    this.refusals = new RecentRefusals(() => node.env.now());
  }

  /** Dispatches a request. The response may be sent in a later step. */
  receive(address: ClientAddress, request: ClientRequest): void {
    const { node } = this;
    const requester = { address, requestId: request.requestId };
    if (rejectIfUnavailable(node, requester, request)) return;
    switch (request.operation) {
      case "open":
        return this.writes.open(requester, !this.health.isInTouch, request.renews);
      case "propose":
        return this.writes.propose(requester, request);
      case "get":
      case "list":
      case "leases":
        return serveRead(this, requester, request);
      case "watch":
        return this.watchers.add(requester, request);
      case "changes":
        return this.watchers.addForChanges(requester, request);
      case "status":
        // Only the host can test connections. It fills in this report.
        if (request.tcp) return respond(node, requester, { ...this.health.status(null), tcp: { links: [] } });
        return this.health.ask(requester, request.reach);
      case "explain": {
        const decision = node.replication.decisions.recall(request.instanceNumber);
        const members = node.replication.decisions.membersOf(request.instanceNumber);
        return respond(node, requester, {
          ...{ result: "explained", nodeInstanceNumber: node.instanceNumber, decision },
          ...(members !== null && { members }),
        });
      }
      case "create":
        return respond(node, requester, answerCreate(node, request));
      case "remove":
        return this.writes.remove(requester, request);
      case "advance":
        return this.writes.advance(requester, request);
    }
  }

  /** Handles the messages of peers that concern calls or waiting clients, and ignores the others. */
  receiveFromPeer(message: PeerMessage): void {
    if (message.type === "slow_run" || message.type === "overlong") this.runtime?.receive(message);
    // An answer to a poll may show that another node can serve the clients.
    else if (message.type === "position") this.redirectAll();
  }

  /** Notifies the handlers that an instance was applied. */
  applied(results: readonly OperationResult[]): void {
    this.watchers.applied();
    const { size } = this.node.replication.proposals;
    this.writes.applied(results);
    if (this.node.replication.proposals.size < size) this.progress.settled();
    this.leaseExpiry.review();
    this.reads.review();
    this.runtime?.advanced();
  }

  /** Notifies the handlers that the node started or installed a snapshot. */
  skipped(): void {
    this.watchers.skipped();
    const { size } = this.node.replication.proposals;
    this.writes.skipped();
    if (this.node.replication.proposals.size < size) this.progress.settled();
    this.leaseExpiry.review();
    this.reads.review();
    this.runtime?.review();
  }

  /** Redirects waiting clients to a node that can serve them, if there is one. */
  redirectAll(): void {
    this.writes.redirectAll();
    this.reads.redirectAll();
  }
}
