import { readFileSync } from "node:fs";
import { CallError } from "@paxos/client";
import type { EmbeddedNode } from "@paxos/client/server";
import { type Context, Hono } from "hono";
import { bodyLimit } from "hono/body-limit";
import { cors } from "hono/cors";
import { HTTPException } from "hono/http-exception";
import { streamSSE } from "hono/streaming";
import Shop from "./shop.ts";

const PAGE = readFileSync(new URL("page.html", import.meta.url), "utf8").replace(
  "MACHINE_VERSION",
  String(Shop.definition.version),
);

/** A tab outlives a deploy, so its calls have the version of its page. */
const versionOf = (c: Context) => ({ version: Number(c.req.query("version") ?? 1) });

/** There is no login: anyone can hold seats, and list the orders of any address. The page fails over to `origins`. */
export function createApp(node: EmbeddedNode, stopping: AbortSignal, origins: string[] = []) {
  const shop = node.client.connect(Shop);
  const app = new Hono().use(cors({ origin: origins }), bodyLimit({ maxSize: 10_000 }));
  app.get("/", (c) => c.html(PAGE));
  app.get("/origins", (c) => c.json(origins));
  app.get("/health", () => node.health());
  app.get("/serving", (c) => stopping.aborted ? c.text("stopping", 503) : node.health("serving"));
  app.get("/metrics", () => node.metrics());

  // Only these commands are public. Their schemas check the body, so it needs no type here.
  for (const command of ["hold", "release", "buy"] as const) {
    app.post(`/${command}`, async (c) => {
      const body = await c.req.json().catch(() => null);
      const idempotencyKey = c.req.header("Idempotency-Key");
      return c.json(await shop.do(command, body as never, { ...versionOf(c), idempotencyKey }));
    });
  }
  app.onError((error, c) => {
    if (error instanceof HTTPException) return error.getResponse();
    if (!(error instanceof CallError) || error.status >= 500) console.error(error);
    return error instanceof CallError ? c.json(error, error.status) : c.body(null, 500);
  });

  app.get("/orders", async (c) => c.json(await shop.ask("orders", c.req.query("email") ?? "", versionOf(c))));
  app.get("/seats", (c) => {
    const maps = shop.watch("seatMap", undefined, {
      ...versionOf(c),
      signal: AbortSignal.any([c.req.raw.signal, stopping]),
    });
    return streamSSE(c, async (stream) => {
      for await (const map of maps) await stream.writeSSE({ data: JSON.stringify(map) });
    });
  });
  return app;
}
