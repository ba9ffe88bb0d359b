// Keeps a client's updates in the order of their calls (C22 in safety.md). An update names the one before it, and is
// refused unless that one is complete. The client then sends it again, so a refusal costs only time.
import { tryParse } from "../common/json.ts";
import type { EarlierUpdate, Invocation, Operation, Outcome, Rejection } from "./operations.ts";
import type { Refusal, RefusalCode } from "./refusals.ts";

/** The client repeats an update after the first two. The last comes before the check of its own predecessor. */
const INCOMPLETE: readonly RefusalCode[] = ["out_of_order", "unavailable", "sessions_full"];

/** A rejection keeps the predecessor, or the update's successors could pass that. */
export function rejectionOf({ session, after }: Pick<Rejection, "session" | "after">, refusal: Refusal): Rejection {
  return { kind: "rejection", session, ...(after && { after }), refusal };
}

export function predecessorOf(item: Operation | Invocation): EarlierUpdate | undefined {
  if (item.kind === "commit") return predecessorOf(item.call);
  return "after" in item ? item.after : undefined;
}

/** Returns whether this outcome of a predecessor lets its successor take effect. A batch must have run to its end. */
export function isComplete({ commands }: EarlierUpdate, outcome: Outcome | null): boolean {
  if (outcome?.kind === "refused") return commands === undefined && !INCOMPLETE.includes(outcome.code);
  if (outcome?.kind !== "applied") return false;
  // A faulty client may name any session, whose result need not be that of a batch.
  return commands === undefined || Object(tryParse(outcome.result ?? "")).length === commands;
}
