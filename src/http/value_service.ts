import type { GetOutcome, PaxosClient, ProposeOutcome, RefusalCause } from "../client/client.ts";
import { jsonBytes, keyError, MAX_COMMAND_BYTES, tooLarge } from "../node/state/limits.ts";
import { ALL_VALUES } from "../node/state/values.ts";
import {
  type Condition,
  conditionAt,
  type Conditions,
  directCondition,
  matches,
  parseTags,
  tagOf,
} from "./entity_tags.ts";
import { outcomeToJson } from "./json.ts";
import { type LongPolls, MAX_LONG_POLLS } from "./long_polls.ts";
import { HEADERS, json, text, TRY_AGAIN, withBody } from "./responses.ts";

/** How long a read or a write may take, in milliseconds. */
const TIMEOUT_MS = 5000;
/** How long `?after=` waits for a change, in milliseconds. Proxies give up after 50 seconds (haproxy) or 60 (nginx). */
const LONG_POLL_MS = 45_000;

/** HTTP status codes for writes that were not chosen. */
const REFUSED: Readonly<Record<RefusalCause, number>> = {
  condition: 412,
  too_large: 413,
  no_room: 507,
  refused: 409,
  busy: 503,
};

export interface ValueOptions {
  readonly client: PaxosClient;
  /** The node that answers `?local`. */
  readonly name: string;
  readonly polls: LongPolls;
  /** Aborts when the node stops. */
  readonly stopping: AbortSignal;
}

/**
 * The key-value HTTP API. A value's ETag is the instance that chose it. `If-Match` makes a write conditional, and `?after=` long-polls
 * for a change.
 */
export class ValueService {
  /** The last body of `/values`, and the ETag with which it was first served. */
  #all: { readonly text: string; readonly tag: string } | null = null;

  constructor(readonly options: ValueOptions) {}

  /** Handles `/value`, `/values` and `/values/NAME`. `refusal`, if set, is the response to any write. */
  answer(request: Request, refusal: Response | null): Response | Promise<Response> {
    const url = new URL(request.url);
    const key = keyOf(url.pathname);
    if (key === null) return text(404, "name a value, as in /values/primary");
    const invalid = key === ALL_VALUES ? null : keyError(key);
    if (invalid !== null) return text(400, invalid);
    const isRead = request.method === "GET" || request.method === "HEAD";
    if (isRead) return this.#read(key, url.searchParams, request);
    const isWrite = request.method === "PUT" || request.method === "DELETE";
    if (!isWrite || key === ALL_VALUES) {
      const allow = key === ALL_VALUES ? "GET, HEAD" : "GET, HEAD, PUT, DELETE";
      return text(405, `use one of ${allow}`, { allow });
    }
    return refusal ?? this.#write(key, request);
  }

  async #read(key: string, query: URLSearchParams, request: Request): Promise<Response> {
    const { headers } = request;
    const after = query.get("after")?.replace(/^"(.*)"$/, "$1") ?? null;
    if (after !== null && !/^\d{1,15}$/.test(after)) return text(400, "use the number of an instance, as in ?after=7");
    const isLocal = query.has("local");
    const found = after === null
      ? await this.options.polls.read(`get ${isLocal} ${key}`, () => this.#get(key, isLocal))
      : await this.#waitForChange(key, Number(after), isLocal, request.signal);
    if (found === "busy") return text(503, `this node has ${MAX_LONG_POLLS} long polls, which is the limit`, TRY_AGAIN);
    if (found === "timeout") return notModified(tagOf(Number(after)));
    if (found.outcome !== "value") {
      return found.outcome === "unknown" ? json(504, found) : json(503, found, TRY_AGAIN);
    }
    const { value, instanceNumber, nodeInstanceNumber } = found;
    // If there is no value, the client can use this number to wait for one.
    const latest = tagOf(instanceNumber ?? nodeInstanceNumber - 1);
    if (value === null) return text(404, "there is no value", { etag: latest });
    const etag = key === ALL_VALUES ? this.#tagOfAll(value, latest) : latest;
    const required = parseTags(headers.get("if-match"));
    if (required !== null && !(required && matches(required, etag))) return text(412, `the ETag is ${etag}`, { etag });
    const known = parseTags(headers.get("if-none-match"));
    if (known && matches(known, etag)) return notModified(etag);
    const type = key === ALL_VALUES ? "application/json" : "text/plain; charset=utf-8";
    return withBody(200, value, { "content-type": type, etag });
  }

  /** Keeps the ETag of `/values` stable while its content is unchanged. */
  #tagOfAll(text: string, latest: string): string {
    if (this.#all?.text !== text) this.#all = { text, tag: latest };
    return this.#all.tag;
  }

