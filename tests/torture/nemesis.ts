import type { Random } from "../../src/machine/define/random.ts";
import type { Cluster } from "../support/cluster.ts";
import { sleep } from "../support/until.ts";
import { NO_FAULTS } from "./faulty_socket.ts";
import { mayLose, membersOf, removable } from "./losses.ts";

const REMOVAL = /was removed from the cluster/;

/** Injects crashes, pauses, partitions, packet faults, disk faults and membership changes into a real cluster. */
export class Nemesis {
  /** How often each fault was injected. */
  readonly counts = {
    kills: 0,
    "all at once": 0,
    pauses: 0,
    cuts: 0,
    "packet faults": 0,
    "slow disks": 0,
    "lost disks": 0,
    joined: 0,
    removed: 0,
  };
  /** Unexpected node exits. */
  readonly violations: string[] = [];
  /** Nodes reserved by a fault in progress, so that no other fault kills one while it restarts. */
  readonly #busy = new Set<string>();
  /** Storage IDs whose removal was requested and may still take effect. */
  readonly #leaving = new Set<string>();

  /** `names` lists every node that may run. `random` picks the faults, but their timing is not reproducible. */
  constructor(readonly cluster: Cluster, readonly names: readonly string[], readonly random: Random) {
    for (const name of cluster.names) this.#watch(name);
  }

  /**
   * Injects faults for `ms`, then heals the network and leaves all members running. Each series of faults gets at least
   * one turn, however late its timer fires.
   */
  async injectFaults(ms: number): Promise<void> {
    const endMs = performance.now() + ms;
    const repeat = async (meanMs: number, act: () => Promise<void> | void) => {
      await sleep(this.random.wait(meanMs) % ms);
      do {
        await act();
        await sleep(Math.min(this.random.wait(meanMs), Math.max(endMs - performance.now(), 0)));
      } while (performance.now() < endMs);
    };
    await Promise.all([
      repeat(2000, () => this.#crash()),
      repeat(3000, () => this.#pause()),
      repeat(2500, () => this.#partition()),
      repeat(4000, () => this.#slowDisks()),
      repeat(1500, () => this.#changePacketFaults()),
      repeat(2500, () => this.random.chance(0.5) ? this.#loseDisk() : this.#changeMembers()),
    ]);
    await this.#setFaults(this.names, NO_FAULTS);
  }

  /** Records a violation if the node exits for any reason other than removal from the cluster. */
  #watch(name: string): void {
    const process = this.cluster.running.get(name)!;
    // The node's callers may print much after this line.
    const removal = REMOVAL.test(process.tail) || process.line(REMOVAL).then(() => true, () => false);
    Promise.all([process.exited, removal]).then(([code, wasRemoved]) => {
      if (this.cluster.running.get(name) !== process) return;
      this.cluster.running.delete(name);
      if (code === 0 && wasRemoved) return;
      this.violations.push(`node ${name} exited unexpectedly with code ${code}: ${process.tail}`);
    });
  }

  async #crash(): Promise<void> {
    const all = this.random.chance(0.1);
    await this.#withNodes(all ? this.names.length : 1, async (victims) => {
      this.counts.kills += victims.length;
      if (all) this.counts["all at once"]++;
      await this.cluster.kill(victims);
      await sleep(this.random.wait(500));
      await this.#start(victims);
    });
  }

  async #pause(): Promise<void> {
    await this.#withNodes(1, async ([name]) => {
      this.counts.pauses++;
      // A removed node may exit at any moment, and `Deno.kill` would then throw.
      const process = this.cluster.running.get(name!)!;
      void process.kill("SIGSTOP");
      await sleep(this.random.wait(700));
      void process.kill("SIGCONT");
    });
  }

  /** Partitions the nodes for a while, in one direction or both. */
  async #partition(): Promise<void> {
    this.counts.cuts++;
    const shuffled = this.random.shuffled(this.names);
    const part = shuffled.slice(0, 1 + this.random.below(shuffled.length - 1));
    const others = shuffled.filter((name) => !part.includes(name));
    await this.#setFaults(part, { cuts: this.#portsOf(others) });
    if (this.random.chance(0.7)) await this.#setFaults(others, { cuts: this.#portsOf(part) });
    await sleep(this.random.wait(700));
    await this.#setFaults(this.names, { cuts: [] });
  }

  async #slowDisks(): Promise<void> {
    const { random, names } = this;
    this.counts["slow disks"]++;
    await this.#setFaults(random.chance(0.5) ? names : [random.pick(names)], { saveMs: random.between(20, 400) });
    await sleep(random.wait(700));
    await this.#setFaults(names, { saveMs: 0 });
  }

  async #changePacketFaults(): Promise<void> {
    const { random } = this;
    this.counts["packet faults"]++;
    await this.#setFaults(this.names, {
      loss: random.chance(0.5) ? 0.2 * random.unit() : 0,
      duplication: random.chance(0.5) ? 0.2 * random.unit() : 0,
      delayMs: random.chance(0.3) ? random.wait(20) : 0,
    });
  }

  /** Restarts a node with its usual command, after deleting its files if the cluster can tolerate that. */
  async #loseDisk(): Promise<void> {
    await this.#withNodes(1, async ([name]) => {
      await this.cluster.kill([name!]);
      this.counts.kills++;
      if (mayLose(name!, this.cluster, this.names, this.#leaving)) {
        this.counts["lost disks"]++;
        // An operator may remove only the state file, which leaves the segments behind.
        if (this.random.chance(0.5)) Deno.removeSync(this.cluster.stateFile(name!));
        else this.cluster.wipe(name!);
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
      // The node may be running already, waiting to be restarted with --join.
      await cluster.kill([name]);
      await this.#start([name], "--join").finally(() => this.#busy.delete(name));
      return;
    }
    const name = random.pick(members);
    const storageId = removable(name, cluster, names, this.#leaving);
    if (storageId === null) return;
    this.#leaving.add(storageId);
    const { outcome } = await cluster.client.remove(name, { timeoutMs: 2000 });
    if (outcome === "chosen") this.counts.removed++;
  }

  async #start(names: readonly string[], ...more: string[]): Promise<void> {
    await Promise.all(names.map(async (name) => {
      await this.cluster.startWith(name, ...more);
      this.#watch(name);
    }));
  }

  /** Reserves up to `count` random running nodes while `act` runs. */
  async #withNodes(count: number, act: (names: readonly string[]) => Promise<void>): Promise<void> {
    const free = this.names.filter((name) => !this.#busy.has(name) && this.cluster.running.has(name));
    const taken = this.random.shuffled(free).slice(0, count);
    if (taken.length === 0) return;
    for (const name of taken) this.#busy.add(name);
    await act(taken).finally(() => taken.forEach((name) => this.#busy.delete(name)));
  }

  async #setFaults(names: readonly string[], faults: object): Promise<void> {
    await Promise.all(names.map((name) => this.cluster.running.get(name)?.tell(JSON.stringify(faults))));
  }

  #portsOf(names: readonly string[]): number[] {
    return names.map((name) => this.cluster.addresses[name]!.port);
  }
}
