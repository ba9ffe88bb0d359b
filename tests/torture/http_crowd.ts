// HTTP load for the overload test: many connections that write new keys, half of them through each API.
import type { PaxosClient } from "../../src/client/client.ts";
import { sleep } from "../support/until.ts";
import { CONSUL_API, NATIVE_API, outcomeOfWrite, type WriteOutcome } from "./http_apis.ts";
import { HttpConnection, type HttpResult } from "./http_connection.ts";

/** The service gives up on a write after five seconds, and must then say so. The rest allows for a busy host. */
const ANSWER_MS = 60_000;
/** Connections that open, or begin to write, at once. */
const BURST = 200;

export class HttpCrowd {
  /** The number of responses of each kind. */
  readonly responses: Record<string, number> = {};
  /** How long each 503 took. */
  readonly refusalsMs: number[] = [];
  readonly #connections: readonly HttpConnection[];
  readonly #violations = new Set<string>();
  readonly #outcomes = new Map<string, WriteOutcome>();
  #writes = 0;

  /** Its keys begin with `prefix`, and its connections are spread over the ports. */
  constructor(readonly prefix: string, ports: readonly number[], connections: number) {
    this.#connections = Array.from({ length: connections }, (_, i) => new HttpConnection(ports[i % ports.length]!));
  }

  /** Opens the connections ahead of the load. */
  open(): Promise<void> {
    return this.#inBursts((connection) => connection.open());
  }

  /** Keeps all connections writing for this long, and waits for the last answers. */
  run(ms: number): Promise<void> {
    const endMs = performance.now() + ms;
    return this.#inBursts((connection) => this.#write(connection, endMs));
  }

  async #inBursts(act: (connection: HttpConnection) => Promise<unknown>): Promise<void> {
    const acts = [];
    for (const connection of this.#connections) if (acts.push(act(connection)) % BURST === 0) await sleep(40);
    await Promise.all(acts);
  }

  async #write(connection: HttpConnection, endMs: number): Promise<void> {
    while (performance.now() < endMs) {
      const api = this.#writes % 2 === 0 ? NATIVE_API : CONSUL_API;
      const key = `${this.prefix}${this.#writes++}`;
      const beganMs = performance.now();
      const result = await connection.ask(api.put(key, key), ANSWER_MS);
      const what = `${api.name} ${describe(result)}`;
      this.responses[what] = (this.responses[what] ?? 0) + 1;
      if (result.status === 503) this.refusalsMs.push(performance.now() - beganMs);
      if (typeof result.status === "string") this.#violations.add(`requests to ${api.name} were ${result.status}`);
      try {
        this.#outcomes.set(key, outcomeOfWrite(api, result));
      } catch {
        this.#violations.add(`unexpected answer: ${what}`);
      }
      // This is what Retry-After asks for.
      if (result.status !== 200) await sleep(1000);
    }
    connection.close();
  }

  /** Compares the store with the answers, and returns all violations. */
  async check(client: PaxosClient): Promise<string[]> {
    const stored = new Set<string>();
    for await (const page of client.kv.pages(this.prefix, { timeoutMs: 30_000 })) {
      if (page.outcome !== "value") return [...this.#violations, `${this.prefix} cannot be listed: ${page.reason}`];
      for (const { key, text } of page.entries) if (text === key) stored.add(key);
    }
    const keys = (...outcomes: WriteOutcome[]) =>
      [...this.#outcomes].filter(([, outcome]) => outcomes.includes(outcome)).map(([key]) => key);
    const lost = keys("chosen").filter((key) => !stored.has(key));
    const applied = keys("refused", "conflict").filter((key) => stored.has(key));
    return [
      ...this.#violations,
      ...lost.length > 0 ? [`${lost.length} acknowledged writes are lost, such as ${lost[0]}`] : [],
      ...applied.length > 0 ? [`${applied.length} refused writes were applied, such as ${applied[0]}`] : [],
    ];
  }
}

function describe(result: HttpResult): string {
  if (typeof result.status === "string" || result.status === 200) return `${result.status}`;
  const reason: string = result.body.startsWith("{") ? JSON.parse(result.body).reason : result.body.trim();
  return `${result.status}: ${reason.replace(/\b[A-C]\b|\d+/g, "_")}`;
}
