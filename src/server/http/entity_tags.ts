// Entity tags and the conditions that use them, as in RFC 9110, section 13. The tag of a value is the instance that
// chose it.
import type { ProposeOptions } from "../../client/client.ts";
import { type Body, type HttpResponse, notModified, text, withBody } from "./responses.ts";
import { originalTag, RequestError, type RequestHeaders } from "./requests.ts";

export function tagOf(instanceNumber: number): string {
  return `"${instanceNumber}"`;
}

/**
 * Returns the tag of a write. If a later write in the same instance replaced its value, the instance's tag would match
 * a value that the writer has never seen, so it gets one that never matches.
 */
export function tagOfWrite({ instanceNumber, replaced }: { instanceNumber: number; replaced?: boolean }): string {
  return replaced ? `"${instanceNumber}-replaced"` : tagOf(instanceNumber);
}

/** Returns the instance after which a client with this tag wants changes; `null` if the tag is malformed. */
export function instanceSeen(tag: string): number | null {
  const [, , instance, replaced] = /^("?)(\d{1,15})(-replaced)?\1$/.exec(originalTag(tag)) ?? [];
  return instance === undefined ? null : Number(instance) - (replaced ? 1 : 0);
}

/** Answers a read, honouring its preconditions. */
export function readResponse(headers: RequestHeaders, etag: string, body: Body, type: string): HttpResponse {
  const required = parseTags(headers.get("if-match"));
  if (required !== null && !(required && matches(required, etag))) return text(412, `the ETag is ${etag}`, { etag });
  const known = parseTags(headers.get("if-none-match"));
  if (known && matches(known, etag)) return notModified(etag);
  return withBody(200, body, { "content-type": type, etag });
}

/** The tags in a header; `*` means any value. */
export type Tags = "*" | ReadonlySet<string>;

const TAG = String.raw`(?:W/)?"[\x21\x23-\x7e\x80-\xff]*"`;
const LIST = new RegExp(String.raw`^[ \t,]*${TAG}(?:[ \t]*,[ \t,]*${TAG})*[ \t,]*$`);

/**
 * Parses `If-Match` or `If-None-Match`. Returns `null` if the header is absent and `undefined` if it is malformed.
 */
function parseTags(header: string | null): Tags | null | undefined {
  if (header === null) return null;
  if (header.trim() === "*") return "*";
  if (!LIST.test(header)) return undefined;
  return new Set(Array.from(header.matchAll(/"[^"]*"/g), ([tag]) => originalTag(tag)));
}

/** Returns whether the header's tags match. `tag` is `null` if the key has no value. */
function matches(tags: Tags, tag: string | null): boolean {
  return tag !== null && (tags === "*" || tags.has(tag));
}

/** A condition that the cluster can check. */
export type Condition = Pick<ProposeOptions, "expect" | "expectInstance">;

export interface Conditions {
  /** `If-Match`: the value must be one of these. */
  readonly match: Tags | null;
  /** `If-None-Match`: the value must be none of these. */
  readonly noneMatch: Tags | null;
}

export function conditionsOf(headers: RequestHeaders): Conditions {
  const match = parseTags(headers.get("if-match"));
  const noneMatch = parseTags(headers.get("if-none-match"));
  if (match === undefined) {
    throw new RequestError('use the ETag of an earlier answer, as in If-Match: "7", or If-Match: *');
  }
  if (noneMatch === undefined) throw new RequestError("use If-None-Match: * to write only if there is no value");
  return { match, noneMatch };
}

/** Translates the headers into a cluster condition; `null` if that requires reading the current value. */
export function directCondition({ match, noneMatch }: Conditions): Condition | null {
  if (match === null && noneMatch === null) return {};
  if (match === null && noneMatch === "*") return { expect: null };
  if (noneMatch !== null || match === null || match === "*" || match.size !== 1) return null;
  const [tag = ""] = match;
  const instance = /^"(\d{1,15})"$/.exec(tag)?.[1];
  return instance === undefined ? null : { expectInstance: Number(instance) };
}

interface CurrentValue {
  /** `null` if there is none. */
  readonly value: Body | null;
  /** The instance that chose it, if the state machine knows. */
  readonly instanceNumber: number | null;
}

/** If the conditions hold for this value, returns a compare-and-set condition on it; otherwise `null`. */
export function conditionAt(
  { match, noneMatch }: Conditions,
  { value, instanceNumber }: CurrentValue,
): Condition | null {
  const tag = value === null ? null : tagOf(instanceNumber!);
  const holds = (match === null || matches(match, tag)) && (noneMatch === null || !matches(noneMatch, tag));
  if (!holds) return null;
  return value === null ? { expect: null } : { expectInstance: instanceNumber! };
}
