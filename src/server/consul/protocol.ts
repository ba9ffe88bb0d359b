// The conventions that all of Consul's routes share: indexes, blocking queries, errors and JSON.
import type { KvEntry, KvStep, KvWriteOutcome } from "../../client/client.ts";
import { encodeValue } from "../../client/kv/encoding.ts";
import { type HttpRequest, parseDuration, parseJson, parseNumber, RequestError, validate } from "../http/requests.ts";
import { isFinal, readWhenFinal } from "../http/node_view.ts";
import { type Body, HttpResponse, withBody } from "../http/responses.ts";
import {
  CUT_OFF,
  type KeyQuery,
  type ReadFailure,
  readKeys,
  type StoreOptions,
  TIMEOUT_MS,
  TOO_MANY_POLLS,
  type Wait,
} from "../http/store.ts";
import { steps as stepsShape } from "../../protocol/wire/store_shapes.ts";
import type { Access } from "../http/access/access.ts";
import type { Step } from "../../store/steps.ts";
import { hasMoreParts } from "../../common/json.ts";

const DEFAULT_WAIT_MS = 5 * 60_000;
const MAX_WAIT_MS = 10 * 60_000;

/** The answer to a read. A string is JSON. */
export interface View {
  readonly status: number;
  readonly body: Body | ReadableStream<Uint8Array> | null;
}

/** Returns the parameters of a blocking query; `null` if the request is not one. */
export function waitOf(request: HttpRequest, query: URLSearchParams): Wait | null {
  if (!query.has("index") && !query.has("wait")) return null;
  const after = parseNumber("?index", query.get("index") || "0");
  const timeoutMs = parseDuration("?wait", query.get("wait") || "0") || DEFAULT_WAIT_MS;
  return after === 0
    ? null
    : { after, timeoutMs: Math.min(timeoutMs, MAX_WAIT_MS), signal: request.signal, user: request.user };
}

/** Go's client retries a failed read several times before it gives up its lock, so each must fail fast. */
export async function requireQuorum({ quorum }: StoreOptions): Promise<void> {
  if (quorum.isCutOff && await quorum.staysCutOff()) throw failureOf(CUT_OFF);
}

/** Reads keys, linearizably unless the query is `local`. `stream` sends a list that is too large for one read. */
export async function read(
  options: StoreOptions,
  given: KeyQuery<View>,
  wait: Wait | null = null,
  stream?: () => Promise<HttpResponse>,
): Promise<HttpResponse> {
  if (!given.local && options.quorum.isCutOff) await requireQuorum(options);
  const query: KeyQuery<View | null> = stream && given.prefix ? { ...given, whenTooLarge: null } : given;
  let found = await readKeys(options, query, wait);
  if (found === "busy") throw new RequestError(TOO_MANY_POLLS, 500);
  if (wait?.signal.aborted) throw new RequestError("the client disconnected", 500);
  // Reading again keeps a node that was cut off meanwhile from confirming an old value.
  if (found === "timeout") found = await readKeys(options, query);
  if (found.outcome === "refused" && found.cause === "too_large") throw resultsTooLarge();
  if (found.outcome !== "value") throw failureOf(found);
  return found.view === null ? await stream!() : respond(found.view, found.revision);
}

/** Ignoring a namespace or partition would mix the keys of different tenants. */
export function refuseTenant(source: string, tenant: unknown): void {
  if (tenant && tenant !== "default") {
    throw new RequestError(`paxos does not support ${source}: use a key prefix instead`);
  }
}

export function resultsTooLarge(): RequestError {
  return new RequestError("the results are too large: read fewer keys at once, or use /v1/kv with ?recurse", 413);
}

export function respond({ status, body }: View, index: number): HttpResponse {
  const headers = { "x-consul-index": `${index}`, "x-consul-knownleader": "true", "x-consul-lastcontact": "0" };
  if (body === null) return new HttpResponse(status, null, headers);
  if (body instanceof ReadableStream) {
    return new HttpResponse(status, body, { ...headers, "content-type": "application/json" });
  }
  const type = typeof body === "string" ? "application/json" : "application/octet-stream";
  return withBody(status, body, { ...headers, "content-type": type });
}

