// `/v1/kv/KEY`
import type { KvEntry, KvListing } from "../../client/client.ts";
import { bodyOf, decodeKey, type HttpRequest, parseNumber, RequestError, validate } from "../http/requests.ts";
import { type HttpResponse, notAllowed, text } from "../http/responses.ts";
import { jsonElements } from "../http/slices.ts";
import { TIMEOUT_MS } from "../http/store.ts";
import { keyError, MAX_KEY_UNITS } from "../../store/limits.ts";
import { folderOf, MAX_PARTS } from "../../store/rows/listing.ts";
import { deleteAtomically } from "../../client/kv/prefix_deletion.ts";
import type { Step } from "../../store/steps.ts";
import { execute, selectionOf } from "./operations.ts";
import { cleanPath, readEither, redirectTo } from "./paths.ts";
import { booleanResponse, failureOf, pairOf, read, type View, waitOf } from "./protocol.ts";
import { readSnapshot } from "./snapshots.ts";
import { type Read, readAs } from "./stale.ts";
import { streamList } from "./streams.ts";
import { steps } from "../../protocol/wire/store_shapes.ts";
import type { Access, Route } from "../http/access/access.ts";

const ROUTE = "/v1/kv/";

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

export const keyRoute: Route = (access, request, { pathname, searchParams: query }) => {
  const { method } = request;
  const prefix = (method === "GET" && query.has("keys")) || query.has("recurse");
  const key = keyOf(pathname, prefix);
  if (key instanceof RequestError) throw key;
  if (method === "PUT" || method === "DELETE") {
    access.expectWrite({ key, prefix });
    return write(access, key, request, query);
  }
  if (method !== "GET") return notAllowed("GET, PUT, DELETE");

  const options = access.cluster();
  const wait = waitOf(request, query);
  const path = cleanPath(pathname);
  if (path === null) return readAs(options, query, wait, readerOf(access, key, query));
  const cleanKey = path.startsWith(ROUTE) ? keyOf(path, prefix) : null;
  const mayRead = (key: string) => access.may("read", { key, prefix }) || (prefix && partsOf(access, key) !== null);
  // The key has two possible names, from the literal path and from the clean one. The token may have the right to read
  // only one.
  const mayReadClean = typeof cleanKey === "string" && mayRead(cleanKey);
  if (mayReadClean && !mayRead(key)) return redirectTo(path, request);
  const literal = readerOf(access, key, query);
  const clean = mayReadClean ? readerOf(access, cleanKey, query) : null;
  // The redirect drops `index`, because the wait has already happened here. The client would wait again, and only for
  // the clean name.
  return readAs(options, query, wait, readEither(literal, clean, () => redirectTo(path, request, "index")));
};

function keyOf(pathname: string, prefix: boolean): string | RequestError {
  const key = decodeKey(pathname.slice(ROUTE.length));
  if (key === null) return new RequestError("the key is not percent-encoded UTF-8");
  const isValidPrefix = prefix && key.length <= MAX_KEY_UNITS;
  const invalid = isValidPrefix ? null : key === "" ? "Missing key name" : keyError(key);
  return invalid === null ? key : new RequestError(invalid);
}

/**
 * If the token may read only some prefixes below `key`, returns those; otherwise `null`. As in Consul, the list omits
 * other keys.
 */
function partsOf(access: Access, key: string): string[] | null {
  if (access.may("read", { key, prefix: true })) return null;
  const { read, write } = access.authenticate();
  const parts = [...new Set([...read, ...write])]
    .filter((part) => part.startsWith(key) && access.may("read", { key: part, prefix: true }));
  return parts.length > 0 && parts.length <= MAX_PARTS ? parts : null;
}

