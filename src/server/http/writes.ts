// Turns the writes of the native routes into steps, which is the form in which they are checked.
import type { KvWriteOutcome, ProposeOutcome } from "../../client/client.ts";
import { encodeValue } from "../../client/kv/encoding.ts";
import { withoutFailedStep } from "../../protocol/result_text.ts";
import type { Step } from "../../store/steps.ts";
import type { Access } from "./access/access.ts";
import type { Condition } from "./entity_tags.ts";

/** `store` holds the options of a write that is sent as a transaction. */
export type Write =
  | { readonly value: string | null; readonly store: null }
  | {
    readonly value: string | Uint8Array | null;
    readonly store: { readonly ifRevision?: number; readonly ttlMs?: number; readonly lease?: string };
  };

/** `condition` applies to a plain write, and `ifRevision` to the others. */
export function writeKey(
  access: Access,
  key: string,
  { value, store }: Write,
  timeoutMs: number,
  condition: Condition,
  ifRevision?: number,
): Promise<ProposeOutcome> {
  if (store === null) {
    return access.propose(
      { key, value },
      ({ client }) => client.propose(value, { key, timeoutMs, ...condition, ...access.callOptions }),
    );
  }
  const { ttlMs, ...fields } = { ...store, ...(ifRevision !== undefined && { ifRevision }) };
  if (value === null) return writeSteps(access, [{ ...fields, op: "delete", key }], timeoutMs);
  const set = { ...fields, op: "set", key, ...encodeValue(value) } as const;
  if (ttlMs === undefined) return writeSteps(access, [set], timeoutMs);
  const lease = crypto.randomUUID();
  return writeSteps(access, [{ ttlMs, endsWhenEmpty: true, op: "grant", lease }, { ...set, lease }], timeoutMs);
}

/**
 * Applies steps that a route has built, so a failure names no step. If the first step is a grant, the outcome includes
 * its lease.
 */
export async function writeSteps(access: Access, steps: readonly Step[], timeoutMs: number): Promise<KvWriteOutcome> {
  const outcome = await access.write(steps, ({ client }, steps) => client.kv.txn(steps, { timeoutMs }));
  if (outcome.outcome === "chosen" && steps[0]?.op === "grant") return { ...outcome, lease: steps[0].lease };
  if (outcome.outcome !== "not_chosen") return outcome;
  const { failedStep, reason, ...rest } = outcome;
  return { ...rest, reason: failedStep === undefined ? reason : withoutFailedStep(reason) };
}
