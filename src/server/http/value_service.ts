import type { GetOutcome, ProposeOutcome } from "../../client/client.ts";
import { encodeValue } from "../../client/kv/encoding.ts";
import { largeBytesOf, writeTimeoutMs } from "../../client/transport/timing.ts";
import { ALL_VALUES, keyError, tooLarge } from "../../store/limits.ts";
import {
  type Condition,
  conditionAt,
  type Conditions,
  conditionsOf,
  directCondition,
  instanceSeen,
  readResponse,
  tagOf,
  tagOfWrite,
} from "./entity_tags.ts";
import { mayBeForeign } from "./long_polls.ts";
import { allowHarmless } from "./parameters.ts";
import type { RequestTarget } from "./request_target.ts";
import type { HttpRequest, Requester } from "./requests.ts";
import { keyOf, writeOf } from "./value_requests.ts";
import { type Body, type HttpResponse, notAllowed, notModified, text, TRY_AGAIN } from "./responses.ts";
import { WITHOUT_BYTES } from "./slices.ts";
import {
  CUT_OFF,
  LONG_POLL_MS,
  readEntry,
  type ReadFailure,
  readFailureResponse,
  readOptions,
  type StoreOptions,
  TIMEOUT_MS,
  TOO_MANY_POLLS,
  writeResponse,
} from "./store.ts";
import { entryToJson } from "./store_json.ts";
import type { Access } from "./access/access.ts";
import { type Write, writeKey } from "./writes.ts";

/** The representations of a value. */
const TYPES = { text: "text/plain; charset=utf-8", binary: "application/octet-stream", json: "application/json" };
type Format = keyof typeof TYPES;

type Found =
  | ReadFailure
  | Omit<Extract<GetOutcome, { outcome: "value" }>, "value" | "read"> & {
    readonly value: Body | null;
    readonly revision?: number;
  };

type Source = { readonly key: string; readonly format: Format; readonly isLocal: boolean };

/**
 * How long a local poll waits for its node to reach the client's ETag. It may never do so, if that is from another
 * cluster.
 */
const CATCH_UP_MS = 1000;

/**
 * The key-value HTTP API. A value's ETag is the instance that chose it. `If-Match` makes a write conditional, and
 * `?after=` long-polls for a change.
 */
export class ValueService {
  /** The last body of `/values`, and the ETag with which it was first served. */
  #all: { readonly text: Body; readonly tag: string } | null = null;

  constructor(readonly options: StoreOptions) {}

  /** Handles `/value`, `/values` and `/values/NAME`. */
  answer(request: HttpRequest, url: RequestTarget, access: Access): HttpResponse | Promise<HttpResponse> {
    const key = keyOf(url.pathname);
    if (key === null) return text(404, "name a value, as in /values/primary");
    const invalid = key === ALL_VALUES ? null : keyError(key);
    if (invalid !== null) return text(400, invalid);
    const isRead = request.method === "GET" || request.method === "HEAD";
    if (isRead) {
      access.read({ key });
      return this.#read(key, url.searchParams, request);
    }
    const isWrite = request.method === "PUT" || request.method === "DELETE";
    if (key === ALL_VALUES) return notAllowed("GET, HEAD");
    if (!isWrite) return notAllowed("GET, HEAD, PUT, DELETE");
    access.expectWrite({ key });
    return this.#write(access, key, url.searchParams, request);
  }

