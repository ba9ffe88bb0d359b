// `/v1/txn`
import type { KvEntry } from "../client/client.ts";
import { bodyOf, RequestError, validate } from "../http/requests.ts";
import { json, notAllowed } from "../http/responses.ts";
import type { StoreOptions } from "../http/store.ts";
import type { Route } from "../http/store_routes.ts";
import { anything, listOf, oneOf, record, text } from "../wire/shapes.ts";
import { revision } from "../wire/store_shapes.ts";
import { execute, type Operation } from "./operations.ts";
import { flagsToJson, pairOf, parseBody, requireQuorum, respond, type View } from "./protocol.ts";
import { readTogether, resultsTooLarge } from "./snapshot_reads.ts";

const MAX_OPERATIONS = 128;
/** In base64, this is more than the bytes that may be read. */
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

async function readAll(options: StoreOptions, operations: readonly Operation[]): Promise<Response> {
  await requireQuorum(options);
  const id = JSON.stringify(["txn", operations.map(({ verb, key, index, session }) => [verb, key, index, session])]);
  const ranges = operations.map(({ verb, key }) => ({
    key,
    prefix: verb === "get-tree",
    keysOnly: verb.startsWith("check"),
  }));
  const { view, revision } = await options.polls.read(id, async () => {
    const { entries, revision } = await readTogether(options.client, ranges);
    return { view: evaluate(operations, entries), revision };
  });
  return respond(view, revision);
}

function evaluate(operations: readonly Operation[], entries: readonly (readonly KvEntry[])[]): View {
  const results: string[] = [];
  let length = 0;
  for (const [OpIndex, operation] of operations.entries()) {
    const { verb, key } = operation;
    const found = entries[OpIndex]!.filter((entry) => entry.key !== "");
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
