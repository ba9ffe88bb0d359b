// Converts what a client proposes into an `Update`. Nothing behind this file sees the client's form.
import { batchCommand, isCommand } from "../../machine/run/call.ts";
import type { ClientUpdate, RefusedResult } from "../../protocol/requests.ts";
import { LEASED_RESERVE_BYTES, RESERVED_KEYS, stepsTooLarge, tooLarge } from "../../store/limits.ts";
import type { Policy, Update } from "../../store/operations.ts";
import { REFUSALS } from "../../store/refusals.ts";
import { usesReserve } from "../../store/rows/row.ts";
import { updateBytes } from "../../store/sizes.ts";
import { NO_BATCHES } from "./replies.ts";

const BAD_BATCH = `a batch has the value ${batchCommand("ANY_ID")}, a session, and no other field`;
const BATCH_VALUE = /^\["\.batch","\w{1,16}"\]$/;

/** A full store must block no lock and no election. */
const LOCK_POLICY: Policy = { reserveBytes: LEASED_RESERVE_BYTES, reserveKeys: RESERVED_KEYS };

/** Returns the update, or why it is invalid. Beside a state machine, a plain value without a key is a command. */
export function updateOf(given: ClientUpdate, hasMachine: boolean, token?: string): Update | RefusedResult {
  const { session, key = "", value, expect, expectInstance, steps, quota, restores, range, idempotencyKey, batch } =
    given;
  if (idempotencyKey !== undefined && !isCommand(given)) return invalid("only a command can have an idempotency key");
  if (batch !== undefined) {
    if (!BATCH_VALUE.test(value ?? "") || Object.keys(given).length !== 3) return invalid(BAD_BATCH);
    if (!hasMachine) return { result: "refused", cause: "unsupported", reason: NO_BATCHES };
    return { kind: "batch", session, commands: batch, ...(token !== undefined && { token }) };
  }
  if (quota !== undefined) {
    return steps?.length
      ? invalid("a change of the quota can have no steps")
      : { kind: "quota", session, bytes: quota };
  }
  if (steps !== undefined) {
    // The reserve makes up for the row of a restore, whose keys may fill the store.
    const policy = (range !== undefined || steps.some(usesReserve)) && { policy: LOCK_POLICY };
    return { kind: "transaction", session, steps, ...(restores && { restores }), ...(range && { range }), ...policy };
  }
  if (idempotencyKey !== undefined && !hasMachine) {
    const { text, code } = REFUSALS.noIdempotency();
    return { result: "refused", cause: "refused", reason: text, code };
  }
  if (expect !== undefined || expectInstance !== undefined) {
    const conditions = {
      ...(expect !== undefined && { expect }),
      ...(expectInstance !== undefined && { expectInstance }),
    };
    return { kind: "put", session, key, value, ...conditions };
  }
  if (!hasMachine || key !== "" || value === null) return { kind: "put", session, key, value };
  // The token travels in the update, because another node may run it.
  const caller = { ...(token !== undefined && { token }), ...(idempotencyKey !== undefined && { idempotencyKey }) };
  return { kind: "command", session, text: value, ...caller };
}

function invalid(reason: string): RefusedResult {
  return { result: "refused", cause: "refused", reason, code: "invalid" };
}

/** Explains why the cluster cannot take this update; `null` if it can. The limit is on what the client has sent. */
export function sizeError(given: ClientUpdate): string | null {
  const bytes = updateBytes(given);
  return given.steps === undefined ? tooLarge(bytes) : stepsTooLarge(given.steps, bytes);
}
