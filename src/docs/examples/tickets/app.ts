import { readFileSync } from "node:fs";
import type { FailureKind } from "@paxos/client";
import type { EmbeddedNode } from "@paxos/client/server";
import { type Context, Hono } from "hono";
import { bodyLimit } from "hono/body-limit";
import { cors } from "hono/cors";
import { streamSSE } from "hono/streaming";
import Shop from "./shop.ts";

const PAGE = readFileSync(new URL("page.html", import.meta.url), "utf8").replace(
  "MACHINE_VERSION",
  String(Shop.definition.version),
);
const STATUS = { argument: 400, refusal: 409, bug: 500, unavailable: 503, unknown: 504 } as const;

/** A tab outlives a deploy, so its calls have the version of its page. */
const versionOf = (c: Context) => ({ version: Number(c.req.query("version") ?? 1) });

function fail(c: Context, failure: { reason: string; kind?: FailureKind; data?: unknown }) {
  // Only a command that may have taken effect has no kind.
  const kind = failure.kind ?? "unknown";
  if (STATUS[kind] >= 500) console.error(`${c.req.path}: ${failure.reason}`);
  return c.json({ kind, data: failure.data, reason: kind === "argument" ? failure.reason : undefined }, STATUS[kind]);
}

/** There is no login: anyone can hold seats, and list the orders of any address. The page fails over to `origins`. */
export function createApp(node: EmbeddedNode, stopping: AbortSignal, origins: string[] = []) {
  const shop = node.client.machine(Shop);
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
      const write = await shop.do(command, body as never, {
        ...versionOf(c),
        idempotencyKey: c.req.header("Idempotency-Key"),
      });
      return write.outcome === "chosen" ? c.json(write.answer) : fail(c, write);
    });
  }
  app.get("/orders", async (c) => {
    const read = await shop.ask("orders", c.req.query("email") ?? "", versionOf(c));
    return read.outcome === "value" ? c.json(read.answer) : fail(c, read);
  });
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
