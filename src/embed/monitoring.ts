// The health checks and metrics of `paxos serve --http`, for the application's own web server.
import type { PaxosClient } from "../client/client.ts";
import type { Server } from "../server/host/server.ts";
import type { Counts } from "../server/http/counts.ts";
import { Health } from "../server/http/health.ts";
import { metricsText, metricsType } from "../server/http/metrics.ts";
import { activityOf } from "../server/http/node_view.ts";
import { type HttpResponse, text } from "../server/http/responses.ts";

export function monitoringOf(
  { node, node: { name }, traffic }: Server,
  client: PaxosClient,
  counts: Counts,
  stopping: AbortSignal,
  hasSecret: boolean,
): { health(check?: string): Promise<Response>; metrics(accept?: string | null): Promise<Response> } {
  const health = new Health(client, name, hasSecret);
  return {
    async health(check: string = "readyz"): Promise<Response> {
      if (check === "readyz" || check === "serving") return toResponse(await health.readiness(stopping, check));
      if (check === "livez" || check === "healthz") return toResponse(await health[check]());
      throw new RangeError(`the health check is ${check}: use "readyz", "serving", "livez" or "healthz"`);
    },
    async metrics(accept: string | null = null): Promise<Response> {
      const type = metricsType(accept);
      const status = await health.status();
      const activity = status && activityOf(node, () => true);
      const body = metricsText({ name, status, counts, traffic, activity }, type);
      return toResponse(text(200, body, { "content-type": type }));
    },
  };
}

function toResponse({ body, status, headers }: HttpResponse): Response {
  return new Response(body, { status, headers: Object.fromEntries(headers) });
}
