// `/v1/kv/KEY`
import type { KvListing } from "../client/client.ts";
import { bodyOf, decodeKey, parseNumber, RequestError } from "../http/requests.ts";
import { notAllowed, text } from "../http/responses.ts";
import type { StoreOptions } from "../http/store.ts";
import type { Route } from "../http/store_routes.ts";
import { keyError } from "../state/limits.ts";
import { execute } from "./operations.ts";
import { booleanResponse, pairOf, read, type View, waitOf } from "./protocol.ts";

/** The verb of a write, by method and parameter. */
const VERBS: Readonly<Record<string, string>> = {
  "PUT ": "set",
  "PUT cas": "cas",
  "PUT acquire": "lock",
  "PUT release": "unlock",
  "DELETE ": "delete",
  "DELETE cas": "delete-cas",
  "DELETE recurse": "delete-tree",
};

export const keyRoute: Route = (options, request, { pathname, searchParams: query }, refusal) => {
  const { method } = request;
  const key = decodeKey(pathname.slice("/v1/kv/".length));
  if (key === null) throw new RequestError("the key is not percent-encoded UTF-8");
  const keysOnly = method === "GET" && query.has("keys");
  const prefix = keysOnly || query.has("recurse");
  const invalid = prefix ? null : key === "" ? "Missing key name" : keyError(key);
  if (invalid !== null) throw new RequestError(invalid);
  if (method === "PUT" || method === "DELETE") return refusal ?? write(options, key, request, query);
  if (method !== "GET") return notAllowed("GET, PUT, DELETE");

  // Consul accepts the misspelling too.
  const separator = query.get("separator") || query.get("seperator") || "";
  const isRaw = !prefix && query.has("raw");
  const render = (listing: KvListing): View => {
    // Consul has no empty key, and its clients cannot write one back.
    const entries = listing.entries.filter(({ key }) => key !== "");
    if (entries.length === 0 && !(keysOnly && key === "")) return { status: 404, body: null };
    if (isRaw) return { status: 200, body: entries[0]!.bytes };
    const items = keysOnly
      ? [...new Set(entries.map((entry) => cut(entry.key, key.length, separator)))]
      : entries.map(pairOf);
    return { status: 200, body: JSON.stringify(items) };
  };
  return read(options, { key, prefix, keysOnly, viewId: `kv ${isRaw} ${separator}`, render }, waitOf(request, query));
};

/** Cuts a key after the first separator that follows the prefix. */
function cut(key: string, prefixLength: number, separator: string): string {
  const at = separator === "" ? -1 : key.indexOf(separator, prefixLength);
  return at < 0 ? key : key.slice(0, at + separator.length);
}

async function write(options: StoreOptions, key: string, request: Request, query: URLSearchParams): Promise<Response> {
  const modifiers = ["cas", "acquire", "release", "recurse", "ttl", "prefix"].filter((name) => query.has(name));
  const verb = VERBS[`${request.method} ${modifiers.join()}`];
  if (verb === undefined) throw new RequestError(`${request.method} does not support ?${modifiers.join(" with ?")}`);
  const session = query.get("acquire") ?? query.get("release") ?? "";
  const index = parseNumber("?cas", query.get("cas") ?? "0");
  const operation = { verb, key, session, index, flags: query.get("flags") ?? "0", value: await bodyOf(request) };
  const outcome = await execute(options, [operation]);
  if (outcome.outcome === "not_chosen" && outcome.failure === "no_lease" && verb === "lock") {
    // Patroni looks for the first two words.
    return text(500, `invalid session "${session}": it has expired or was destroyed`);
  }
  return booleanResponse(outcome.outcome === "chosen");
}
