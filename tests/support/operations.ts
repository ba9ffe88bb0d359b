// Builds updates, operations and entries from what a client would send.
import { updateOf } from "../../src/node/execution/updates.ts";
import type { ClientUpdate } from "../../src/protocol/requests.ts";
import type { Entry } from "../../src/store/entry.ts";
import type { Operation, Outcome, Put, Update } from "../../src/store/operations.ts";
import { assertEquals } from "../assert.ts";

/** Converts an update as the node that receives it does. */
export function converted(given: ClientUpdate, hasMachine = false, token?: string): Update {
  const update = updateOf(given, hasMachine, token);
  if ("result" in update) throw new Error(update.reason);
  return update;
}

/** Without a state machine, each update is an operation. */
export function operationOf(given: ClientUpdate): Operation & Update {
  return converted(given) as Operation & Update;
}

export function entryOf(...updates: ClientUpdate[]): Entry {
  return { operations: updates.map(operationOf) };
}

export function assertApplied(outcome: Outcome): void {
  assertEquals(outcome.kind, "applied", outcome.kind === "refused" ? outcome.text : undefined);
}

/** Returns the puts among the operations of an entry. */
export function putsOf(entry: Entry | null | undefined): Put[] {
  return (entry?.operations ?? []).filter((operation) => operation.kind === "put");
}
