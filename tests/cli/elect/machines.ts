// Machines that run `paxos elect` on a virtual clock, with real nodes, real clients, and commands that only exist here.
import { Candidacy } from "../../../src/cli/elect/candidacy.ts";
import type { Say } from "../../../src/cli/elect/contender.ts";
import { type Lease, leaseMs } from "../../../src/client/leases/election.ts";
import { Job, type JobOptions } from "../../../src/cli/elect/job.ts";
import { Service, type ServiceOptions } from "../../../src/cli/elect/service.ts";
import type { PaxosClient } from "../../../src/client/client.ts";
import type { Machine } from "../../../src/storage/atomic_file.ts";
import { REAL_MACHINE } from "../../../src/storage/state_store.ts";
import { Servers } from "../../support/servers.ts";
import { VirtualRoom } from "../virtual_room.ts";
import { BEGIN_MS, JOB } from "./job_storm.ts";
import { Candidacy as Candidacy01 } from "./older/candidacy.ts";

/** What a command does. */
export interface Plan {
  /** How long it runs if nobody stops it. */
  readonly tookMs?: number;
  readonly code?: number;
  /** How long it needs to end after SIGTERM. */
  readonly endsMs?: number;
}

/** One run of a command. */
export interface Run {
  readonly machine: string;
  readonly fence: number;
  /** The time of the run; `null` for a service. */
  readonly due: string | null;
  readonly startMs: number;
  endMs: number;
  /** `null` if it was stopped because of its lease. */
  code: number | null;
}

/** Disks that take no time: nobody pulls the plug here. */
const QUICK: Machine = {
  os: Deno.build.os,
  files: {
    ...REAL_MACHINE.files,
    openSync: (path, options) => Object.assign(Deno.openSync(path, options), { syncSync() {}, syncDataSync() {} }),
  },
};

/** A command with its guard. */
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

/** A `paxos elect` that runs. */
export class Elect {
  readonly troubles: string[] = [];
  readonly news: string[] = [];
  readonly say: Say = (text, isTrouble) => void (isTrouble ? this.troubles : this.news).push(text);
  code: number | null = null;
  #command: PlannedCommand | null = null;
  #isDead = false;

  constructor(readonly machines: Machines, readonly name: string, readonly plan: Plan, readonly ttlMs: number) {}

  /** Like a client, until the machine dies. */
  clientOf(client: PaxosClient): Pick<PaxosClient, "get" | "propose"> {
    const never = new Promise<never>(() => {});
    return {
      get: (options) => this.#isDead ? never : client.get(options as object),
      propose: (value, options) => this.#isDead ? never : client.propose(value, options as object),
    } as Pick<PaxosClient, "get" | "propose">;
  }

  readonly start = (lease: Lease, due: string | null): PlannedCommand => {
    const { name, machines, plan, ttlMs } = this;
    const run = { machine: name, fence: lease.fence, due, startMs: performance.now(), endMs: Infinity, code: null };
    machines.runs.push(run);
    return this.#command = new PlannedCommand(run, plan, ttlMs, lease);
  };

  /** The machine loses its power. */
  die(): void {
    this.#isDead = true;
    this.#command?.signal("SIGKILL");
  }
}

/** `await using` ends all of them. */
export class Machines implements AsyncDisposable {
  // Before the room seeds chance, or tests that run side by side would draw the same ports.
  readonly servers: Servers = new Servers();
  readonly room: VirtualRoom = new VirtualRoom();
  readonly runs: Run[] = [];

  static async create(): Promise<Machines> {
    const machines = new Machines();
    await machines.startNodes("A", "B", "C");
    return machines;
  }

  async startNodes(...names: string[]): Promise<void> {
    await this.room.run(Promise.all(names.map((name) => this.servers.start(name, { machine: QUICK }))));
  }

  async stopNodes(...names: string[]): Promise<void> {
    await this.room.run(Promise.all(names.map((name) => this.servers.stop(name))));
  }

  /** Lets time pass. */
  async pass(ms: number): Promise<void> {
    await this.room.run(new Promise((resolve) => setTimeout(resolve, ms)));
  }

  async service(name: string, plan: Plan = {}, options: Partial<ServiceOptions> = {}): Promise<Candidate> {
    const ttlMs = options.ttlMs ?? 10_000;
    const elect = new Elect(this, name, plan, ttlMs);
    const all = {
      ttlMs,
      value: name,
      waitMs: Infinity,
      asked: "asked the nodes of paxos.json",
      say: elect.say,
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
      new Job({ ...job, name, token, wallMs: BEGIN_MS + this.room.nowMs, say: elect.say, ...options }),
    );
  }

  #count = 0;

  /** The same with the version of commit ed101d4. */
  async older(name: string, plan: Plan, onceMs: number | null, ttlMs = 10_000): Promise<Older> {
    const elect = new Elect(this, name, plan, ttlMs);
    const client = elect.clientOf(await this.room.run(this.servers.client()));
    const power = new AbortController();
    const candidacy = new Candidacy01({
      ...{ client, key: "it", value: name, ttlMs, onceMs, interrupted: power.signal },
      start: (lease) => elect.start(lease, null),
      note: (text) => elect.say(text, false),
    });
    return Object.assign(elect, { interrupt: () => power.abort(), left: candidacy.run() });
  }

  async #start(elect: Elect, contender: Job | Service): Promise<Candidate> {
    const client = elect.clientOf(await this.room.run(this.servers.client()));
    const candidacy = new Candidacy({ client, key: "it", contender, start: elect.start });
    const left = candidacy.run().then((code) => elect.code = code);
    return Object.assign(elect, { candidacy, left });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.room.run(this.servers[Symbol.asyncDispose]());
    this.room[Symbol.dispose]();
  }
}

export type Older = Elect & { readonly left: Promise<number>; interrupt(): void };

/** `left` resolves with the exit code. */
export type Candidate = Elect & { readonly candidacy: Candidacy; readonly left: Promise<number> };
