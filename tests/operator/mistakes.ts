// What an erratic operator does. Each action begins with a healthy cluster and makes only the copies that safety.md
// calls detectable.
import { PaxosClient } from "../../src/client/client.ts";
import { instanceAfterRecovery } from "../../src/protocol/instance_numbers.ts";
import { installState, recoveredState } from "../../src/system/storage/recovery.ts";
import { LogDirectories } from "../../src/system/storage/log_directory.ts";
import { statePath, StateStore } from "../../src/system/storage/state_store.ts";
import type { Load, Origin } from "./load.ts";
import { type Addresses, CLUSTER, type Node, type Site, STATE_DIR, Violation } from "./site.ts";
import { Volume } from "./volume.ts";
import { loadState } from "../../src/node/log/replay.ts";
import { emptyMachine } from "../../src/cli/recovery/source.ts";
import { readCheckpoint } from "../../src/system/storage/legacy/border.ts";
import { convert } from "../../src/system/storage/legacy/conversion.ts";

/** Time in which every member records the progress of the others. */
const RECORDED_MS = 4500;

export const ACTIONS = [
  "restart",
  "clone",
  "rollBack",
  "forgetVolumes",
  "removeWrongMember",
  "move",
  "recreate",
  "recover",
  "changeSettings",
] as const;

export type Action = typeof ACTIONS[number];

export class Operator {
  /** A forgotten node of an earlier cluster, which keeps running during later actions. */
  #leftover: Node | null = null;

  constructor(private readonly site: Site, private readonly load: Load) {}

  async restart(): Promise<void> {
    const { site } = this;
    const names = this.#some(site.names.length);
    await site.stopAll(names);
    await site.sleep(0, 5000);
    for (const name of names) await site.start(name);
    await this.#partitions(2);
  }

  /** Starts a copy of a node at another address, with clients of its own, and later keeps only one of the two. */
  async clone(): Promise<void> {
    const { site, site: { random } } = this;
    const original = random.chance(0.5) ? this.#master() : site.node(random.pick(site.names));
    const { name } = original;
    const volume = random.chance(0.5) ? original.volume : await this.#outdatedCopy(name);
    const nodes = { ...site.config.nodes, [name]: site.newAddress() };
    const clone = await site.startStray(name, volume, nodes);
    await this.#withClients([nodes, site.config.nodes], name, async () => {
      await site.sleep(0, 2000);
      // Each twin has a majority if the others are split between them.
      site.partition([clone, ...this.#others(name).slice(0, (site.names.length - 1) / 2)]);
      await site.sleep(2000, 7000);
      await this.#partitions(1, [clone]);
    });
    if (random.chance(0.7)) return await site.stop(clone);
    await site.stop(original);
    site.config.nodes = nodes;
    site.nodes.set(name, clone);
  }

