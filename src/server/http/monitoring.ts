import type { PaxosClient, StatusResult } from "../../client/client.ts";
import type { Access } from "./access/access.ts";
import { shownStatus } from "./access/redaction.ts";
import { EVERY_KEY } from "./access/rights.ts";
import type { TokenLimits, TokenUsage } from "./access/token_limits.ts";
import { RequestCounts, type UserReport } from "./counts.ts";
import type { EventFeed } from "./event_feed.ts";
import { stateFields } from "./event_json.ts";
import { nodeFindings } from "./findings.ts";
import { Health } from "./health.ts";
import { statusToJson } from "./json.ts";
import { metricsText, metricsType } from "./metrics.ts";
import { activityOf, defaultValueOf, isFinal, readWhenFinal, type ServerView, stateOf } from "./node_view.ts";
import type { HttpRequest, RequestHeaders } from "./requests.ts";
import { HttpResponse, json, text, TRY_AGAIN } from "./responses.ts";
import { MONITORING, OTHERS, type Shares } from "./shares.ts";

export interface MonitoringOptions {
  readonly name: string;
  readonly observed: ServerView;
  readonly feed: EventFeed;
}

/** Answers `/metrics`, `/status`, `/readyz` and `/events`. */
export class Monitoring {
  readonly health: Health;
  readonly requests: RequestCounts = new RequestCounts();

  constructor(
    private readonly options: MonitoringOptions,
    client: PaxosClient,
    private readonly shares: Shares,
    private readonly limits: TokenLimits | null,
    hasSecret: boolean = false,
  ) {
    this.health = new Health(client, options.name, hasSecret);
  }

  metrics(access: Access, headers: RequestHeaders): Promise<HttpResponse> {
    return this.#withStatus((status) => this.#metrics(access, headers, status));
  }

  status(access: Access): Promise<HttpResponse> {
    return this.#withStatus((status) => this.#status(access, status));
  }

  #withStatus(show: (status: StatusResult | null) => HttpResponse): Promise<HttpResponse> {
    return readWhenFinal(this.options.observed.node, () => this.health.status(), show);
  }

  #metrics(access: Access, headers: RequestHeaders, status: StatusResult | null): HttpResponse {
    const { observed: { node, traffic }, name, feed: { counts } } = this.options;
    const type = metricsType(headers.get("accept"));
    const activity = status && activityOf(node, access.visibleCalls);
    const namesTokens = !access.isAnonymous;
    const http = { requests: this.requests, users: namesTokens ? this.#users() : userReports([], this.shares) };
    const body = metricsText({ name, status, counts, traffic, activity, namesTokens, ...http }, type);
    return text(200, body, { "content-type": type });
  }

  #status(access: Access, status: StatusResult | null): HttpResponse {
    const { observed, name } = this.options;
    const value = access.may("read", EVERY_KEY) ? defaultValueOf(observed) : null;
    const shown = status && shownStatus(access, status);
    const more = { findings: shown ? nodeFindings(name, shown) : [], tokens: this.#users() };
    const activity = status && activityOf(observed.node, access.visibleCalls);
    return json(status === null ? 503 : 200, {
      ...statusToJson(name, shown, value),
      ...more,
      ...(activity && { activity }),
    });
  }

  readiness(stopping: AbortSignal, check?: "serving"): Promise<HttpResponse> {
    return this.health.readiness(stopping, check);
  }

  #users(): UserReport[] {
    const usage = isFinal(this.options.observed.node) ? this.limits?.usage() : undefined;
    return userReports(usage ?? [], this.shares);
  }

  events(access: Access, { method, user }: HttpRequest): HttpResponse {
    const { feed, observed } = this.options;
    // `x-accel-buffering` stops nginx from holding events back until its buffer is full.
    const headers = { "content-type": "text/event-stream", "x-accel-buffering": "no" };
    if (method === "HEAD") return new HttpResponse(200, null, headers);
    const hasValues = access.may("read", EVERY_KEY);
    // Record the read, so that the stream ends if the token loses the right to it.
    if (hasValues) access.read(EVERY_KEY);
    // This can throw, so it comes before the reader takes a place.
    const state = stateOf(observed);
    const holder = { idleSinceMs: Infinity, evict: () => {} };
    const release = this.shares[hasValues ? "event_readers" : "redacted_event_readers"].take(user, holder);
    if (release === null) return text(503, "too many clients are reading /events", TRY_AGAIN);
    const register = (end: () => void) => {
      const stopWatching = access.onRevoked(holder.evict = end);
      return () => (stopWatching(), release());
    };
    const stream = feed.open(state && stateFields(state), { hasValues, register });
    return new HttpResponse(200, stream.pipeThrough(new TextEncoderStream()), headers);
  }
}

/** Returns who uses how much of a node, for `/status`, `/ui` and the metrics. */
function userReports(tokens: readonly TokenUsage[], shares: Shares): UserReport[] {
  const users: (Partial<TokenUsage> & { name: string })[] = [...tokens, { name: OTHERS }, { name: MONITORING }];
  return users.map((
    { name, commandBytes = null, bytes = null, maxBytes = null, keys = null, leases = null, maxLeases = null },
  ) => ({
    name,
    stored_bytes: bytes,
    limit_bytes: maxBytes,
    command_bytes: commandBytes,
    keys,
    leases,
    limit_leases: maxLeases,
    connections: shares.connections.usedBy(name),
    requests: shares.requests.usedBy(name),
    polls: shares.polls.usedBy(name),
    transfer_bytes: shares.upload_bytes.usedBy(name) + shares.download_bytes.usedBy(name),
  }));
}
