// The hosts of the booking service: their cluster, and the build that each runs.
import { toFileUrl } from "@std/path";
import { join } from "../../../../src/system/platform/paths.ts";
import type { Cluster } from "../../../support/cluster.ts";
import type { Methods } from "./host.ts";
import type { Answer, HostProcesses } from "./host_process.ts";
import type { Ledger } from "./ledger.ts";
import { type Build, sourceOf } from "./releases.ts";

/** All hosts have the same file; or each has its own bundle; or those bundles also have a `buildId`. */
export const PACKAGINGS = ["same", "bundles", "build-id"] as const;
export type Packaging = typeof PACKAGINGS[number];

export interface HostOptions {
  readonly processes: HostProcesses;
  readonly packaging: Packaging;
  readonly master: boolean;
  readonly log: (line: string) => void;
}

export class Hosts {
  /** The builds of the hosts whose nodes are running. */
  readonly builds = new Map<string, Build>();
  packaging: Packaging;
  /** Replace them only while no node is running. */
  processes: HostProcesses;

  constructor(readonly cluster: Cluster, private readonly ledger: Ledger, private readonly options: HostOptions) {
    this.packaging = options.packaging;
    this.processes = options.processes;
  }

  get running(): string[] {
    return [...this.builds.keys()].sort();
  }

  async start(name: string, build: Build): Promise<void> {
    const { cluster, packaging, options: { log, master } } = this;
    const bundle = packaging === "same" ? "" : name;
    const file = join(cluster.directory, `${build.name}.${packaging}.${name}.ts`);
    await Deno.writeTextFile(file, sourceOf(build, { bundle, hasBuildId: packaging === "build-id" }));
    this.processes.byName.get(name)!.listener = (output) => {
      if (typeof output === "string") log(`  ${name}: ${output}`);
      else this.ledger.recordLetter(output.action, output.id, output.note);
    };
    log(`${name} starts ${build.name}`);
    await this.ask(name, "start", toFileUrl(file).href, { config: cluster.configFile, master });
    this.builds.set(name, build);
  }

  /** The workers stop first, because they need a quorum to report their results. */
  async stop(names: readonly string[]): Promise<void> {
    const running = names.filter((name) => this.builds.delete(name));
    for (const method of ["stopWorkers", "stop"] as const) {
      await Promise.all(running.map((name) => this.ask(name, method)));
    }
  }

  ask<Method extends keyof Methods>(
    name: string,
    method: Method,
    ...args: Parameters<Methods[Method]>
  ): Promise<Answer<Method>> {
    return this.processes.byName.get(name)!.ask(method, ...args);
  }
}
