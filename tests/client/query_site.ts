// Real servers and clients in virtual time, with queries that block their node and count their runs.
import { collection, machine } from "../../src/machine/machine.ts";
import type { NodeOptions } from "../../src/node/ports.ts";
import { Server } from "../../src/server/host/server.ts";
import { Site } from "../operator/site.ts";
import type { Volume } from "../operator/volume.ts";

// Virtual time would not wait for this.
await import("../../src/client/calls/live_query.ts");

/** `id` keeps queries from sharing a run. */
export type Cost = Readonly<{ ms?: number; length?: number; id?: number }>;

let onRun = (_ms: number): void => {};

export const Tally = machine({
  name: "tally",
  timeLimitMs: 5000,
  collections: { counts: collection<string, number>() },
  commands: { add: ({ counts }) => counts.set("all", (counts.get("all") ?? 0) + 1) },
  queries: {
    count: ({ counts }, { ms = 0 }: Cost) => (onRun(ms), counts.get("all") ?? 0),
    page: (_, { ms = 0, length = 0 }: Cost) => (onRun(ms), "x".repeat(length)),
  },
});

export class QuerySite extends Site {
  /** The node of each run. */
  runs: string[] = [];
  readonly #busyUntilMs = new Map<string, number>();
  #spentMs = 0;

  constructor(seed = 1, master = false) {
    super({ seed, master, createMachine: () => new Tally() });
    const { scheduler } = this;
    // A watchdog counts real time, and would kill the tests if a scenario ended during a query. Embedded nodes have
    // none.
    const start = Server.start.bind(Server);
    scheduler.replace(Server, {
      start: (options: Parameters<typeof start>[0]) => start({ ...options, isEmbedded: true }),
    });
    const schedule = scheduler.schedule.bind(scheduler);
    // A busy host neither sends nor receives.
    scheduler.schedule = (delayMs, run, process = scheduler.current) => {
      const runWhenIdle = (): void => {
        if (this.#busyMs(process.host) > 1e-6) schedule(this.#busyMs(process.host), runWhenIdle, process);
        else if (task.run !== null) run();
      };
      const task = schedule(this.#busyMs(scheduler.current.host) + delayMs, runWhenIdle, process);
      return task;
    };
    onRun = (ms) => {
      const name = this.names.find((name) => this.node(name).process === scheduler.current)!;
      this.runs.push(name);
      this.#spentMs += ms;
      this.freeze(name, ms);
    };
  }

  override async start(name: string, volume?: Volume): Promise<void> {
    await super.start(name, volume);
    const runWithin: NodeOptions["runWithin"] = (_, run) => {
      this.#spentMs = 0;
      run(() => this.#spentMs);
      return this.#spentMs;
    };
    Object.assign(this.node(name).server.node.options, { runWithin });
  }

  override async bootstrap(): Promise<void> {
    await super.bootstrap();
    using client = await this.client();
    await client.connect(Tally).do("add");
  }

  freeze(name: string, ms: number): void {
    const { host } = this.node(name).process;
    this.#busyUntilMs.set(host, this.scheduler.nowMs + this.#busyMs(host) + ms);
  }

  /** Returns the virtual time that the work takes. */
  async time(work: () => Promise<unknown>): Promise<number> {
    const beganMs = this.scheduler.nowMs;
    await work();
    return this.scheduler.nowMs - beganMs;
  }

  #busyMs(host: string): number {
    return Math.max((this.#busyUntilMs.get(host) ?? 0) - this.scheduler.nowMs, 0);
  }
}
