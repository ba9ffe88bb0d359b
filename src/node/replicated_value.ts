import { PROTOCOL_VERSION } from "../store/protocol_version.ts";
import { Chain } from "./chain.ts";
import type { Entry } from "../store/entry.ts";
import { Clients } from "./execution/clients.ts";
import { Health } from "./status/health.ts";
import { LeaseExpiry } from "./execution/lease_expiry.ts";
import { Reads } from "./execution/reads.ts";
import { Watchers } from "./execution/watchers.ts";
import { AnswerBudget } from "./execution/answer_budget.ts";
import { Progress } from "./status/progress.ts";
import { RecentRefusals } from "./status/recent_refusals.ts";

/** A chain that answers clients: the base class of every node. */
export class ReplicatedValue extends Chain {
  /**
   * Lets a host refuse a class that was bundled with another release of the library.
   *
   * @internal
   */
  static readonly protocolVersion: number = PROTOCOL_VERSION;
  /**
   * Limits the rate of large answers.
   *
   * @internal
   */
  readonly budget: AnswerBudget = new AnswerBudget(() => this.env.now());
  /**
   * Detects stalls.
   *
   * @internal
   */
  readonly progress: Progress = new Progress(this, () => this.health.mayDecide);
  /**
   * Remembers the requests that were refused for lack of a resource.
   *
   * @internal
   */
  readonly refusals: RecentRefusals = new RecentRefusals(() => this.env.now());
  /**
   * Answers linearizable reads.
   *
   * @internal
   */
  readonly reads: Reads = new Reads(this);
  /**
   * Notifies watching clients of updates.
   *
   * @internal
   */
  readonly watchers: Watchers = new Watchers(this);
  /**
   * Reports the status of this node.
   *
   * @internal
   */
  readonly health: Health = new Health(this);
  /**
   * Ends overdue key leases.
   *
   * @internal
   */
  readonly leaseExpiry: LeaseExpiry = new LeaseExpiry(this);
  /**
   * Routes client requests to their handlers.
   *
   * @internal
   */
  override readonly clients: Clients = new Clients(this);

  /** Adds overdue key leases to the next entry. */
  override nextEntry(): Entry | null {
    return this.leaseExpiry.addTo(super.nextEntry());
  }

  /** Extends key leases after an outage. */
  override quorumAnswers(): void {
    super.quorumAnswers();
    this.leaseExpiry.quorumAnswers();
  }
}
