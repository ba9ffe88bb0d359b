// Parses the bodies and query parameters of requests.
import { concat } from "../../system/platform/bytes.ts";
import { ignoreErrors } from "../../system/platform/errors.ts";
import { isDeeperThan } from "../../common/json.ts";
import { MAX_ARGUMENT_DEPTH, MAX_LEASE_MS, MAX_UPDATE_BYTES } from "../../store/limits.ts";
import type { Validator } from "../../protocol/wire/shapes.ts";
import { type HttpResponse, text } from "./responses.ts";

/** After an upload of this many milliseconds, its client may have given up. */
const LATE_MS = 20;

/** Looks headers up by their names in lower case. */
export type RequestHeaders = Pick<Headers, "get">;

/** The sender of a request, as seen by a handler that may have to wait, such as a long poll. */
export interface Requester {
  /** Who is charged for it: the name of a token, or one of the other users in shares.ts. */
  readonly user: string;
  /** Aborts when the client disconnects, and when it has been answered. */
  readonly signal: AbortSignal;
}

export interface HttpRequest extends Requester {
  readonly method: string;
  /** As the client sent it, with a scheme and a host before it. */
  readonly url: string;
  readonly headers: RequestHeaders;
  readonly body: AsyncIterable<Uint8Array> | null;
}

/** Ends a request with this status. The message is the body. */
export class RequestError extends Error {
  constructor(message: string, readonly status: number = 400, readonly headers: Readonly<Record<string, string>> = {}) {
    super(message);
  }
}

/** Turns a `RequestError` into its response, and rethrows any other error. */
export function responseTo(error: unknown): HttpResponse {
  if (error instanceof RequestError) return text(error.status, error.message, error.headers);
  throw error;
}

/** Reads the body, stopping once it exceeds the size limit. */
export async function bodyOf(request: HttpRequest, maxBytes: number = MAX_UPDATE_BYTES): Promise<Uint8Array> {
  if (request.headers.get("content-range") !== null) {
    throw new RequestError("Content-Range is not supported: send the whole value");
  }
  const beganMs = performance.now();
  let body: Uint8Array = new Uint8Array();
  let length = 0;
  for await (const part of request.body ?? []) {
    if (length + part.length > maxBytes) {
      const limit = `the value has more than ${MAX_UPDATE_BYTES} bytes, which is the limit`;
      throw new RequestError(`${limit}: send a shorter one, or a pointer to it`, 413);
    }
    // A list of the parts could take far more memory than their bytes.
    if (length === 0) body = part;
    else if (length + part.length > body.length) {
      body = concat([body.subarray(0, length), part, new Uint8Array(length)]);
    } else body.set(part, length);
    length += part.length;
  }
  if (performance.now() - beganMs < LATE_MS) return body.subarray(0, length);
  // A proxy may have timed out and retried on another node. Applying this copy could overwrite a later write.
  const { signal } = request;
  await new Promise((resolve) => setTimeout(resolve));
  if (signal.aborted) throw new RequestError("the client disconnected", 503);
  return body.subarray(0, length);
}

export function parseJson(body: Uint8Array, reviver?: Parameters<typeof JSON.parse>[1], source = "the body"): unknown {
  try {
    const json = new TextDecoder("utf-8", { fatal: true }).decode(body);
    if (!isDeeperThan(json, MAX_ARGUMENT_DEPTH)) return JSON.parse(json, reviver);
    throw new RequestError(`${source} is nested more than ${MAX_ARGUMENT_DEPTH} levels deep: send a flatter one`);
  } catch (error) {
    if (error instanceof RequestError) throw error;
    throw new RequestError(`${source} is not valid JSON: ${(error as Error).message}`);
  }
}

/** Throws unless the data has this shape. `name` begins the message. */
export function validate<T>(name: string, shape: Validator, data: unknown): T {
  const problem = shape(data);
  if (problem !== null) throw new RequestError(name + problem);
  return data as T;
}

/**
 * Returns an ETag as the node has sent it. A proxy that compresses an answer alters its tag: nginx makes it weak, while
 * Apache and Caddy append the encoding. The content is the same, so every tag that comes back must pass through here.
 */
export function originalTag(tag: string): string {
  return tag.replace(/^W\/|-(?:gzip|deflate|br|zstd)(?="?$)/g, "");
}

/** Parses a revision or index, which may be given as an ETag. */
export function parseNumber(name: string, text: string): number {
  const digits = /^("?)(\d{1,20})\1$/.exec(originalTag(text))?.[2];
  if (digits === undefined) throw new RequestError(`${name} must be a whole number from an earlier answer`);
  return Math.min(Number(digits), Number.MAX_SAFE_INTEGER);
}

const UNIT_MS = { ns: 1e-6, us: 1e-3, µs: 1e-3, ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** Parses a duration such as `1.5s` or `1h30m`, as Go writes them, into whole milliseconds. */
export function parseDuration(name: string, text: string): number {
  let ms = 0;
  const rest = text.replace(/(\d+(?:\.\d+)?|\.\d+)([nuµm]s|[smhd])/gy, (_, number, unit: keyof typeof UNIT_MS) => {
    ms += Number(number) * UNIT_MS[unit];
    return "";
  });
  if (text === "0" || (text !== "" && rest === "" && ms <= MAX_LEASE_MS)) return Math.ceil(ms);
  throw new RequestError(`${name} must be a duration with a unit, such as 30s, of at most a year`);
}

/** As on the command line, a bare number counts seconds. */
export function ttlOf(query: URLSearchParams): number {
  const ttlMs = parseDuration("?ttl", (query.get("ttl") ?? "").replace(/^[\d.]+$/, "$&s"));
  if (ttlMs === 0) throw new RequestError("?ttl must be positive, such as 30s");
  return ttlMs;
}

export function decodeKey(path: string): string | null {
  return path.includes("%") ? ignoreErrors(() => decodeURIComponent(path)) : path;
}
