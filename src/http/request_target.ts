/** What a request addresses. `pathname` is still percent-encoded. */
export type RequestTarget = Pick<URL, "host" | "pathname" | "searchParams">;

/**
 * Splits the URL, which Deno passes on as the client sent it. `new URL` would make it name another key: it resolves `..`
 * and `%2e%2e`, turns `\` into `/`, and cuts at `#`. Only a leading `/.` is dropped, because it is part of no key.
 */
export function targetOf({ url }: Pick<Request, "url">): RequestTarget {
  const [, host = "", path, query] = /^[^/]*\/\/([^/?]*)(?:\/\.(?=\/))*([^?]*)(.*)$/s.exec(url) ?? [];
  return { host, pathname: path || "/", searchParams: new URLSearchParams(query) };
}