  /** Restores a snapshot of one node. It is alone at first, and then meets the members that have missed the most. */
  async rollBack(): Promise<void> {
    const { site, site: { random } } = this;
    const name = random.pick(site.names);
    const volume = await this.#outdatedCopy(name);
    const behind = this.#others(name).slice(0, (site.names.length - 1) / 2);
    site.partition(behind);
    const { node } = site.node(name).server;
    const cutAt = node.instanceNumber;
    await this.#withClients(
      [site.config.nodes],
      name,
      () => site.until("the majority writes", () => node.instanceNumber > cutAt + 1),
    );
    await site.stop(site.node(name));
    site.partition([site.node(name)], behind);
    await site.start(name, volume);
    await site.sleep(0, 20_000);
    await this.#withClients([site.config.nodes], behind[0]!.name, async () => {
      await site.sleep(0, 1000);
      site.partition([site.node(name), ...behind]);
      await site.sleep(2000, 5000);
    });
  }

  /** Starts nodes without their volumes, notices, and mounts the volumes again. */
  async forgetVolumes(): Promise<void> {
    const { site, site: { random } } = this;
    const nodes = this.#some(site.names.length).map((name) => site.node(name));
    site.config.join = random.chance(0.5);
    for (const node of nodes) await site.stop(node);
    for (const { name } of nodes) await site.start(name, new Volume());
    site.config.join = true;
    await site.sleep(200, 6000);
    await site.stopAll(nodes.map(({ name }) => name));
    await site.sleep(0, 4000);
    for (const { name, volume } of nodes) {
      await site.start(name, volume);
      await site.sleep(0, 3000);
    }
  }

  /** A minority is lost for good, and the operator removes some member, which is often a live one. */
  async removeWrongMember(): Promise<void> {
    const { site, site: { random } } = this;
    await site.stopAll(this.#some((site.names.length - 1) / 2));
    await site.sleep(0, 5000);
    using client = await site.client();
    const member = random.pick(site.names);
    const removal = await client.remove(member, { timeoutMs: 10_000 });
    site.note(`  remove ${member}: ${JSON.stringify(removal)}`);
    await site.until("the others write", async () => (await client.propose("", { key: "probe" })).outcome === "chosen");
    await site.sleep(3000);
    const other = this.#others(member).find(({ process }) => process.isAlive)!;
    const isMember = other.server.node.state.members.find(member) !== undefined;
    if (removal.outcome === (isMember ? "chosen" : "not_chosen")) {
      throw new Violation("removal", `${removal.outcome}, but ${member} is ${isMember ? "still a" : "no"} member`);
    }
  }

  /** Moves all nodes to new addresses: together with their volumes, or one by one, with or without them. */
  async move(): Promise<void> {
    const { site, site: { random } } = this;
    for (const names of random.chance(0.5) ? [site.names] : site.names.map((name) => [name])) {
      await site.stopAll(names);
      this.#readdress(names);
      for (const name of names) {
        await site.start(name, names.length === 1 && random.chance(0.5) ? new Volume() : undefined);
      }
      await site.healthy();
    }
  }

  /** Creates an empty cluster under the same name, and often moves it past a backup as `paxos restore` does. */
  async recreate(): Promise<void> {
    const { site } = this;
    const backedUpAt = this.#master().server.node.instanceNumber;
    await site.sleep(0, 5000);
    // The new cluster then starts below the old one, as it always does on loopback.
    const hasUnsetClocks = site.random.chance(0.7);
    await this.#replaceCluster(hasUnsetClocks ? "created with unset clocks" : "created", async () => {
      await site.startEmpty({ hasUnsetClocks });
      await site.sleep(3000, 10_000);
      const leftover = this.#leftover;
      const oldId = leftover?.server.node.state.clusterId;
      const isOld = ({ server }: Node) => (server.node.state.clusterId ?? oldId) === oldId;
      // Empty nodes wait for the rest of a cluster that they have found. The operator does what their status advises.
      if (leftover?.process.isAlive && [...site.nodes.values()].every(isOld)) {
        for (const node of [leftover, ...site.nodes.values()]) await site.stop(node, "kill");
        await site.startEmpty({ hasUnsetClocks });
      }
      await site.healthy();
    });
    if (site.random.chance(0.5)) return;
    site.partition();
    using client = await site.client();
    const target = instanceAfterRecovery(backedUpAt, Date.now());
    await site.until("the instance moves forward", async () => (await client.advance(target)).outcome === "chosen");
    await this.load.restored();
  }

  /** Recovers from one volume, which may be an old snapshot. */
  async recover(): Promise<void> {
    const { site, site: { random } } = this;
    const name = random.pick(site.names);
    using client = await site.client();
    const mark = `mark ${site.scheduler.nowMs}`;
    await site.until("a write", async () => (await client.propose(mark, { key: "mark" })).outcome === "chosen");
    await site.sleep(RECORDED_MS);
    const snapshot = random.chance(0.5) ? await this.#outdatedCopy(name) : null;
    await this.#replaceCluster("recovered", async () => {
      const machine = { files: (snapshot ?? site.node(name).volume).copy(), os: "linux" } as const;
      const store = StateStore.open(statePath(STATE_DIR, CLUSTER, name), machine);
      const checkpoint = readCheckpoint(store, { name, cluster: CLUSTER })!;
      store.close();
      const files = new LogDirectories(store.path, machine);
      const survivor = convert(loadState(checkpoint, files).state, null, files, { emptyMachine });
      const { host, port } = site.config.nodes[name]!;
      const state = recoveredState(survivor, { name, address: `${host}:${port}`, nowMs: Date.now() });
      installState(state, { stateDir: STATE_DIR, cluster: CLUSTER, name, machine }, survivor.segments!());
      for (const other of random.shuffled(site.names)) {
        await site.start(other, other === name ? machine.files : new Volume());
      }
      await site.healthy();
    });
    await site.until("a read", async () => {
      const found = await client.get({ key: "mark" });
      if (found.outcome === "value" && found.value !== mark) {
        throw new Violation("recovery", `read ${found.value}, not ${mark}`);
      }
      return found.outcome === "value";
    });
  }

  /** Rolls out other settings, and cuts off the master while they differ. */
  async changeSettings(): Promise<void> {
    const { site, site: { random, config } } = this;
    config.leaseWindowMs = random.pick([300, 1000, 2000, 8000].filter((ms) => ms !== (config.leaseWindowMs ?? 2000)));
    config.syncIntervalMs = random.pick([500, 1000]);
    const master = this.#master();
    if (random.chance(0.2)) site.master = !site.master;
    const others = this.#others(master.name).map(({ name }) => name);
    for (const name of others) {
      await site.stop(site.node(name));
      await site.start(name);
      await site.sleep(0, 3000);
    }
    await this.#withClients([config.nodes], master.name, async () => {
      await site.sleep(0, 9000);
      site.partition([master]);
      await site.sleep(2000, 6000);
    });
    await site.stop(master);
    await site.start(master.name);
  }

  /** Stops all nodes and starts a new cluster. Often a node of the old one comes back before or after that. */
  async #replaceCluster(origin: Origin, create: () => Promise<void>): Promise<void> {
    const { site, site: { random } } = this;
    if (this.#leftover !== null) await site.stop(this.#leftover);
    await site.stopAll();
    await site.sleep(500, 3000);
    this.load.beginEra(origin);
    const { name, volume } = site.node(random.pick(site.names));
    const nodes = site.config.nodes;
    const returns = random.pick(["never", "before", "after"]);
    if (returns !== "never") this.#readdress(random.chance(0.7) ? [name] : site.names);
    if (returns === "before") this.#leftover = await site.startStray(name, volume, nodes);
    await create();
    if (returns === "after") this.#leftover = await site.startStray(name, volume, nodes);
    if (returns !== "never") await this.#partitions(2, [this.#leftover!]);
  }

  /** Copies a volume, and waits until every member has recorded later progress of that node. */
  async #outdatedCopy(name: string): Promise<Volume> {
    const { site } = this;
    const { volume, server: { node } } = site.node(name);
    const copy = volume.copy();
    const copiedAt = node.instanceNumber;
    await site.until(`node ${name} advances`, () => node.instanceNumber > copiedAt + 1);
    const { loss } = site.network;
    site.network.loss = 0;
    await site.sleep(RECORDED_MS);
    site.network.loss = loss;
    return copy;
  }

  async #partitions(maxCount: number, strays: readonly Node[] = []): Promise<void> {
    const { site, site: { random } } = this;
    for (let count = random.below(maxCount + 1); count > 0; count--) {
      site.partition([...site.nodes.values(), ...strays].filter(() => random.chance(0.5)));
      await site.sleep(500, 5000);
    }
  }

  /** Adds a busy client of one node for each configuration. */
  async #withClients(configurations: readonly Addresses[], node: string, during: () => Promise<void>): Promise<void> {
    const end = new AbortController();
    const { secretFile } = this.site;
    const clients: PaxosClient[] = [];
    for (const nodes of configurations) clients.push(await PaxosClient.open({ cluster: CLUSTER, nodes, secretFile }));
    for (const client of clients) this.load.work(client, end.signal, node, 300).then(() => client.close());
    await during();
    end.abort();
  }

  #readdress(names: readonly string[]): void {
    const { site } = this;
    site.config.nodes = { ...site.config.nodes, ...Object.fromEntries(names.map((name) => [name, site.newAddress()])) };
  }

  /** Returns from one to `max` names. */
  #some(max: number): string[] {
    const { random, names } = this.site;
    return random.shuffled(names).slice(0, 1 + random.below(max));
  }

  #others(name: string): Node[] {
    return this.site.random.shuffled([...this.site.nodes.values()].filter((node) => node.name !== name));
  }

  /** Returns the master, or any node if there is none. */
  #master(): Node {
    const nodes = this.site.random.shuffled([...this.site.nodes.values()]);
    return nodes.find(({ server }) => server.node.isMaster) ?? nodes[0]!;
  }
}
