// Parses the requests to `/value` and `/values`.
import { textOf } from "../../client/kv/encoding.ts";
import { ALL_VALUES } from "../../store/limits.ts";
import { leaseId } from "../../protocol/wire/store_shapes.ts";
import { allowHarmless } from "./parameters.ts";
import { bodyOf, decodeKey, type HttpRequest, parseNumber, RequestError, ttlOf, validate } from "./requests.ts";
import type { Write } from "./writes.ts";

/** Returns the key that a path names; `null` if the path is invalid. */
export function keyOf(pathname: string): string | null {
  if (pathname === "/value") return "";
  if (pathname === "/values") return ALL_VALUES;
  const name = pathname.startsWith("/values/") ? decodeKey(pathname.slice("/values/".length)) : null;
  return name === "" || name === ALL_VALUES ? null : name;
}

export async function writeOf(request: HttpRequest, query: URLSearchParams): Promise<Write> {
  const isDelete = request.method === "DELETE";
  allowHarmless(query, "write", "cas", ...isDelete ? [] : ["binary", "ttl", "lease"]);
  if (query.has("ttl") && query.has("lease")) throw new RequestError("use only one of ?ttl and ?lease");
  const store = {
    ...(query.has("cas") && { ifRevision: parseNumber("?cas", query.get("cas")!) }),
    ...(query.has("ttl") && { ttlMs: ttlOf(query) }),
    ...(query.has("lease") && { lease: validate<string>("?lease", leaseId, query.get("lease")) }),
  };
  const body = await bodyOf(request);
  if (query.has("binary") && !isDelete) return { value: body, store };
  const value = isDelete ? null : textOf(body);
  if (value === null && !isDelete) {
    throw new RequestError("the value is not UTF-8 text: encode it, for example with base64, or add ?binary");
  }
  return Object.keys(store).length === 0 ? { value, store: null } : { value, store };
}
