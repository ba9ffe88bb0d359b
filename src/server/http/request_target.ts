import type { HttpRequest } from "./requests.ts";

/** What a request addresses. `pathname` is still percent-encoded. */
export type RequestTarget = Pick<URL, "host" | "pathname" | "searchParams">;

/**
 * Splits the URL, which is as the client sent it. `new URL` would make it name another key: it resolves `..`
 * and `%2e%2e`, turns `\` into `/`, and cuts at `#`. Only a leading `/.` is dropped, because it is part of no key.
 */
export function targetOf({ url }: Pick<HttpRequest, "url">): RequestTarget {
  const [, host = "", path, query = ""] = /^[^/]*\/\/([^/?]*)(?:\/\.(?=\/))*([^?]*)(.*)$/s.exec(url) ?? [];
  if (query !== lastQuery.text) lastQuery = new Query(query);
  return { host, pathname: path || "/", searchParams: lastQuery };
}

/**
 * Read-only parameters. A request looks up a dozen names, for which `URLSearchParams` is several times slower than a
 * map.
 */
class Query extends URLSearchParams {
  readonly #firstValues = new Map([...this].reverse());

  constructor(readonly text: string) {
    super(text);
  }

  override has(name: string, value?: string): boolean {
    return value === undefined ? this.#firstValues.has(name) : super.has(name, value);
  }

  override get(name: string): string | null {
    return this.#firstValues.get(name) ?? null;
  }
}

let lastQuery = new Query("");
