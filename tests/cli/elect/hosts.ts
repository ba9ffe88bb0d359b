// Hosts that run `paxos elect` in virtual time, with real nodes and clients and fake commands.
import { Candidacy } from "../../../src/cli/elect/candidacy.ts";
import type { Log } from "../../../src/client/jobs/contender.ts";
import { type Lease, leaseMs } from "../../../src/client/leases/election.ts";
import { HolderWrites } from "../../../src/client/leases/holder_writes.ts";
import { Job } from "../../../src/client/jobs/job.ts";
import type { JobOptions } from "../../../src/client/jobs/run_classifier.ts";
import { Service, type ServiceOptions } from "../../../src/client/jobs/service.ts";
import type { PaxosClient } from "../../../src/client/client.ts";
import { Volume } from "../../operator/volume.ts";
import { Servers } from "../../support/servers.ts";
import { VirtualRuntime } from "../../support/virtual_runtime.ts";
import { BEGIN_MS, JOB } from "./job_storm.ts";

/** The scripted behaviour of a fake command. */
export interface Plan {
  /** Run time, unless the command is stopped. */
  readonly tookMs?: number;
  readonly code?: number;
  readonly spawnFails?: boolean;
  /** Time from SIGTERM to exit. */
  readonly endsMs?: number;
}

/** One run of a command. */
export interface Run {
  readonly host: string;
  readonly fence: number;
  /** A job's due time; `null` for a service. */
  readonly due: string | null;
  readonly startMs: number;
  endMs: number;
  /** `null` if the command was stopped because the lease expired. */
  code: number | null;
}

/** A fake `GuardedCommand` that follows a `Plan`. */
export class PlannedCommand {
  readonly ended: Promise<number | null>;
  readonly #resolve: (code: number | null) => void;
  #stopTimer: ReturnType<typeof setTimeout> | undefined;
  #isStopping = false;

  constructor(readonly run: Run, readonly plan: Plan, readonly ttlMs: number, lease: Lease) {
    const { promise, resolve } = Promise.withResolvers<number | null>();
    [this.ended, this.#resolve] = [promise, resolve];
    if (plan.tookMs !== undefined) setTimeout(() => this.#end(plan.code ?? 0), plan.tookMs);
    this.extend(lease);
  }

  extend({ stopAtMs }: Lease): void {
    clearTimeout(this.#stopTimer);
    this.#stopTimer = setTimeout(() => this.stop(), stopAtMs - performance.now());
  }

  stop(): void {
    if (this.#isStopping) return;
    this.#isStopping = true;
    const { stopMs, killMs } = leaseMs(this.ttlMs);
    setTimeout(() => this.#end(null), Math.min(this.plan.endsMs ?? 0, killMs - stopMs));
  }

  signal(signal: Deno.Signal): void {
    if (signal === "SIGKILL") this.#end(137);
    else setTimeout(() => this.#end(143), this.plan.endsMs ?? 0);
  }

  #end(code: number | null): void {
    if (this.run.endMs < Infinity) return;
    clearTimeout(this.#stopTimer);
    this.run.endMs = performance.now();
    this.run.code = this.#isStopping ? null : code;
    this.#resolve(this.run.code);
  }
}

/** A simulated `paxos elect` process. */
export class Elect {
  readonly warnings: string[] = [];
  readonly infos: string[] = [];
  readonly log: Log = (text, isWarning) => void (isWarning ? this.warnings : this.infos).push(text);
  code: number | null = null;
  #command: PlannedCommand | null = null;
  #isDead = false;

  constructor(readonly hosts: Hosts, readonly name: string, readonly plan: Plan, readonly ttlMs: number) {}

  /** Wraps the client so that requests hang once the host has died. */
  clientOf(client: HolderWrites): Pick<PaxosClient, "get" | "propose"> {
    const never = new Promise<never>(() => {});
    return {
      get: (options) => this.#isDead ? never : client.get(options as object),
      propose: (value, options) => this.#isDead ? never : client.propose(value, options as object),
    } as Pick<PaxosClient, "get" | "propose">;
  }

  readonly start = (lease: Lease, due: string | null): PlannedCommand => {
    const { name, hosts, plan, ttlMs } = this;
    if (plan.spawnFails) throw new Deno.errors.NotFound("Failed to spawn");
    const run = { host: name, fence: lease.fence, due, startMs: performance.now(), endMs: Infinity, code: null };
    hosts.runs.push(run);
    return this.#command = new PlannedCommand(run, plan, ttlMs, lease);
  };

  /** Simulates a partition: the command runs until its lease expires. */
  cutOff(): void {
    this.#isDead = true;
  }

  /** Simulates a power failure. */
  die(): void {
    this.#isDead = true;
    this.#command?.signal("SIGKILL");
  }
}

/** `await using` stops the nodes and restores real time. */
export class Hosts implements AsyncDisposable {
  // Created before the sockets become virtual, because it locks a range of real ports.
  readonly servers: Servers = new Servers();
  readonly runtime: VirtualRuntime = new VirtualRuntime();
  readonly runs: Run[] = [];
  /** Real files would finish background writes at arbitrary virtual times. */
  readonly #machine = { files: new Volume(), os: "linux" } as const;

  static async create(): Promise<Hosts> {
    const hosts = new Hosts();
    await hosts.startNodes("A", "B", "C");
    return hosts;
  }

  async startNodes(...names: string[]): Promise<void> {
    await this.runtime.run(Promise.all(names.map((name) => this.servers.start(name, { machine: this.#machine }))));
  }

  async stopNodes(...names: string[]): Promise<void> {
    await this.runtime.run(Promise.all(names.map((name) => this.servers.stop(name))));
  }

  /** Advances virtual time. */
  async advance(ms: number): Promise<void> {
    await this.runtime.run(this.runtime.sleep(ms));
  }

  async service(name: string, plan: Plan = {}, options: Partial<ServiceOptions> = {}): Promise<Candidate> {
    const ttlMs = options.ttlMs ?? 10_000;
    const elect = new Elect(this, name, plan, ttlMs);
    const all = {
      ttlMs,
      value: name,
      waitMs: Infinity,
      deleteCommand: JOB.deleteCommand,
      configHint: "asked the nodes of paxos.json",
      log: elect.log,
      ...options,
    };
    return await this.#start(elect, new Service(all));
  }

  async job(name: string, plan: Plan = {}, options: Partial<JobOptions> = {}): Promise<Candidate> {
    const job = { ...JOB, ...options };
    const elect = new Elect(this, name, plan, job.ttlMs);
    const token = String(10_000_000 + this.#count++);
    return await this.#start(
      elect,
      new Job({ ...job, name, token, wallMs: BEGIN_MS + this.runtime.nowMs, log: elect.log, ...options }),
    );
  }

  #count = 0;

  async #start(elect: Elect, contender: Job | Service): Promise<Candidate> {
    const client = elect.clientOf(
      new HolderWrites(await this.runtime.run(this.servers.client())),
    );
    const candidacy = new Candidacy({ client, key: "it", contender, log: elect.log, start: elect.start });
    const left = candidacy.run().then((code) => elect.code = code);
    return Object.assign(elect, { candidacy, left });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.runtime.run(this.servers[Symbol.asyncDispose]());
    this.runtime[Symbol.dispose]();
  }
}

/** `left` resolves with the exit code. */
export type Candidate = Elect & { readonly candidacy: Candidacy; readonly left: Promise<number> };