/** Sent without a newline, because some clients compare the text. */
export function booleanResponse(value: boolean): HttpResponse {
  return withBody(200, `${value}`, { "content-type": "application/json" });
}

export type Committed = Extract<KvWriteOutcome, { outcome: "chosen" | "not_chosen" }>;

/** Returns only if the steps were chosen or one of their conditions failed, so that `false` is always definite. */
export async function commit(access: Access, steps: readonly KvStep[]): Promise<Committed> {
  const encoded = steps.map((step) => step.op === "set" ? { ...step, ...encodeValue(step.value) } : step);
  const valid = validate<Step[]>("operation", stepsShape, encoded);
  const outcome = await access.write(valid, ({ client }, steps) => client.kv.txn(steps));
  if (outcome.outcome === "chosen" || (outcome.outcome === "not_chosen" && outcome.failure !== undefined)) {
    return outcome;
  }
  throw failureOf(outcome);
}

export function failureOf(failure: ReadFailure | Exclude<KvWriteOutcome, { outcome: "chosen" }>): RequestError {
  if (failure.outcome === "unknown") return new RequestError(`the outcome is unknown: ${failure.reason}`, 500);
  // No retry can write these keys. Clients repeat a 500, and expect the JSON of a transaction with a 409.
  if (failure.code === "machine_key" || failure.code === "election_key") return new RequestError(failure.reason, 403);
  const status = failure.cause === "too_large" ? 413 : failure.cause === "no_room" ? 507 : 500;
  return new RequestError(failure.reason, status);
}

/** `JSON.rawJSON` is missing from TypeScript's library. */
const { rawJSON } = JSON as unknown as { rawJSON: (text: string) => unknown };

/** Flags have 64 bits, which a JavaScript number would round. */
export function flagsToJson(flags = "0"): unknown {
  // `rawJSON` makes the whole `stringify` several times slower.
  return flags === "0" ? 0 : rawJSON(flags);
}

/** What Consul shows of a key. */
export type Pair =
  & Pick<KvEntry, "key" | "bytes" | "flags" | "lease" | "lockIndex" | "createRevision" | "revision">
  & Partial<Pick<KvEntry, "text">>;

export function pairOf({ key, bytes, flags, lease, lockIndex = 0, createRevision, revision }: Pair): object {
  return {
    LockIndex: lockIndex,
    Key: key,
    Flags: flagsToJson(flags),
    Value: bytes.length === 0 ? null : bytes.toBase64(),
    Session: lease,
    CreateIndex: createRevision,
    ModifyIndex: revision,
  };
}

/** Ten times as many as the longest transaction has. The reviver takes microseconds for each. */
const MAX_BODY_PARTS = 20_000;

/** Parses JSON as Go does: names in any case, and `null` as absent. Names become lower case, and flags become text. */
export function parseBody(body: Uint8Array): unknown {
  if (hasMoreParts(new TextDecoder().decode(body), MAX_BODY_PARTS)) {
    throw new RequestError(`the body has more than ${MAX_BODY_PARTS} fields and elements: send fewer operations`, 413);
  }
  return parseJson(body, (name: string, value: unknown, context?: { source?: string }) => {
    if (/^(namespace|partition)$/i.test(name)) refuseTenant(name, value);
    if (typeof value === "number" && name.toLowerCase() === "flags") return context!.source;
    if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
    const fields = Object.entries(value).filter(([, field]) => field !== null);
    return Object.fromEntries(fields.map(([name, field]) => [name.toLowerCase(), field]));
  });
}

/** Calls `read`, which reads the node's state without a request, once no decision waits for its save. */
export async function whenFinal<T>({ client, name, node }: StoreOptions, read: () => T): Promise<T> {
  if (isFinal(node)) return read();
  return await readWhenFinal(node, () => client.status(name, { timeoutMs: TIMEOUT_MS }), (status) => {
    if (status !== null) return read();
    throw new RequestError(`node ${name} has not saved its state in time: check its disk, or ask another node`, 500);
  });
}