  async #read(key: string, query: URLSearchParams, request: HttpRequest): Promise<HttpResponse> {
    // `/values` has only one representation.
    const format = key === ALL_VALUES ? "text" : query.has("binary") ? "binary" : query.has("json") ? "json" : "text";
    allowHarmless(query, "read", "after", "local", ...key === ALL_VALUES ? ["prefix", "recurse", "recursive"] : []);
    const after = query.has("after") ? instanceSeen(query.get("after")!) : undefined;
    if (after === null) return text(400, "use the number of an instance, as in ?after=7");
    const source: Source = { key, format, isLocal: query.has("local") };
    const found = await (after === undefined ? this.#sharedGet(source) : this.#poll(source, after, request));
    if (found === "busy") return text(503, TOO_MANY_POLLS, TRY_AGAIN);
    if (found === "timeout") return notModified(tagOf(after!));
    if (found.outcome !== "value") {
      return readFailureResponse(found, key === ALL_VALUES ? "or /values?prefix=&limit=1000" : undefined);
    }
    const { value, instanceNumber, nodeInstanceNumber } = found;
    // If there is no value, the client can use this number to wait for one.
    const latest = tagOf(instanceNumber ?? nodeInstanceNumber - 1);
    if (value === null) return text(404, "there is no value", { etag: latest });
    if (format === "text" && typeof value !== "string") {
      return text(406, "the value is binary: add ?binary", { etag: latest });
    }
    if (key === ALL_VALUES) return readResponse(request.headers, this.#tagOfAll(value, latest), value, TYPES.json);
    return readResponse(request.headers, latest, value, TYPES[format]);
  }

  /** Waits for a change since `after`, which is an ETag or the key's current revision. */
  async #poll(source: Source, after: number, requester: Requester): Promise<Found | "timeout" | "busy"> {
    const { node, stopping } = this.options;
    // On its own, a node cannot tell an instance that it has yet to learn from a revision or another cluster's ETag.
    const isAmbiguous = () => source.isLocal && source.key !== ALL_VALUES && after >= node.instanceNumber;
    let writtenAt = isAmbiguous() ? instanceOfRevision(after, await this.#sharedGet(source)) : null;
    if (writtenAt === null) {
      // If `after` is ambiguous, end the wait early enough to leave time for the quorum read below.
      let found = await this.#waitForChange(source, after, requester, LONG_POLL_MS - (isAmbiguous() ? TIMEOUT_MS : 0));
      // A node that has yet to learn the key's creation would report a deletion.
      if (source.isLocal && isMissingBefore(after, found) && await this.#catchesUp(source, after, requester)) {
        found = await this.#waitForChange(source, after, requester);
      }
      // After a 304 the client polls with the same `after`. If the cluster has not reached that instance, the client
      // would miss every change, so answer with the current value instead.
      if (
        found === "timeout" && isAmbiguous() && node.execution.health.isInTouch && !requester.signal.aborted &&
        !stopping.aborted
      ) {
        const current = await this.#sharedGet({ ...source, isLocal: false });
        if (current.outcome === "value" && after >= current.nodeInstanceNumber) return current;
      }
      writtenAt = instanceOfRevision(after, found);
      if (writtenAt === null) return found;
    }
    const found = await this.#waitForChange(source, writtenAt, requester);
    // Send the value instead of a 304: `after` may be a replaced cluster's ETag that equals the revision by chance.
    return found === "timeout" ? await this.#sharedGet(source) : found;
  }

  /** Returns whether the local copy soon includes instance `after`. */
  async #catchesUp(source: Source, after: number, requester: Requester): Promise<boolean> {
    const { node, polls } = this.options;
    const { signal, user } = requester;
    const isNew = () => node.instanceNumber > after;
    await polls.until({
      key: source.key,
      local: true,
      ...this.#reader(source),
      isNew,
      timeoutMs: CATCH_UP_MS,
      signal,
      user,
    });
    return isNew();
  }

  #reader({ key, format, isLocal }: Source): { readId: string; read: () => Promise<Found> } {
    return { readId: `get ${format} ${isLocal} ${key}`, read: () => this.#get(key, format, isLocal) };
  }

