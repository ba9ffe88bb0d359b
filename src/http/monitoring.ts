import type { PaxosClient } from "../client/client.ts";
import type { Access } from "./access/access.ts";
import { shownStatus } from "./access/redaction.ts";
import { EVERY_KEY } from "./access/rights.ts";
import type { EventFeed } from "./event_feed.ts";
import { stateFields } from "./event_json.ts";
import { Health } from "./health.ts";
import { statusToJson } from "./json.ts";
import { metricsText, metricsType } from "./metrics.ts";
import { defaultValueOf, type ServerView, stateOf } from "./node_view.ts";
import { RequestCounts } from "./request_counts.ts";
import { HEADERS, json, text, TRY_AGAIN } from "./responses.ts";

export interface MonitoringOptions {
  /** The node's name. */
  readonly name: string;
  readonly observed: ServerView;
  readonly feed: EventFeed;
}

/** Answers `/metrics`, `/status` and `/events`. */
export class Monitoring {
  readonly health: Health;
  readonly requests: RequestCounts = new RequestCounts();

  constructor(private readonly options: MonitoringOptions, client: PaxosClient) {
    this.health = new Health(client, options.name);
  }

  async metrics(headers: Headers): Promise<Response> {
    const { observed: { traffic }, name, feed: { counts } } = this.options;
    const type = metricsType(headers.get("accept"));
    const status = await this.health.status();
    return text(200, metricsText({ name, status, counts, traffic, requests: this.requests }, type), {
      "content-type": type,
    });
  }

  async status(access: Access): Promise<Response> {
    const { observed, name } = this.options;
    const status = await this.health.status();
    const value = access.may("read", EVERY_KEY) ? defaultValueOf(observed) : null;
    return json(status === null ? 503 : 200, statusToJson(name, status && shownStatus(access, status), value));
  }

  events(access: Access, method: string): Response {
    const { feed, observed } = this.options;
    // nginx would hold events back until its buffer is full.
    const headers = { ...HEADERS, "content-type": "text/event-stream", "x-accel-buffering": "no" };
    if (method === "HEAD") return new Response(null, { headers });
    const hasValues = access.may("read", EVERY_KEY);
    // The stream ends when the token loses this right.
    if (hasValues) access.read(EVERY_KEY);
    const stream = feed.open(stateFields(stateOf(observed)), { hasValues, onRevoked: (end) => access.onRevoked(end) });
    if (stream === null) return text(503, "too many clients are reading /events", TRY_AGAIN);
    return new Response(stream.pipeThrough(new TextEncoderStream()), { headers });
  }
}
