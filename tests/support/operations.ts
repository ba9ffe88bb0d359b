// Builds updates, operations and entries from what a client would send.
import { updateOf } from "../../src/node/execution/updates.ts";
import type { ClientUpdate } from "../../src/protocol/requests.ts";
import type { Entry } from "../../src/store/entry.ts";
import type { Operation, Update } from "../../src/store/operations.ts";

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