  #get(key: string, isLocal = false): Promise<GetOutcome> {
    const { client, name } = this.options;
    return client.get({ key, timeoutMs: TIMEOUT_MS, ...(isLocal && { local: true, node: name }) });
  }

  /** Waits for a change after instance `after` and returns the new value. */
  #waitForChange(
    key: string,
    after: number,
    isLocal: boolean,
    signal: AbortSignal,
  ): Promise<GetOutcome | "timeout" | "busy"> {
    return this.options.polls.until({
      ...(key === ALL_VALUES ? { key: "", prefix: true } : { key }),
      from: after + 1,
      readId: `get ${isLocal} ${key}`,
      read: () => this.#get(key, isLocal),
      isNew: (found, hasChanged) => {
        if (found.outcome !== "value") return true;
        // Answering with the client's own ETag would make it poll in a tight loop.
        if (key === ALL_VALUES) return this.#all?.text !== found.value || this.#all.tag !== tagOf(after);
        return hasChanged || (found.instanceNumber ?? Infinity) > after;
      },
      timeoutMs: LONG_POLL_MS,
      signal,
    });
  }

  async #write(key: string, request: Request): Promise<Response> {
    if (request.headers.has("content-range")) return text(400, "Content-Range is not supported: send the whole value");
    // Deno only starts to watch for a disconnect when the signal is first accessed.
    const { signal } = request;
    const conditions = conditionsOf(request.headers);
    if (typeof conditions === "string") return text(400, conditions);
    const value = request.method === "DELETE" ? null : await bodyOf(request);
    if (value === undefined) return text(400, "the value is not UTF-8 text: encode it, for example with base64");
    if (value !== null && value.length > MAX_COMMAND_BYTES) {
      return text(
        413,
        `the value has more than ${MAX_COMMAND_BYTES} bytes, which is the limit: send a shorter one, or a pointer to it`,
      );
    }
    const sizeError = tooLarge(jsonBytes({ value, key }));
    if (sizeError !== null) return text(413, sizeError);
    // A proxy may have timed out and retried on another node. Applying this copy could overwrite a later write.
    if (signal.aborted) return text(503, "the client disconnected", TRY_AGAIN);
    const outcome = await this.#propose(key, value, conditions);
    const body = outcomeToJson(value, outcome);
    if (outcome.outcome === "chosen") return json(200, body, { etag: tagOf(outcome.instanceNumber) });
    if (outcome.outcome === "unknown") {
      const reason = "this node was stopped; the value may still be chosen";
      return json(504, {
        ...body,
        node: outcome.node ?? this.options.name,
        ...(this.options.stopping.aborted && { reason }),
      });
    }
    const status = REFUSED[outcome.cause ?? "refused"];
    return json(status, body, status === 503 ? TRY_AGAIN : {});
  }

  async #propose(key: string, value: string | null, conditions: Conditions): Promise<ProposeOutcome> {
    const { client } = this.options;
    const deadlineMs = performance.now() + TIMEOUT_MS;
    const direct = directCondition(conditions);
    if (direct !== null) return await client.propose(value, { key, timeoutMs: TIMEOUT_MS, ...direct });
    // The cluster can only compare against one instance, so other conditions need a read followed by a compare-and-set.
    while (true) {
      const current = await this.#get(key);
      if (current.outcome !== "value") return { ...current, outcome: "not_chosen", cause: "busy", node: null };
      const condition: Condition | null = conditionAt(conditions, current);
      if (condition === null) {
        const reason = current.value === null
          ? "there is no value"
          : `the value is that of instance ${current.instanceNumber}`;
        return { outcome: "not_chosen", reason, cause: "condition", node: current.node };
      }
      const timeoutMs = deadlineMs - performance.now();
      const outcome = await client.propose(value, { key, timeoutMs, ...condition });
      const hasChanged = outcome.outcome === "not_chosen" && outcome.cause === "condition";
      if (!hasChanged || performance.now() >= deadlineMs) return outcome;
    }
  }
}

function notModified(etag: string): Response {
  return new Response(null, { status: 304, headers: { ...HEADERS, etag } });
}

/** Returns the key that a path names; `null` if the path is invalid. */
function keyOf(pathname: string): string | null {
  if (pathname === "/value") return "";
  if (pathname === "/values") return ALL_VALUES;
  try {
    const name = decodeURIComponent(pathname.replace(/^\/values?\//, ""));
    return pathname.startsWith("/values/") && name !== "" && name !== ALL_VALUES ? name : null;
  } catch {
    return null;
  }
}

/** Returns the conditions of a write, or explains which one is malformed. */
function conditionsOf(headers: Headers): Conditions | string {
  const [match, noneMatch] = [parseTags(headers.get("if-match")), parseTags(headers.get("if-none-match"))];
  if (match === undefined) return 'use the ETag of an earlier answer, as in If-Match: "7", or If-Match: *';
  if (noneMatch === undefined) return "use If-None-Match: * to write only if there is no value";
  return { match, noneMatch };
}

/** Reads the body, stopping once it exceeds the size limit. Returns `undefined` if it is not UTF-8. */
async function bodyOf(request: Request): Promise<string | undefined> {
  const { headers } = request;
  const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
  let value = "";
  try {
    // Streaming costs far more time and memory, so it is used only for bodies that may exceed the limit.
    const bytes = headers.has("transfer-encoding") ? Infinity : Number(headers.get("content-length") ?? Infinity);
    if (bytes <= MAX_COMMAND_BYTES) return decoder.decode(await request.arrayBuffer());
    for await (const chunk of request.body ?? []) {
      value += decoder.decode(chunk, { stream: true });
      if (value.length > MAX_COMMAND_BYTES) return value;
    }
    return value + decoder.decode();
  } catch (error) {
    if (error instanceof TypeError) return undefined;
    throw error;
  }
}
