// Reads the node's public routes with the viewer's token.

/** Longer than a long poll. */
export const POLL_TIMEOUT_MS = 60_000;
/** Longer than the node waits for a quorum. */
const TIMEOUT_MS = 8000;

export class ApiError extends Error {
  /** `status` is 0 if there was no response. */
  constructor(readonly status: number, message: string) {
    super(message);
  }
}

export interface Reply<T> {
  readonly body: T;
  readonly headers: Headers;
  /** The cursor of the next page, if there is one. */
  readonly next: string | null;
}

/** A parameter that is `null` is left out. */
export type Query = Readonly<Record<string, string | number | null>>;

export function encodeQuery(query: Query): string {
  const given = Object.entries(query).filter(([, value]) => value !== null);
  return `${new URLSearchParams(given.map(([name, value]) => [name, `${value}`]))}`;
}

export class Api {
  constructor(readonly token: string | null, readonly signal: AbortSignal, readonly onUnauthorized: () => void) {}

  /** Throws an `ApiError`. Keys belong in the query, because a browser resolves `..` in a path. */
  async get<T>(route: string, query: Query = {}, timeoutMs: number = TIMEOUT_MS): Promise<Reply<T>> {
    const fail = (): never => {
      throw new ApiError(0, "The node does not answer. Check that it is running, or open another node's page.");
    };
    const response = await fetch(`../${route}?${encodeQuery(query)}`, {
      headers: this.token === null ? {} : { authorization: `Bearer ${this.token}` },
      signal: AbortSignal.any([this.signal, AbortSignal.timeout(timeoutMs)]),
      // Otherwise the browser queues equal requests of several windows behind one long poll.
      cache: "no-store",
    }).catch(fail);
    const { ok, status, headers } = response;
    const text = await response.text().catch(fail);
    const type = headers.get("content-type") ?? "";
    if (status === 401) this.onUnauthorized();
    // An HTML response comes from a proxy, never from the node, so treat it as no answer.
    if (type.startsWith("text/html")) fail();
    const body = type.startsWith("application/json") ? JSON.parse(text) : text;
    if (!ok) throw new ApiError(status, body.reason ?? (body === text && text.trim() || `HTTP status ${status}`));
    const link = /\?([^>]*)>/.exec(headers.get("link") ?? "");
    return { body, headers, next: new URLSearchParams(link?.[1]).get("cursor") };
  }
}
