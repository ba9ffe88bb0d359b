// The header `Idempotency-Key`, after draft-ietf-httpapi-idempotency-key-header.
import { onBehalfOf } from "../../client/api/on_behalf.ts";
import { idempotencyOptions } from "../../client/calls/writes.ts";
import { idempotencyKeyError } from "../../store/limits.ts";
import type { Access } from "./access/access.ts";
import { type HttpRequest, RequestError } from "./requests.ts";

/** The draft asks for a structured string, which has quotes. */
const QUOTED = /^"((?:[ !#-[\]-~]|\\["\\])*)"$/;
/** Many clients omit them. A comma is what joins two such headers. */
const BARE = /^[ !#-+\--~]+$/;
const INVALID = "Idempotency-Key is invalid: send it once, with 1 to 255 ASCII characters in quotes, such as a UUID";

/** Returns what the header adds to the options of a command. Throws if it is invalid. */
export function idempotencyOf(access: Access, { headers }: HttpRequest): object {
  const header = headers.get("idempotency-key");
  if (header === null) return {};
  const key = BARE.test(header) ? header : QUOTED.exec(header)?.[1]?.replace(/\\(.)/g, "$1");
  if (idempotencyKeyError(key) !== null) throw new RequestError(INVALID);
  // The token is the scope of the key.
  return { ...onBehalfOf(access.authenticate().name ?? undefined), ...idempotencyOptions(key) };
}
