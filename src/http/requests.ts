// Parses the bodies and query parameters of requests.
import { MAX_LEASE_MS, MAX_UPDATE_BYTES } from "../state/limits.ts";
import type { Shape } from "../wire/shapes.ts";
import { text } from "./responses.ts";

/** Ends a request with this status. The message is the body. */
export class RequestError extends Error {
  constructor(message: string, readonly status: number = 400, readonly headers: Readonly<Record<string, string>> = {}) {
    super(message);
  }
}

/** Turns a `RequestError` into its response, and rethrows any other error. */
export function responseTo(error: unknown): Response {
  if (error instanceof RequestError) return text(error.status, error.message, error.headers);
  throw error;
}

/** Reads the body, stopping once it exceeds the size limit. */
export async function bodyOf(request: Request, maxBytes: number = MAX_UPDATE_BYTES): Promise<Uint8Array> {
  const { headers } = request;
  if (headers.get("content-range") !== null) {
    throw new RequestError("Content-Range is not supported: send the whole value");
  }
  // Streaming costs far more time and memory, so it is used only for bodies that may exceed the limit.
  const length = headers.get("transfer-encoding") === null
    ? Number(headers.get("content-length") ?? Infinity)
    : Infinity;
  const upload: Upload = { request, signal: null };
  if (newUploads.push(upload) === 1) setImmediate(watchLateUploads);
  try {
    const body = await (length <= maxBytes ? request.bytes() : readStream(request, maxBytes));
    // A proxy may have timed out and retried on another node. Applying this copy could overwrite a later write.
    if (upload.signal?.aborted) throw new RequestError("the client disconnected", 503);
    return body;
  } finally {
    upload.request = null;
  }
}

interface Upload {
  /** `null` once the body is read. */
  request: Request | null;
  signal: AbortSignal | null;
}

/** The uploads that began in this turn of the event loop. */
const newUploads: Upload[] = [];

/** Deno starts to watch for a disconnect when the signal is first accessed. That costs as much as a whole read request. */
function watchLateUploads(): void {
  for (const upload of newUploads.splice(0)) upload.signal = upload.request?.signal ?? null;
}

async function readStream({ body }: Request, maxBytes: number): Promise<Uint8Array> {
  const chunks: Uint8Array<ArrayBuffer>[] = [];
  let length = 0;
  for await (const chunk of body ?? []) {
    chunks.push(chunk);
    if ((length += chunk.length) <= maxBytes) continue;
    const limit = `the value has more than ${MAX_UPDATE_BYTES} bytes, which is the limit`;
    throw new RequestError(`${limit}: send a shorter one, or a pointer to it`, 413);
  }
  return await new Blob(chunks).bytes();
}

export function parseJson(body: Uint8Array, reviver?: Parameters<typeof JSON.parse>[1], source = "the body"): unknown {
  try {
    return JSON.parse(new TextDecoder("utf-8", { fatal: true }).decode(body), reviver);
  } catch (error) {
    if (error instanceof RequestError) throw error;
    throw new RequestError(`${source} is not valid JSON: ${(error as Error).message}`);
  }
}

/** Throws unless the data has this shape. `name` begins the message. */
export function validate<T>(name: string, shape: Shape, data: unknown): T {
  const problem = shape(data);
  if (problem !== null) throw new RequestError(name + problem);
  return data as T;
}

/** Parses a revision or index, which may be quoted like an ETag. */
export function parseNumber(name: string, text: string): number {
  const digits = /^("?)(\d{1,20})\1$/.exec(text)?.[2];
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

/** Decodes the part of a path that names a key. */
export function decodeKey(path: string): string | null {
  try {
    return path.includes("%") ? decodeURIComponent(path) : path;
  } catch {
    return null;
  }
}
