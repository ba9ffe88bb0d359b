// `LeaseExpiry` on a lone state, without messages or saves, so that tests can afford many leases.
import type { ServingNode } from "../../../src/node/execution/serving_node.ts";
import { LeaseExpiry } from "../../../src/node/execution/lease_expiry.ts";
import type { EntryDraft } from "../../../src/store/entry.ts";
import type { Operation } from "../../../src/store/operations.ts";
import type { ClientUpdate } from "../../../src/protocol/requests.ts";
import type { Step } from "../../../src/store/steps.ts";
import type { Store, StoredLease } from "../../../src/store/store.ts";
import { emptyState } from "../../support/states.ts";
import { assertApplied, converted } from "../../support/operations.ts";

/** A node whose proposals are all chosen, each after a millisecond. */
export class LeaseNode {
  readonly name = "A";
  readonly state = emptyState();
  readonly env = { now: () => this.nowMs };
  readonly out = { setTimer: (_name: string, delayMs: number) => this.#timerAtMs = this.nowMs + delayMs };
  readonly membership = { heartbeats: { roundTrips: { quorumMs: 1 } }, quorumCheck: { hasQuorum: true } };
  nowMs = 0;
  instanceNumber = 1;
  /** How often a lease was timed, in all and within one call. */
  visits = { total: 0, mostPerStep: 0 };
  /** Returns the update that clients are waiting for, if any. */
  pending: () => Omit<ClientUpdate, "session"> | null = () => null;
  expiry!: LeaseExpiry;
  #timerAtMs = Infinity;
  #updates = 0;

  constructor() {
    this.restart();
  }

  get store(): Store {
    return this.state.store;
  }

  offerSoon(): void {}

  restart(): void {
    const count = () => this.visits.total++;
    this.expiry = new class extends LeaseExpiry {
      protected override lifetimeOf(lease: StoredLease): number {
        count();
        return super.lifetimeOf(lease);
      }
    }(this as unknown as ServingNode);
    this.#timerAtMs = Infinity;
    this.review();
  }

  review(): void {
    this.step(() => this.expiry.review());
  }

  step(run: () => void): void {
    const before = this.visits.total;
    run();
    this.visits.mostPerStep = Math.max(this.visits.mostPerStep, this.visits.total - before);
  }

  /** Applies an entry without telling `expiry`, like a catch-up. */
  apply({ updates = [], ...rest }: EntryDraft): void {
    const entry = { ...rest, operations: updates as readonly Operation[] };
    for (const result of this.state.apply(entry, this.instanceNumber++)) assertApplied(result);
  }

  entryOf(command: Omit<ClientUpdate, "session">): EntryDraft {
    return { updates: [converted({ ...command, session: [0, "s", ++this.#updates] })] };
  }

  transact(steps: Step[]): void {
    this.apply(this.expiry.addTo(this.entryOf({ value: null, steps }))!);
    this.review();
  }

  /** Grants the leases `l0`, `l1` and so on, with one key each. */
  grant(count: number, ttlMs: number): void {
    for (let first = 0; first < count; first += 500) {
      const ids = Array.from({ length: Math.min(500, count - first) }, (_, index) => `l${first + index}`);
      this.transact(
        ids.flatMap((lease): Step[] => [{ op: "grant", lease, ttlMs }, { op: "set", key: lease, value: "v", lease }]),
      );
    }
  }

  run(ms: number): void {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs;) {
      if (this.nowMs >= this.#timerAtMs) {
        this.#timerAtMs = Infinity;
        this.step(() => this.expiry.schedule());
      }
      const command = this.pending();
      const entry = this.expiry.addTo(command && this.entryOf(command));
      this.nowMs = entry === null ? Math.min(this.#timerAtMs, endMs) : this.nowMs + 1;
      if (entry === null) continue;
      this.apply(entry);
      this.review();
    }
  }
}
