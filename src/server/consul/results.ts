// The results of a transaction, computed from the keys as they were before it.
import { encodeValue } from "../../client/kv/encoding.ts";
import { RequestError } from "../http/requests.ts";
import { compareKeys } from "../../common/key_order.ts";
import { CHECKS, DELETES, GETS, type Operation, SETS } from "./operations.ts";
import { flagsToJson, type Pair, pairOf, resultsTooLarge } from "./protocol.ts";
import { isSameContent } from "../../store/rows/row.ts";

/** Operations may repeat a key, so the limit on one read does not bound the results. */
const MAX_RESULTS_LENGTH = 4_000_000;
/** `PriorState` checks the size before a commit, but other writers may enlarge the keys meanwhile. */
const MAX_COMMITTED_LENGTH = 8 * MAX_RESULTS_LENGTH;
const NO_BYTES = new Uint8Array();

interface Results {
  readonly status: number;
  readonly body: string;
}

/** How the store has applied a transaction that writes. */
interface Commit {
  readonly revision: number;
  readonly keepsRevisions: boolean;
}

/** Each operation sees the writes before it. With `commit`, the store has already checked all conditions. */
export function resultsOf(operations: readonly Operation[], before: readonly Pair[], commit?: Commit): Results {
  const pairs = new Map(before.map((pair) => [pair.key, pair]));
  const results: string[] = [];
  let length = 0;
  for (const [index, operation] of operations.entries()) {
    const { verb, key } = operation;
    const problem = commit ? null : problemOf(operation, pairs.get(key));
    if (problem !== null) return failedAt(index, `key ${JSON.stringify(key)} ${problem}`);
    if (SETS.includes(verb)) pairs.set(key, written(operation, pairs.get(key), commit!));
    for (const pair of select(operation, pairs)) {
      if (DELETES.includes(verb)) {
        pairs.delete(pair.key);
        continue;
      }
      const result = JSON.stringify({ KV: pairOf(GETS.includes(verb) ? pair : { ...pair, bytes: NO_BYTES }) });
      results.push(result);
      length += result.length;
      if (!commit && length > MAX_RESULTS_LENGTH) throw resultsTooLarge();
      // Status 413 is not an option here, because it would claim that nothing was written.
      if (length > MAX_COMMITTED_LENGTH) {
        throw new RequestError("the transaction was applied, but read too much to send", 500);
      }
    }
  }
  return { status: 200, body: `{"Results":[${results.join()}],"Errors":null}` };
}

export function failedAt(OpIndex: number, What: string): Results {
  return { status: 409, body: JSON.stringify({ Results: null, Errors: [{ OpIndex, What }] }) };
}

/** For a transaction without gets whose prior state is unknown: only the fields that follow from the operations. */
export function partialResultsOf(operations: readonly Operation[], revision: number): Results {
  const Results = operations.flatMap(({ verb, key: Key, flags, index, session }): object[] => {
    if (verb === "check-index") return [{ KV: { Key, Value: null, ModifyIndex: index } }];
    if (verb === "check-session") return [{ KV: { Key, Value: null, Session: session } }];
    if (!SETS.includes(verb)) return [];
    const holder = verb === "lock" && { Session: session };
    return [{ KV: { Key, Value: null, Flags: flagsToJson(flags), ...holder, ModifyIndex: revision } }];
  });
  return { status: 200, body: JSON.stringify({ Results, Errors: null }) };
}

function select({ verb, key, flags, index, session }: Operation, pairs: ReadonlyMap<string, Pair>): Pair[] {
  if (verb.endsWith("-tree")) {
    const found = [...pairs.values()].filter((pair) => pair.key !== "" && pair.key.startsWith(key));
    return found.sort((a, b) => compareKeys(a.key, b.key));
  }
  const pair = pairs.get(key);
  if (pair !== undefined || verb !== "get-or-empty") return pair ? [pair] : [];
  // Consul echoes the operation.
  return [{ key, bytes: NO_BYTES, flags, ...(session && { lease: session }), createRevision: 0, revision: index }];
}

/** Mirrors the store's `set` step. */
function written({ verb, key, value, flags, session }: Operation, old: Pair | undefined, commit: Commit): Pair {
  const lease = verb === "lock" ? session : verb === "unlock" ? undefined : old?.lease;
  const isSame = old !== undefined && old.lease === lease && isSameContent(old, { flags }) && hasValue(old, value);
  if (isSame && commit.keepsRevisions) return old;
  return {
    key,
    bytes: value as Pair["bytes"],
    flags,
    ...(lease !== undefined && { lease }),
    lockIndex: (old?.lockIndex ?? 0) + Number(verb === "lock" && old?.lease !== session),
    createRevision: old?.createRevision ?? commit.revision,
    revision: commit.revision,
  };
}

/**
 * Compares the bytes and their stored form (text or binary), as the store does. A native client may have stored them in
 * the other form.
 */
function hasValue({ bytes, text }: Pair, value: Uint8Array): boolean {
  if (bytes.length !== value.length || !bytes.every((byte, at) => byte === value[at])) return false;
  const stored = encodeValue(value);
  return text === undefined || text === (stored.binary ? null : stored.value);
}

function problemOf({ verb, index, session }: Operation, pair: Pair | undefined): string | null {
  if (verb !== "get" && !CHECKS.includes(verb)) return null;
  if (verb === "check-not-exists") return pair === undefined ? null : "exists";
  if (pair === undefined) return "doesn't exist";
  if (verb === "check-index" && pair.revision !== index) return `has index ${pair.revision}, not ${index}`;
  return verb === "check-session" && (pair.lease ?? "") !== session ? "is not held by that session" : null;
}
