/** Set on every response. */
export const HEADERS: Readonly<Record<string, string>> = { "cache-control": "no-store" };

/** For a failed request that had no effect and is safe to retry. */
export const TRY_AGAIN: Readonly<Record<string, string>> = { "retry-after": "1" };

/** Longer bodies are streamed from a shared buffer. In UTF-16 units. */
const MAX_EAGER_UNITS = 2048;

export type Body = string | Uint8Array<ArrayBuffer>;

/** `new Response` copies a string at once, which thousands of responses that wait for their turn cannot afford. */
export function withBody(status: number, body: Body, headers: Readonly<Record<string, string>>): Response {
  if (body.length <= MAX_EAGER_UNITS) return withShortBody(status, body, headers);
  if (typeof body === "string" && encoded.body !== body) encoded = { body, bytes: new TextEncoder().encode(body) };
  const bytes = typeof body === "string" ? encoded.bytes : body;
  const stream = new ReadableStream({
    start(controller) {
      controller.enqueue(bytes);
      controller.close();
    },
  });
  const response = new Response(stream, {
    status,
    headers: { ...HEADERS, ...headers, "content-length": `${bytes.length}` },
  });
  longBodies.set(response, bytes.length);
  return response;
}

/**
 * Deno 2.9 registers a finalizer for a response that is constructed with headers or another status than 200, so
 * it survives until a major collection. Setting the headers afterwards costs less.
 */
function withShortBody(status: number, body: Body, headers: Readonly<Record<string, string>>): Response {
  if (status !== 200) return new Response(body, { status, headers: { ...HEADERS, ...headers } });
  const response = new Response(body);
  const target = response.headers;
  // The default type would keep its capitals and its position, and scripts may match the raw lines.
  if ("content-type" in headers) target.delete("content-type");
  for (const name in HEADERS) target.set(name, HEADERS[name]!);
  for (const name in headers) target.set(name, headers[name]!);
  return response;
}

/** Returns the size of a long body from `withBody`; otherwise 0. */
export function longBodyBytes(response: Response): number {
  return longBodies.get(response) ?? 0;
}

const longBodies = new WeakMap<Response, number>();

/** The last long body. Long polls that wake together all send the same one. */
let encoded = { body: "", bytes: new Uint8Array() };

export function text(status: number, body: string, headers: Readonly<Record<string, string>> = {}): Response {
  return withBody(status, body.endsWith("\n") ? body : `${body}\n`, {
    "content-type": "text/plain; charset=utf-8",
    ...headers,
  });
}

export function json(status: number, body: unknown, headers: Readonly<Record<string, string>> = {}): Response {
  return text(status, JSON.stringify(body), { "content-type": "application/json", ...headers });
}

export function notModified(etag: string): Response {
  return new Response(null, { status: 304, headers: { ...HEADERS, etag } });
}

export function notAllowed(allow: string): Response {
  return text(405, `use one of ${allow}`, { allow });
}

const DRAIN_TIMEOUT_MS = 1000;

/** Shuts down gracefully, but waits at most `DRAIN_TIMEOUT_MS` for in-flight requests. */
export async function closeServer(server: { shutdown(): Promise<unknown> }): Promise<void> {
  const { promise: timeout, resolve } = Promise.withResolvers<void>();
  const timer = setTimeout(resolve, DRAIN_TIMEOUT_MS);
  await Promise.race([server.shutdown(), timeout]);
  clearTimeout(timer);
}
