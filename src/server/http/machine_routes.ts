// `/commands/NAME` and `/queries/NAME`: the calls of a state machine.
import { onBehalfOf } from "../../client/api/options.ts";
import { idempotencyOptions } from "../../client/calls/writes.ts";
import { fromJson } from "../../common/json.ts";
import { looksBuiltIn } from "../../machine/run/built_ins.ts";
import { bind, Call } from "../../machine/run/call.ts";
import { idempotencyKeyError, queryTooLong } from "../../store/limits.ts";
import type { Access, Route } from "./access/access.ts";
import { keyOfCall } from "./access/rights.ts";
import { failedQueryToJson, withKind } from "./json.ts";
import { hasMachine } from "./node_view.ts";
import { allowOnly } from "./parameters.ts";
import { pollQuery } from "./query_polls.ts";
import { bodyOf, decodeKey, type HttpRequest, parseJson, RequestError } from "./requests.ts";
import { type HttpResponse, json, notAllowed, text } from "./responses.ts";
import { type ReadFailure, readFailureResponse, readOptions, writeResponse } from "./store.ts";
import { refuseConditions } from "./store_routes.ts";

export const commandRoute: Route = async (access, request, { pathname, searchParams: query }) => {
  if (request.method !== "POST") return notAllowed("POST");
  allowOnly(query);
  refuseConditions(request.headers, "check the condition in the command");
  const name = nameOf(access, pathname);
  // The rights that a worker needs depend on the body.
  const key = keyOfCall("commands", name);
  access.expectWrite(...key === null ? [] : [{ key }]);
  const options = access.cluster();
  const value = bound(request, encodeCall(name, await bodyOf(request), "the body"));
  const idempotency = idempotencyOf(access, request);
  const outcome = await access.propose(
    { value },
    ({ client }) => client.propose(value, { ...access.callOptions, ...idempotency }),
  );
  if (outcome.outcome !== "chosen") return writeResponse(options, withKind(outcome));
  const { instanceNumber, node, revision, result } = outcome;
  const answer: unknown = fromJson(result ?? "null");
  return json(200, { outcome: "chosen", instance_number: instanceNumber, node, revision, answer });
};

export const queryRoute: Route = async (access, request, { pathname, searchParams: query }) => {
  allowOnly(query, "argument", ...query.has("after") ? ["after"] : ["after", "local"]);
  const name = nameOf(access, pathname);
  const argument = new TextEncoder().encode(query.get("argument") ?? "");
  const key = bound(request, encodeCall(name, argument, "?argument, in which text needs quotes,"));
  const store = access.get(key);
  const tooLong = queryTooLong(key);
  if (tooLong !== null) return text(413, tooLong);
  if (query.has("after")) return await pollQuery(access, request, key, query.get("after")!, failureResponse);
  const found = await store.client.getOrQuery({
    key,
    ...readOptions(store, query.has("local")),
    ...access.callOptions,
  });
  if (found.outcome === "value") return text(200, found.value ?? "null", { "content-type": "application/json" });
  return failureResponse(found);
};

/** Applies the header `Machine-Version`. */
function bound({ headers }: HttpRequest, call: string): string {
  const header = headers.get("machine-version");
  if (header === null || looksBuiltIn(new Call("command", call))) return call;
  if (!/^[1-9]\d{0,14}$/.test(header)) {
    throw new RequestError("Machine-Version is invalid: send it once, with a whole number from 1");
  }
  return bind(call, { since: Number(header), version: Number(header) });
}

function failureResponse(found: ReadFailure): HttpResponse {
  const body = failedQueryToJson(found);
  return found.outcome === "refused" && found.cause === "refused" ? json(409, body) : readFailureResponse(body);
}

function nameOf(access: Access, pathname: string): string {
  if (!hasMachine(access.cluster().node)) {
    throw new RequestError("this cluster has no commands or queries: they need machine() and serve --node", 501);
  }
  const name = decodeKey(pathname.slice(pathname.indexOf("/", 1) + 1));
  if (!name) throw new RequestError("give a name in percent-encoded UTF-8, as in /commands/add or /queries/size");
  return name;
}

/** Encodes a call as a JSON array. The argument's text is inserted as it is, so that no number is rounded unnoticed. */
function encodeCall(name: string, argument: Uint8Array, source: string): string {
  if (argument.length === 0) return JSON.stringify([name]);
  parseJson(argument, undefined, source);
  return `[${JSON.stringify(name)},${new TextDecoder().decode(argument).trim()}]`;
}

/** The draft asks for a structured string, which has quotes. */
const QUOTED = /^"((?:[ !#-[\]-~]|\\["\\])*)"$/;
/** Many clients omit them. A comma is what joins two such headers. */
const BARE = /^[ !#-+\--~]+$/;
const INVALID = "Idempotency-Key is invalid: send it once, with 1 to 255 ASCII characters in quotes, such as a UUID";

/**
 * Returns what the header adds to the options of a command. Throws if it is invalid. It follows draft-ietf-httpapi-
 * idempotency-key-header.
 */
function idempotencyOf(access: Access, { headers }: HttpRequest): object {
  const header = headers.get("idempotency-key");
  if (header === null) return {};
  const key = BARE.test(header) ? header : QUOTED.exec(header)?.[1]?.replace(/\\(.)/g, "$1");
  if (idempotencyKeyError(key) !== null) throw new RequestError(INVALID);
  // The token is the scope of the key.
  return { ...onBehalfOf(access.authenticate().name ?? undefined), ...idempotencyOptions(key) };
}