function readerOf(access: Access, key: string, query: URLSearchParams): Read {
  const keysOnly = query.has("keys");
  const prefix = keysOnly || query.has("recurse");
  const parts = prefix ? partsOf(access, key) : null;
  const options = access.read(...(parts ?? [key]).map((key) => ({ key, prefix })));
  const { key: common, ...within } = parts ? selectionOf(parts.map((key) => ({ verb: "get-tree", key }))) : { key };
  // Consul accepts the misspelling too.
  const separator = query.get("separator") || query.get("seperator") || "";
  const isRaw = !prefix && query.has("raw");
  // Skip the empty key, which Consul's clients cannot write back, and repeats of a folder that several of the token's
  // prefixes share.
  const createShow = (last = { name: "" }) => (entries: readonly KvEntry[]): unknown[] => {
    // `flatMap` is too slow for long lists.
    const shown: unknown[] = [];
    for (const entry of entries) {
      const name = keysOnly ? folderOf(entry.key, key, separator) ?? entry.key : entry.key;
      if (name !== last.name) shown.push(keysOnly ? name : pairOf(entry));
      last.name = name;
    }
    return shown;
  };
  const viewOf = (body: string): View =>
    body !== "[]" || (keysOnly && key === "") ? { status: 200, body } : { status: 404, body: null };
  const render = ({ entries }: KvListing): View | Promise<View> => {
    if (prefix) return jsonElements(entries, createShow()).then((elements) => viewOf(`[${elements}]`));
    if (isRaw && entries.length > 0) return { status: 200, body: entries[0]!.bytes };
    return viewOf(JSON.stringify(entries.map(pairOf)));
  };
  const page = { ...(keysOnly && { separator }), ...within };
  return (wait, local) => {
    const stream = () => {
      async function* snapshot() {
        yield await readSnapshot(options, { key: common, ...within, keysOnly, local });
      }
      // `show` applies the separator.
      return streamList(access, {
        pages: snapshot(),
        itemsOf: ({ items }) => items,
        show: createShow(),
        indexOf: ({ resumeRevision }) => resumeRevision,
      });
    };
    const viewId = `kv ${isRaw} ${key.length}`;
    const response = read(options, { key: common, prefix, keysOnly, local, page, viewId, render }, wait, stream);
    return parts ? response.then((it) => (it.headers.set("x-consul-results-filtered-by-acls", "true"), it)) : response;
  };
}

async function write(access: Access, key: string, request: HttpRequest, query: URLSearchParams): Promise<HttpResponse> {
  const modifiers = ["cas", "acquire", "release", "recurse", "ttl", "prefix"].filter((name) => query.has(name));
  const verb = VERBS[`${request.method} ${modifiers.join()}`];
  if (verb === undefined) throw new RequestError(`${request.method} does not support ?${modifiers.join(" with ?")}`);
  const session = query.get("acquire") ?? query.get("release") ?? "";
  const index = parseNumber("?cas", query.get("cas") ?? "0");
  const operation = { verb, key, session, index, flags: query.get("flags") ?? "0", value: await bodyOf(request) };
  if (verb === "delete-tree") return await deleteTree(access, key);
  const outcome = await execute(access, [operation]);
  if (outcome.outcome === "not_chosen" && outcome.failure === "no_lease" && verb === "lock") {
    // Patroni recognizes this error by the words "invalid session".
    return text(500, `invalid session "${session}": it has expired or was destroyed`);
  }
  return booleanResponse(outcome.outcome === "chosen");
}

async function deleteTree(access: Access, key: string): Promise<HttpResponse> {
  const outcome = await access.write(
    validate<Step[]>("operation", steps, [{ op: "delete", key, prefix: true }]),
    ({ client }) => deleteAtomically(client.kv, key, { timeoutMs: TIMEOUT_MS }),
  );
  if (outcome.outcome === "not_chosen" && outcome.cause === "too_large") {
    throw failureOf({ ...outcome, reason: `${outcome.reason}, or use paxos kv del with --batches` });
  }
  if (outcome.outcome !== "chosen") throw failureOf(outcome);
  return booleanResponse(true);
}
