import { type Outcome, type Refusal, REFUSALS, refused } from "./refusals.ts";
import type { Entry } from "./entry.ts";
import type { Command, CommandPlace } from "./state_machine.ts";
import { commandRefusal, overwritesElection } from "./conditions.ts";
import { type KeyAttributes, POSITIONS, revisionAt, type Row } from "./steps.ts";
import type { Store, StoredLease } from "./store.ts";
import { APPLIED, applyExpiry, applyUpdate, type Write } from "./transactions.ts";
import type { StoreLimits, Writer } from "./writer.ts";

/** Applies updates and the expiry of leases to the store. */
export class DirectWriter implements Writer {
  readonly takesCommands: boolean = false;
  revision = 0;

  constructor(readonly store: Store, readonly limits: StoreLimits) {}

  apply(update: Write, _place: CommandPlace, revision: number): Outcome {
    this.revision = revision;
    const outcome = applyUpdate(this, update);
    // `applyUpdate` would turn the error into a refusal.
    this.store.contents.assertSizes();
    return "text" in outcome ? refused(outcome) : outcome;
  }

  expire(expired: NonNullable<Entry["expired"]>, instanceNumber: number): void {
    this.revision = revisionAt(instanceNumber, POSITIONS - 1);
    applyExpiry(this, expired);
    this.store.contents.assertSizes();
  }

  row(key: string): Row | undefined {
    return this.store.rows.get(key);
  }

  keys(prefix: string): Iterable<string> {
    return this.store.keys(prefix);
  }

  refusal(command: Command): Refusal | null {
    return commandRefusal(command, this.store);
  }

  write(command: Command, attributes?: KeyAttributes): Outcome {
    const refusal = this.refusal(command);
    if (refusal !== null) return refused(refusal);
    const { key = "", value } = command;
    if (value !== null && overwritesElection(this, key, attributes?.flags)) return refused(REFUSALS.electionKey(key));
    this.store.write(command, this.revision, attributes);
    return APPLIED;
  }

  endLease(lease: StoredLease): void {
    this.store.endLease(lease, this.revision);
  }
}
