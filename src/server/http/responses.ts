/** For a failed request that had no effect and is safe to retry. */
export const TRY_AGAIN: Readonly<Record<string, string>> = { "retry-after": "1" };

/** Longer bodies are sent from a shared buffer. In UTF-16 units. */
const MAX_SHORT_UNITS = 2048;

export type Body = string | Uint8Array<ArrayBuffer>;

export class HttpResponse {
  /** By their names in lower case. No value has a line break, or a character beyond ASCII. */
  readonly headers: Map<string, string> = new Map();

  /** A body that is a string must be short. */
  constructor(
    public status: number,
    readonly body: Body | ReadableStream<Uint8Array> | null,
    headers: Readonly<Record<string, string>>,
  ) {
    this.headers.set("cache-control", "no-store");
    for (const name in headers) this.headers.set(name, headers[name]!);
  }

  get ok(): boolean {
    return this.status === 200;
  }

  /** Call this if it will not be sent, because a stream holds its share of the node until it is cancelled. */
  discard(): void {
    if (this.body instanceof ReadableStream) this.body.cancel().catch(() => {});
  }
}

/**
 * Creates a response. A long text is encoded once and shared, because thousands of waiting responses may have the same
 * body.
 */
export function withBody(status: number, body: Body, headers: Readonly<Record<string, string>>): HttpResponse {
  if (typeof body !== "string" || body.length <= MAX_SHORT_UNITS) return new HttpResponse(status, body, headers);
  if (encoded.body !== body) encoded = { body, bytes: new TextEncoder().encode(body) };
  return new HttpResponse(status, encoded.bytes, headers);
}

/** The last long body. Long polls that wake together all send the same one. */
let encoded = { body: "", bytes: new Uint8Array() };

export function text(status: number, body: string, headers: Readonly<Record<string, string>> = {}): HttpResponse {
  const terminated = body.endsWith("\n") ? body : `${body}\n`;
  return withBody(status, terminated, { "content-type": "text/plain; charset=utf-8", ...headers });
}

export function json(status: number, body: unknown, headers: Readonly<Record<string, string>> = {}): HttpResponse {
  return text(status, JSON.stringify(body), { "content-type": "application/json", ...headers });
}

export function notModified(etag: string): HttpResponse {
  return new HttpResponse(304, null, { etag });
}

export function notAllowed(allow: string): HttpResponse {
  return text(405, `use one of ${allow}`, { allow });
}
