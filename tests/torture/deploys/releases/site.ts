// The booking service under traffic, and what its operator does: restart hosts, read their messages, and audit.
import assert from "node:assert/strict";
import { Cluster } from "../../../support/cluster.ts";
import { until } from "../../../support/until.ts";
import { RequestError } from "./host_process.ts";
import { type HostOptions, Hosts } from "./hosts.ts";
import { Ledger } from "./ledger.ts";
import type { Build } from "./releases.ts";
import { Traffic } from "./traffic.ts";

/** The message with which a deploy has stopped, or `null` if it has not. */
export type Stop = string | null;

const STOPPING_CODES: readonly (string | undefined)[] = ["unfit_file", "switch_failed", "migration_halted"];
const POLLING = { timeoutMs: 60_000, intervalMs: 50 };
const PROBE_TIMEOUT_MS = 500;
const PAGE = 200;

export class Site implements AsyncDisposable {
  readonly traffic: Traffic;
  #isClosed = false;

  static async create(names: readonly string[], options: HostOptions): Promise<Site> {
    const ledger = new Ledger();
    return new Site(new Hosts(await Cluster.create({ names }), ledger, options), ledger, options.log);
  }

  private constructor(readonly hosts: Hosts, readonly ledger: Ledger, readonly log: (line: string) => void) {
    this.traffic = new Traffic(hosts, ledger);
  }

  /** Starts all hosts. */
  async open(build: Build): Promise<void> {
    const { names } = this.hosts.cluster;
    await Promise.all(names.map((name) => this.hosts.start(name, build)));
    assert.equal(await this.#awaitTakeover(build), null);
    this.traffic.enter(names);
    await this.traffic.flow();
  }

  async stop(names: readonly string[]): Promise<void> {
    await this.traffic.leave(names);
    await this.hosts.stop(names);
  }

  /** Restarts these hosts together, and waits until each is ready or says why it is not. */
  async restart(names: readonly string[], build: Build): Promise<Stop> {
    await this.stop(names);
    try {
      await Promise.all(names.map((name) => this.hosts.start(name, build)));
    } catch (error) {
      // In a one-node cluster, `runNode` may refuse the build.
      if (error instanceof RequestError && error.failure.kind === "ConfigurationError") return error.failure.reason;
      throw error;
    }
    this.traffic.enter(names);
    const stop = await this.#awaitVerdict(names, "are ready", (name) => this.hosts.ask(name, "passes", "readyz"));
    await this.traffic.flow();
    return stop;
  }

  /** Restarts one group of hosts after the other, up to the first that stops, and waits until the build runs calls. */
  async deploy(groups: readonly (readonly string[])[], build: Build): Promise<Stop> {
    const { hosts } = this;
    for (const names of groups) {
      const stop = await this.restart(names, build);
      if (stop !== null) return stop;
    }
    if (build.hasMigration && hosts.packaging === "bundles" && hosts.running.length < hosts.cluster.names.length) {
      // The absent host could have another migration.
      await until("a node asks for a buildId", () => this.#messages(hosts.running), {
        ...POLLING,
        holds: (messages) => messages.some(({ text }) => text.includes("buildId")),
      });
      hosts.packaging = "build-id";
      return await this.deploy(groups, build);
    }
    const stop = await this.#awaitTakeover(build);
    await this.traffic.flow();
    return stop;
  }

  /** Reads every booking at each of these hosts. `hidden` is a field that their build cannot show. */
  async audit(names: readonly string[], hidden?: string): Promise<void> {
    const { hosts, ledger, traffic } = this;
    await traffic.leave();
    traffic.throwIfFailed();
    const { ids } = ledger;
    for (const name of names) {
      const found = [];
      for (let at = 0; at < ids.length; at += PAGE) {
        found.push(...await hosts.ask(name, "bookings", ids.slice(at, at + PAGE)));
      }
      const losses = ledger.losses(ids, found, hidden);
      assert(losses.length === 0, `host ${name} shows ${losses.length} losses: ${losses.slice(0, 3).join("; ")}`);
    }
    traffic.enter(hosts.running);
  }

  /** Runs the surveys, which have waited through all deploys, audits every host, and stops the nodes. */
  async close(): Promise<void> {
    const { hosts, ledger, traffic } = this;
    await traffic.leave();
    await hosts.ask(hosts.running[0]!, "work", "survey");
    await until("all actions have run", () => ledger.awaitingLetters, { ...POLLING, holds: (ids) => ids.length === 0 });
    await this.audit(hosts.running);
    await this.stop(hosts.running);
    this.#isClosed = true;
  }

  #awaitTakeover(build: Build): Promise<Stop> {
    const { hosts } = this;
    return this.#awaitVerdict(hosts.running, `serve ${build.name}`, async (name) => {
      if (!await hosts.ask(name, "passes", "serving")) return false;
      return await hosts.ask(name, "build", PROBE_TIMEOUT_MS).catch(() => null) === build.name;
    });
  }

  async #awaitVerdict(
    names: readonly string[],
    goal: string,
    holds: (name: string) => Promise<boolean>,
  ): Promise<Stop> {
    const { stop } = await until(`hosts ${names} ${goal}, or stop the deploy`, async () => {
      const isReached = (await Promise.all(names.map(holds))).every(Boolean);
      const messages = isReached ? [] : await this.#messages(names);
      return { isReached, messages, stop: messages.find(({ code }) => STOPPING_CODES.includes(code))?.text ?? null };
    }, { ...POLLING, holds: ({ isReached, stop }) => isReached || stop !== null });
    this.log(stop === null ? `${names} ${goal}` : `stopped: ${stop}`);
    return stop;
  }

  /** Returns what `paxos status` shows of these nodes, with the advice. */
  async #messages(names: readonly string[]): Promise<{ code: string | undefined; text: string }[]> {
    const statuses = await Promise.all(names.map((name) => this.hosts.cluster.client.status(name)));
    return statuses.flatMap((status) => [
      ...(status?.troubles ?? []).map(({ code, text }) => ({ code, text })),
      ...(status?.refusals ?? []).map(({ code, text, next }) => ({ code, text: `${text}: ${next}` })),
    ]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const { hosts } = this;
    // After a failure, nodes may still be running, or hang.
    if (!this.#isClosed) await hosts.processes[Symbol.asyncDispose]();
    await this.traffic.leave();
    await hosts.cluster[Symbol.asyncDispose]();
  }
}
