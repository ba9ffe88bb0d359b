import type { ClientAddress } from "../node/ports.ts";
import type { Asker } from "../node/pending_updates.ts";
import type { ClientRequest, ClientResult, ValueResult } from "../node/requests.ts";
import type { Service } from "../node/service.ts";
import type { UpdateResult } from "../node/state/sessions.ts";
import type { ChainView } from "./chain_view.ts";
import type { Health } from "./health.ts";
import type { Reads } from "./reads.ts";
import { respond, respondValue } from "./replies.ts";
import type { Watchers } from "./watchers.ts";
import { Writes } from "./writes.ts";

/** A node with all that answers clients. */
export interface ServingNode extends ChainView {
  /** Answers linearizable reads. */
  readonly reads: Reads;
  /** Tells clients about updates. */
  readonly watchers: Watchers;
  /** Reports the status of the node. */
  readonly health: Health;
}

/** Answers clients: gives each request to the part that can answer it, and tells the parts what happens to the chain. */
export class Clients implements Service {
  /** `node` is the node they ask. `writes` gets updates and removals chosen. */
  constructor(readonly node: ServingNode, readonly writes: Writes = new Writes(node)) {}

  /** Takes a request. The answer may come later. */
  receive(address: ClientAddress, request: ClientRequest): void {
    const { node } = this;
    const asker = { address, requestId: request.requestId };
    switch (request.operation) {
      case "open":
        return this.writes.open(asker);
      case "propose":
        return this.writes.propose(asker, request);
      case "get":
        if (request.local) return respondValue(node, asker, request.key ?? "", "local");
        return node.reads.begin(asker, request.key ?? "", node.env.now() + request.timeoutMs);
      case "watch":
        return node.watchers.add(asker, request);
      case "status":
        return node.health.ask(asker, request.reach);
      case "explain": {
        const decision = node.decisions.recall(request.instanceNumber);
        const members = node.decisions.membersOf(request.instanceNumber);
        return respond(node, asker, {
          ...{ result: "explained", nodeInstanceNumber: node.instanceNumber, decision },
          ...(members !== null && { members }),
        });
      }
      case "remove":
        return this.writes.remove(asker, request);
    }
  }

  // What happens to the chain.

  /** Whether a read waits for the decision of the current instance. */
  get wantDecision(): boolean {
    return this.node.reads.wantDecision;
  }

  /** A message from this peer has arrived. */
  heard(peer: string): void {
    this.node.health.heard(peer);
  }

  /** An instance was applied, with these results. */
  applied(results: readonly UpdateResult[]): void {
    this.node.watchers.applied(results);
    this.writes.applied(results);
    this.node.reads.review();
  }

  /** The node has started, or has caught up from a snapshot. */
  skipped(): void {
    this.node.watchers.skipped();
    this.writes.skipped();
    this.node.reads.review();
  }

  /** Sends clients that wait here to the node that can serve them, if there is one. */
  redirectAll(): void {
    this.writes.redirectAll();
    this.node.reads.redirectAll();
  }

  /** A timer has gone off. */
  timerFired(name: string): void {
    if (name === "deadline") this.writes.expire();
    if (name === "poll") this.node.reads.timePasses();
    if (name === "status") this.node.health.review();
  }

  // For programs that use these parts through the clients.

  /** @deprecated Use `node.out.respond`. */
  respond(asker: Asker, result: ClientResult): void {
    respond(this.node, asker, result);
  }

  /** @deprecated Use `node.reads.begin`, or `node.out.respond`. */
  respondValue(asker: Asker, key: string, read: ValueResult["read"]): void {
    respondValue(this.node, asker, key, read);
  }

  /** @deprecated Use `writes.expire`. */
  expire(): void {
    this.writes.expire();
  }
}
