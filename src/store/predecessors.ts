// Keeps a client's updates in the order of their calls (C22 in safety.md). An update names the one before it, and is
// refused unless that one is complete. The client then sends it again, so a refusal costs only time.
import { tryParse } from "../common/json.ts";
import type { EarlierUpdate, Invocation, Operation, Outcome } from "./operations.ts";
import type { RefusalCode } from "./refusals.ts";

/** The refusals that arise only once an update has had its turn, and after which its client does not send it again. */
const FINAL_CODES: readonly RefusalCode[] = [
  "step",
  "mismatch",
  "machine",
  "machine_failed",
  "argument",
  "key_reused",
  "key_answered",
];

export function isFinalCode(code: RefusalCode): boolean {
  return FINAL_CODES.includes(code);
}

export function predecessorOf(item: Operation | Invocation): EarlierUpdate | undefined {
  if (item.kind === "commit") return predecessorOf(item.call);
  return "after" in item ? item.after : undefined;
}

/** Returns whether this outcome of a predecessor lets its successor take effect. A batch must have run to its end. */
export function isComplete({ commands }: EarlierUpdate, outcome: Outcome | null): boolean {
  if (outcome?.kind === "refused") return commands === undefined && isFinalCode(outcome.code);
  if (outcome?.kind !== "applied") return false;
  // A faulty client may name any session, whose result need not be that of a batch.
  return commands === undefined || Object(tryParse(outcome.result ?? "")).length === commands;
}
