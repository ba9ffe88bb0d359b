// What is done to a cluster of processes: signals, cuts, weather, lost disks, members that come and go.
import type { Random } from "../../src/machine/random.ts";
import type { Cluster } from "../support/cluster.ts";
import { FINE } from "./faulty_socket.ts";
import { mayLose, membersOf, removable } from "./losses.ts";

/** Does it, until it is told to stop. */
export class Tormentor {
  /** How often each thing was done. */
  readonly counts = {
    kills: 0,
    "all at once": 0,
    pauses: 0,
    cuts: 0,
    weather: 0,
    "slow disks": 0,
    "lost disks": 0,
    joined: 0,
    removed: 0,
  };
  /** What nodes did that they must not, a sentence each. */
  readonly violations: string[] = [];
  /** The nodes that somebody is at: none is killed that is being started. */
  readonly #busy = new Set<string>();
  /** Memories whose removal was asked for: it may come late. */
  readonly #leaving = new Set<string>();

  /** `names` are all nodes that may ever run. Chance decides what is done; when it happens is up to the machine. */
  constructor(readonly cluster: Cluster, readonly names: readonly string[], readonly random: Random) {
    for (const name of cluster.names) this.#watch(name);
  }

  /** Torments for so long, then heals everything and brings all members back. */
  async torment(ms: number): Promise<void> {
    const endMs = performance.now() + ms;
    const again = async (meanMs: number, act: () => Promise<void> | void) => {
      while (true) {
        await pause(Math.min(this.random.wait(meanMs), endMs - performance.now()));
        if (performance.now() >= endMs) return;
        await act();
      }
    };
    await Promise.all([
      again(2000, () => this.#crash()),
      again(3000, () => this.#pause()),
      again(2500, () => this.#cut()),
      again(4000, () => this.#slowDisks()),
      again(1500, () => this.#changeWeather()),
      again(2500, () => this.random.chance(0.5) ? this.#loseDisk() : this.#changeMembers()),
    ]);
    await this.#tell(this.names, FINE);
  }

  /** A node may end by itself only when it has been removed. */
  #watch(name: string): void {
    const process = this.cluster.running.get(name)!;
    process.exited.then((code) => {
      if (this.cluster.running.get(name) !== process) return;
      this.cluster.running.delete(name);
      if (code === 0 && process.tail.includes("was removed from the cluster")) return;
      this.violations.push(`node ${name} ended by itself with exit code ${code}: ${process.tail}`);
    });
  }

  async #crash(): Promise<void> {
    const all = this.random.chance(0.1);
    await this.#with(all ? this.names.length : 1, async (victims) => {
      this.counts.kills += victims.length;
      if (all) this.counts["all at once"]++;
      await this.cluster.kill(victims);
      await pause(this.random.wait(500));
      await this.#start(victims);
    });
  }

  async #pause(): Promise<void> {
    await this.#with(1, async ([name]) => {
      this.counts.pauses++;
      const { pid } = this.cluster.running.get(name!)!;
      Deno.kill(pid, "SIGSTOP");
      await pause(this.random.wait(700));
      Deno.kill(pid, "SIGCONT");
    });
  }

  /** Some nodes no longer reach the others, or are no longer reached either. */
  async #cut(): Promise<void> {
    this.counts.cuts++;
    const shuffled = this.random.shuffled(this.names);
    const part = shuffled.slice(0, 1 + this.random.below(shuffled.length - 1));
    const others = shuffled.filter((name) => !part.includes(name));
    await this.#tell(part, { cuts: this.#portsOf(others) });
    if (this.random.chance(0.7)) await this.#tell(others, { cuts: this.#portsOf(part) });
    await pause(this.random.wait(700));
    await this.#tell(this.names, { cuts: [] });
  }

  async #slowDisks(): Promise<void> {
    const { random, names } = this;
    this.counts["slow disks"]++;
    await this.#tell(random.chance(0.5) ? names : [random.pick(names)], { saveMs: random.between(20, 400) });
    await pause(random.wait(700));
    await this.#tell(names, { saveMs: 0 });
  }

  async #changeWeather(): Promise<void> {
    const { random } = this;
    this.counts.weather++;
    await this.#tell(this.names, {
      loss: random.chance(0.5) ? 0.2 * random.unit() : 0,
      duplication: random.chance(0.5) ? 0.2 * random.unit() : 0,
      delayMs: random.chance(0.3) ? random.wait(20) : 0,
    });
  }

  /** The node comes back by the usual command, as a new memory. */
  async #loseDisk(): Promise<void> {
    await this.#with(1, async ([name]) => {
      await this.cluster.kill([name!]);
      this.counts.kills++;
      if (mayLose(name!, this.cluster, this.names, this.#leaving)) {
        this.counts["lost disks"]++;
        Deno.removeSync(this.cluster.stateFile(name!));
      }
      await this.#start([name!]);
    });
  }

  async #changeMembers(): Promise<void> {
    const { cluster, names, random } = this;
    const members = membersOf(cluster, names);
    const missing = names.filter((name) => !members.includes(name) && !this.#busy.has(name));
    if (missing.length > 0) {
      const name = random.pick(missing);
      this.counts.joined++;
      this.#busy.add(name);
      // It may run, and wait for somebody to start it like this.
      await cluster.kill([name]);
      await this.#start([name], "--join").finally(() => this.#busy.delete(name));
      return;
    }
    const name = random.pick(members);
    const memory = removable(name, cluster, names, this.#leaving);
    if (memory === null) return;
    this.#leaving.add(memory);
    const { outcome } = await cluster.client.remove(name, { timeoutMs: 2000 });
    if (outcome === "chosen") this.counts.removed++;
  }

  async #start(names: readonly string[], ...more: string[]): Promise<void> {
    await Promise.all(names.map(async (name) => {
      await this.cluster.startWith(name, ...more);
      this.#watch(name);
    }));
  }

  /** Takes so many of the nodes that run, and gives them back afterwards. */
  async #with(count: number, act: (names: readonly string[]) => Promise<void>): Promise<void> {
    const free = this.names.filter((name) => !this.#busy.has(name) && this.cluster.running.has(name));
    const taken = this.random.shuffled(free).slice(0, count);
    if (taken.length === 0) return;
    for (const name of taken) this.#busy.add(name);
    await act(taken).finally(() => taken.forEach((name) => this.#busy.delete(name)));
  }

  async #tell(names: readonly string[], faults: object): Promise<void> {
    await Promise.all(names.map((name) => this.cluster.running.get(name)?.tell(JSON.stringify(faults))));
  }

  #portsOf(names: readonly string[]): number[] {
    return names.map((name) => this.cluster.addresses[name]!.port);
  }
}

/** Waits; at least until the next turn. */
export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, Math.max(ms, 0)));
}
