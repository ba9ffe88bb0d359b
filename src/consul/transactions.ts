// `/v1/txn`
import type { KvEntry } from "../client/client.ts";
import { bodyOf, RequestError, validate } from "../http/requests.ts";
import { json, notAllowed } from "../http/responses.ts";
import type { StoreOptions } from "../http/store.ts";
import type { Route } from "../http/store_routes.ts";
import { MAX_KEY_UNITS } from "../state/limits.ts";
import { anything, listOf, oneOf, record, text } from "../wire/shapes.ts";
import { revision } from "../wire/store_shapes.ts";
import { execute, type Operation } from "./operations.ts";
import { flagsToJson, pairOf, parseBody, read, resultsTooLarge, type View } from "./protocol.ts";

const MAX_OPERATIONS = 128;
/** Bounds the search for a common prefix. A shorter one only reads more of a store without a quota. */
const MAX_PREFIX_LENGTH = 100;
/** Operations may repeat a key, so the limit on one read does not bound the results. */
const MAX_RESULTS_LENGTH = 4_000_000;
const READS = ["get", "get-tree", "check-index", "check-session", "check-not-exists"];
const SETS = ["set", "cas", "lock", "unlock"];
const VERBS = oneOf(...READS, ...SETS, "delete", "delete-cas", "delete-tree");

const FIELDS = record(
  { verb: VERBS },
  { key: text(), value: text(), flags: text(), index: revision, session: text() },
  "remove",
);
const OPERATIONS = listOf(record({}, { kv: FIELDS, node: anything, service: anything, check: anything }));
type Fields = Partial<Omit<Operation, "value">> & { readonly verb: string; readonly value?: string };

export const transactionRoute: Route = async (options, request, _url, refusal) => {
  if (request.method !== "PUT") return notAllowed("PUT");
  const operations = operationsOf(parseBody(await bodyOf(request)));
  if (operations.every(({ verb }) => READS.includes(verb))) return await readAll(options, operations);
  if (refusal !== null) return refusal;
  const outcome = await execute(options, operations);
  if (outcome.outcome === "not_chosen") {
    return json(409, { Results: null, Errors: [{ OpIndex: outcome.failedStep, What: outcome.reason }] });
  }
  // The store returns only the revision, so each result has just the fields that follow from its operation.
  const Results = operations.flatMap(({ verb, key: Key, flags, index, session }): object[] => {
    if (verb === "check-index") return [{ KV: { Key, Value: null, ModifyIndex: index } }];
    if (verb === "check-session") return [{ KV: { Key, Value: null, Session: session } }];
    if (!SETS.includes(verb)) return [];
    const holder = verb === "lock" && { Session: session };
    return [{ KV: { Key, Value: null, Flags: flagsToJson(flags), ...holder, ModifyIndex: outcome.revision } }];
  });
  return json(200, { Results, Errors: null });
};

function operationsOf(body: unknown): Operation[] {
  const given = validate<{ kv?: Fields }[]>("transaction", OPERATIONS, body);
  if (given.length > MAX_OPERATIONS) {
    throw new RequestError(`the transaction has ${given.length} operations, and ${MAX_OPERATIONS} is the limit`, 413);
  }
  return given.map(({ kv, ...others }) => {
    if (Object.keys(others).length > 0) {
      throw new RequestError("paxos supports only KV operations in transactions", 501);
    }
    if (kv === undefined || (!kv.key && !kv.verb.endsWith("-tree"))) throw new RequestError("Must provide key");
    try {
      return { key: "", flags: "0", index: 0, session: "", ...kv, value: Uint8Array.fromBase64(kv.value ?? "") };
    } catch {
      throw new RequestError("a Value is not base64: encode it");
    }
  });
}

/** One read of these parts of their common prefix sees all keys at the same point in time. */
function readAll(options: StoreOptions, operations: readonly Operation[]): Promise<Response> {
  const common = [...operations[0]?.key ?? ""].slice(0, MAX_PREFIX_LENGTH);
  while (!operations.every(({ key }) => key.startsWith(common.join("")))) common.pop();
  const viewId = JSON.stringify(operations.map(({ verb, key, index, session }) => [verb, key, index, session]));
  const within = operations.filter(({ key }) => key.length <= MAX_KEY_UNITS)
    .map(({ verb, key }) => [key, verb === "get-tree"] as const);
  return read(options, {
    key: common.join(""),
    prefix: true,
    keysOnly: operations.every(({ verb }) => verb.startsWith("check")),
    page: { within },
    viewId,
    render: ({ entries }) => evaluate(operations, entries),
  });
}

function evaluate(operations: readonly Operation[], entries: readonly KvEntry[]): View {
  const results: string[] = [];
  let length = 0;
  for (const [OpIndex, operation] of operations.entries()) {
    const { verb, key } = operation;
    const found = entries.filter((entry) =>
      verb === "get-tree" ? entry.key !== "" && entry.key.startsWith(key) : entry.key === key
    );
    const problem = problemOf(operation, found[0]);
    if (problem !== null) {
      const Errors = [{ OpIndex, What: `key ${JSON.stringify(key)} ${problem}` }];
      return { status: 409, body: JSON.stringify({ Results: null, Errors }) };
    }
    for (const entry of found) {
      const result = JSON.stringify({ KV: { ...pairOf(entry), ...(verb.startsWith("check") && { Value: null }) } });
      results.push(result);
      length += result.length;
    }
    if (length > MAX_RESULTS_LENGTH) throw resultsTooLarge();
  }
  return { status: 200, body: `{"Results":[${results.join()}],"Errors":null}` };
}

function problemOf({ verb, index, session }: Operation, entry: KvEntry | undefined): string | null {
  if (verb === "get-tree") return null;
  if (verb === "check-not-exists") return entry === undefined ? null : "exists";
  if (entry === undefined) return "doesn't exist";
  if (verb === "check-index" && entry.revision !== index) return `has index ${entry.revision}, not ${index}`;
  return verb === "check-session" && (entry.lease ?? "") !== session ? "is not held by that session" : null;
}
