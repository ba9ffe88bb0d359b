// `/v1/txn`
import { bodyOf, RequestError, validate } from "../http/requests.ts";
import { type HttpResponse, notAllowed, text as textResponse } from "../http/responses.ts";
import type { StoreOptions } from "../http/store.ts";
import { anything, listOf, oneOf, record, text } from "../../protocol/wire/shapes.ts";
import { flags, revision } from "../../protocol/wire/store_shapes.ts";
import { CHECKS, DELETES, execute, GETS, type Operation, selectionOf, SETS } from "./operations.ts";
import { PriorState } from "./prior_state.ts";
import { parseBody, read } from "./protocol.ts";
import { failedAt, partialResultsOf, resultsOf } from "./results.ts";
import { readAs } from "./stale.ts";
import { withoutFailedStep } from "../../protocol/result_text.ts";
import type { Access, Route } from "../http/access/access.ts";

const MAX_OPERATIONS = 128;

const FIELDS = record(
  { verb: oneOf(...GETS, ...CHECKS, ...SETS, ...DELETES) },
  { key: text(), value: text(), flags: text(), index: revision, session: text() },
  "remove",
);
const OPERATIONS = listOf(record({}, { kv: FIELDS, node: anything, service: anything, check: anything }));
type Fields = Partial<Omit<Operation, "value">> & { readonly verb: string; readonly value?: string };

export const transactionRoute: Route = async (access, request, { searchParams: query }) => {
  if (request.method !== "PUT") return notAllowed("PUT");
  try {
    const operations = operationsOf(parseBody(await bodyOf(request)));
    const isRead = ({ verb }: Operation) => GETS.includes(verb) || CHECKS.includes(verb);
    const targetOf = ({ verb, key }: Operation) => ({ key, prefix: verb.endsWith("-tree") });
    const writes = operations.filter((operation) => !isRead(operation));
    const options = access.read(...operations.filter(isRead).map(targetOf));
    if (writes.length === 0) {
      return await readAs(options, query, null, (_, local) => readAll(options, operations, local));
    }
    access.expectWrite(...writes.map(targetOf));
    const { status, body } = await writeAll(access, options, operations);
    return textResponse(status, body, { "content-type": "application/json" });
  } catch (error) {
    if (!(error instanceof RequestError) || error.status !== 413) throw error;
    // OpenTofu splits its state into chunks when it finds "too large", and Vault looks for "is too large".
    throw new RequestError(`the transaction is too large: ${error.message}`, 413);
  }
};

/**
 * The store decides the outcome and returns only a revision. The results follow from the state just before that, which
 * comes from the history of changes. They lack `CreateIndex` and `LockIndex` if the history is overrun meanwhile, or if
 * this node has no quorum of its own or is receiving the store. A transaction with a `get` verb gets full results even
 * then, or a 500 that says whether it was applied.
 */
async function writeAll(access: Access, options: StoreOptions, operations: readonly Operation[]) {
  const hasGets = operations.some(({ verb }) => GETS.includes(verb));
  const prior = PriorState.fromCopy(options, operations) ??
    (hasGets ? await PriorState.fromRead(options, operations) : null);
  // Without the prior state, the results report the new index for every written key, so unchanged keys must get that
  // index too.
  const keepsRevisions = prior !== null;
  const outcome = await execute(access, operations, keepsRevisions);
  if (outcome.outcome === "not_chosen") {
    return failedAt(outcome.failedStep!, withoutFailedStep(outcome.reason));
  }
  const revision = outcome.revision!;
  const entries = await prior?.before(revision, outcome.node);
  if (entries) return resultsOf(operations, entries, { revision, keepsRevisions });
  if (!hasGets) return partialResultsOf(operations, revision);
  throw new RequestError("the transaction was applied, but no node can tell any more what it read", 500);
}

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
    // The results may echo these flags. Validate them now, because building the results must not fail after the commit.
    if (kv.verb === "get-or-empty") validate("Flags", flags, kv.flags ?? "0");
    try {
      return { key: "", flags: "0", index: 0, session: "", ...kv, value: Uint8Array.fromBase64(kv.value ?? "") };
    } catch {
      throw new RequestError("a Value is not base64: encode it");
    }
  });
}

function readAll(options: StoreOptions, operations: readonly Operation[], local: boolean): Promise<HttpResponse> {
  const { key, within } = selectionOf(operations);
  const viewId = JSON.stringify(operations.map(({ value: _, ...fields }) => fields));
  return read(options, {
    key,
    prefix: true,
    keysOnly: operations.every(({ verb }) => CHECKS.includes(verb)),
    local,
    page: { within },
    viewId,
    render: ({ entries }) => resultsOf(operations, entries),
  });
}
