// The native API and Consul's, as their documents describe them: how to ask, and what each answer promises.
import type { HttpRequest, HttpResponse, HttpResult } from "./http_connection.ts";

/** A value that was read, with the ETag or index that makes a write conditional on it. */
export interface Version {
  readonly value: string;
  readonly tag: string;
  readonly instanceNumber?: number;
}

/**
 * `conflict` and `refused` both promise that the write has no effect. Only `conflict` says that its condition failed.
 */
export type WriteOutcome = "chosen" | "conflict" | "refused" | "unknown";

export interface HttpApi {
  readonly name: string;
  /** The statuses with which a healthy client's request may fail. */
  readonly failures: Readonly<Record<number, WriteOutcome>>;
  get(key: string): HttpRequest;
  /** A `condition` of `null` requires that the key is absent. */
  put(key: string, value: string, condition?: Version | null): HttpRequest;
  versionOf(found: HttpResponse): Version;
}

export const NATIVE_API: HttpApi = {
  name: "/values",
  failures: { 412: "conflict", 503: "refused", 504: "unknown" },
  get: (key) => ({ method: "GET", path: `/values/${encodeURIComponent(key)}` }),
  put: (key, value, condition) => ({
    method: "PUT",
    path: `/values/${encodeURIComponent(key)}`,
    headers: condition === undefined
      ? {}
      : condition === null
      ? { "if-none-match": "*" }
      : { "if-match": condition.tag },
    body: value,
  }),
  versionOf({ body, header }) {
    const tag = header("etag")!;
    return { value: body, tag, instanceNumber: Number(JSON.parse(tag)) };
  },
};

export const CONSUL_API: HttpApi = {
  name: "/v1/kv",
  failures: { 500: "unknown" },
  get: (key) => ({ method: "GET", path: `/v1/kv/${encodeURIComponent(key)}` }),
  put: (key, value, condition) => ({
    method: "PUT",
    path: `/v1/kv/${encodeURIComponent(key)}${condition === undefined ? "" : `?cas=${condition?.tag ?? 0}`}`,
    body: value,
  }),
  versionOf({ body }) {
    const [{ Value, ModifyIndex }] = JSON.parse(body);
    return { value: atob(Value), tag: `${ModifyIndex}` };
  },
};

/** Throws if the API must not give this answer. */
export function outcomeOfWrite(api: HttpApi, result: HttpResult): WriteOutcome {
  if (result.status === "unsent") return "refused";
  if (result.status === "unanswered") return "unknown";
  if (result.status === 200) return result.body.trim() === "false" ? "conflict" : "chosen";
  const outcome = api.failures[result.status];
  if (outcome === undefined) throw new Error(`${api.name} answered with status ${result.status}: ${result.body}`);
  return outcome;
}

/** Returns `null` if the key is absent. Throws if the API must not give this answer. */
export function outcomeOfRead(api: HttpApi, result: HttpResult): Version | null | "unknown" {
  if (result.status === 200) return api.versionOf(result);
  if (result.status === 404) return null;
  outcomeOfWrite(api, result);
  return "unknown";
}