  #sharedGet(source: Source): Promise<Found> {
    const { readId, read } = this.#reader(source);
    return this.options.polls.read(readId, read);
  }

  /** Keeps the ETag of `/values` stable while its content is unchanged. */
  #tagOfAll(text: Body, latest: string): string {
    if (this.#all?.text !== text) this.#all = { text, tag: latest };
    return this.#all.tag;
  }

  async #get(key: string, format: Format, isLocal = false): Promise<Found> {
    const { options } = this;
    if (key === ALL_VALUES) return await options.client.getOrQuery({ key, ...readOptions(options, isLocal) });
    const found = await readEntry(options, key, isLocal, false, WITHOUT_BYTES);
    if (found.outcome !== "value") return found;
    const entry = found.entries[0] ?? null;
    const value = entry && (format === "json" ? `${JSON.stringify(entryToJson(entry))}\n` : entry.text ?? entry.bytes);
    return { ...found, value, instanceNumber: entry?.instanceNumber ?? null, revision: entry?.revision ?? 0 };
  }

  /** Waits for a change after instance `after` and returns the new value. */
  #waitForChange(
    source: Source,
    after: number,
    requester: Requester,
    timeoutMs: number = LONG_POLL_MS,
  ): Promise<Found | "timeout" | "busy"> {
    const { key, isLocal } = source;
    return this.options.polls.until({
      ...(key === ALL_VALUES ? { key: "", prefix: true } : { key }),
      from: after + 1,
      local: isLocal,
      ...this.#reader(source),
      isNew: (found, hasChanged) => {
        if (found.outcome !== "value") return true;
        // Answering with the client's own ETag would make it poll in a tight loop.
        if (key === ALL_VALUES) return this.#all?.text !== found.value || this.#all.tag !== tagOf(after);
        const { instanceNumber, nodeInstanceNumber } = found;
        const isForeign = mayBeForeign(after, nodeInstanceNumber, isLocal);
        // A missing key does not show when it was deleted, so it counts as new unless no instance has been decided
        // since `after`.
        if (instanceNumber === null) return hasChanged || nodeInstanceNumber - 1 !== after;
        return hasChanged || instanceNumber > after || (isForeign && instanceNumber !== after);
      },
      timeoutMs,
      signal: requester.signal,
      user: requester.user,
    }).then((found) => found === "cut_off" ? CUT_OFF : found);
  }

  async #write(access: Access, key: string, query: URLSearchParams, request: HttpRequest): Promise<HttpResponse> {
    const conditions = conditionsOf(request.headers);
    if (query.has("cas") && (conditions.match ?? conditions.noneMatch) !== null) {
      return text(400, "use either ?cas, or If-Match and If-None-Match");
    }
    const write = await writeOf(request, query);
    const value = typeof write.value === "string" ? write.value : null;
    const sizeError = tooLarge(largeBytesOf({ value, key }));
    if (sizeError !== null) return text(413, `${sizeError}. If escapes make it that large, add ?binary`);
    const outcome = await this.#propose(access, key, write, conditions);
    const headers: Record<string, string> = outcome.outcome === "chosen" ? { etag: tagOfWrite(outcome) } : {};
    return writeResponse(this.options, outcome, value, headers);
  }

  async #propose(access: Access, key: string, write: Write, conditions: Conditions): Promise<ProposeOutcome> {
    const { value, store } = write;
    const deadlineMs = performance.now() + writeTimeoutMs(value instanceof Uint8Array ? encodeValue(value) : value);
    const send = (condition: Condition, ifRevision?: number) =>
      writeKey(access, key, write, Math.ceil(deadlineMs - performance.now()), condition, ifRevision);
    const direct = directCondition(conditions);
    if (direct !== null && (store === null || Object.keys(direct).length === 0)) return await send(direct);
    // The cluster can only compare against one instance or revision, so other conditions need a read followed by a
    // compare-and-set.
    while (true) {
      const current = await this.#get(key, "binary");
      if (current.outcome !== "value") return { ...current, outcome: "not_chosen", cause: "busy", node: null };
      const condition: Condition | null = conditionAt(conditions, current);
      if (condition === null) {
        const reason = current.value === null
          ? "there is no value"
          : `the value is that of instance ${current.instanceNumber}`;
        const failed = { outcome: "not_chosen", reason, cause: "condition", node: current.node } as const;
        // Nothing is sent, but the attempt is logged.
        return await access.write([{ op: "check", key }], () => Promise.resolve(failed));
      }
      const outcome = await send(condition, current.revision);
      const hasChanged = outcome.outcome === "not_chosen" && outcome.cause === "condition" &&
        outcome.failure !== "no_lease";
      if (!hasChanged || performance.now() >= deadlineMs) return outcome;
    }
  }
}

/** Returns the instance of the value if `after` is its revision instead of an ETag; otherwise `null`. */
function instanceOfRevision(after: number, found: Found | string): number | null {
  return typeof found !== "string" && found.outcome === "value" && found.revision === after
    ? found.instanceNumber
    : null;
}

function isMissingBefore(instanceNumber: number, found: Found | string): boolean {
  return typeof found !== "string" && found.outcome === "value" && found.value === null &&
    found.nodeInstanceNumber <= instanceNumber;
}
