import { utf8Bytes } from "../node/state/limits.ts";

/** Set on every response, to prevent caching, MIME sniffing and cross-origin reads. */
export const HEADERS: Readonly<Record<string, string>> = {
  "cache-control": "no-store",
  "cross-origin-resource-policy": "same-origin",
  "x-content-type-options": "nosniff",
};

/** For a failed request that had no effect and is safe to retry. */
export const TRY_AGAIN: Readonly<Record<string, string>> = { "retry-after": "1" };

/** A lone surrogate is sent as U+FFFD, which takes three bytes. */
export function contentLength(body: string): string {
  return String(utf8Bytes(body.toWellFormed()));
}

export function text(status: number, body: string, headers: Readonly<Record<string, string>> = {}): Response {
  const content = body.endsWith("\n") ? body : `${body}\n`;
  return new Response(content, {
    status,
    headers: {
      "content-type": "text/plain; charset=utf-8",
      "content-length": contentLength(content),
      ...HEADERS,
      ...headers,
    },
  });
}

export function json(status: number, body: unknown, headers: Readonly<Record<string, string>> = {}): Response {
  return text(status, JSON.stringify(body), { "content-type": "application/json", ...headers });
}

const DRAIN_TIMEOUT_MS = 1000;

/** Shuts down gracefully, but waits at most `DRAIN_TIMEOUT_MS` for in-flight requests. */
export async function closeServer(server: Deno.HttpServer): Promise<void> {
  const { promise: timeout, resolve } = Promise.withResolvers<void>();
  const timer = setTimeout(resolve, DRAIN_TIMEOUT_MS);
  await Promise.race([server.shutdown(), timeout]);
  clearTimeout(timer);
}
