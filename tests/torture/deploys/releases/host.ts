// A process of the booking service, which embeds the node that its argument names. It takes a request on each line of
// its input. A deploy replaces the node and the service, but keeps the process, because loading the library would take
// most of a run's time. It uses only the public API, so that it also runs on an earlier release.
import process from "node:process";
import { createInterface } from "node:readline";
import { CallError } from "@paxos/paxos/client";
import { type EmbeddedNode, runNode } from "@paxos/paxos/server";
import type * as App from "./app.ts";

export type Methods = typeof methods;
export type Failure = { readonly kind: string; readonly reason: string };
export type Reply = { readonly serial: number; readonly result?: unknown; readonly failure?: Failure };
export type Letter = { readonly action: App.ActionName; readonly id: string; readonly note: string | undefined };

let running: { app: typeof App; node: EmbeddedNode; stopping: AbortController; workers: Promise<void>[] };

const print = (output: Reply | Letter): void => console.log(JSON.stringify(output));
const service = (timeoutMs?: number | null): App.Service =>
  running.app.serviceOf(running.node.client, timeoutMs ? { timeoutMs } : {});

const methods = {
  async start(file: string, options: { config: string; master: boolean }): Promise<void> {
    const app: typeof App = await import(file);
    const node = await runNode({ ...options, name: process.argv[2]!, machine: app.default });
    node.finished.then((error) => error === null || Promise.reject(error));
    running = { app, node, stopping: new AbortController(), workers: [] };
    methods.work("confirm");
  },
  async stopWorkers(): Promise<void> {
    running.stopping.abort();
    await Promise.all(running.workers);
  },
  stop: () => running.node.stop(),
  work(action: App.ActionName): void {
    running.workers.push(
      service().work(action, (id, note) => print({ action, id, note }), running.stopping.signal),
    );
  },
  passes: async (check: "readyz" | "serving") => (await running.node.health(check)).ok,
  book: (form: App.Fields, timeoutMs: number | null) => service(timeoutMs).book(form),
  resize: (form: App.Fields, timeoutMs: number | null) => service(timeoutMs).resize(form),
  build: (timeoutMs: number) => service(timeoutMs).build(),
  bookings: (ids: string[]) => service().bookings(ids),
};

function failureOf(error: Error): Failure {
  if (!(error instanceof CallError)) return { kind: error.name, reason: error.message };
  return { kind: error.kind, reason: Object(error.cause).reason ?? error.message };
}

createInterface({ input: process.stdin }).on("close", () => process.exit()).on("line", async (line) => {
  const [serial, method, ...args] = JSON.parse(line);
  try {
    print({ serial, result: await Object(methods)[method](...args) });
  } catch (error) {
    print({ serial, failure: failureOf(error as Error) });
  }
});
