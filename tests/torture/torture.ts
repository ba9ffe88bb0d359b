/**
 * Torture: real processes behind a network that loses, doubles, delays, reorders and cuts; nodes killed with SIGKILL and stopped with
 * SIGSTOP; disks lost whenever the guarantee allows it; members that come and go; and clients that write, read and compare-and-set:
 *
 *   deno task torture [--seconds N] [--seed N] [--nodes N] [--master]
 *
 * It goes in rounds, each with two values of its own. After each all faults end, and a last update must be chosen and reach all members.
 * Then the round is judged: what clients saw by the checker of linearizability, what nodes printed by comparing all of them, and what
 * clients were told by replaying the chain. The seed decides what is done, not when the machine does it.
 *
 * @module
 */
import { type GetOutcome, PaxosClient, type ProposeOutcome } from "../../src/client/client.ts";
import { writeAddress } from "../../src/net/addresses.ts";
import type { ClientOperation, OperationOutcome, RecordedOperation } from "../../src/sim/checkers/history.ts";
import { checkLinearizability, explainLinearizability } from "../../src/sim/checkers/linearizability.ts";
import { Random } from "../../src/machine/random.ts";
import { Cluster } from "../support/cluster.ts";
import { Judge } from "./judge.ts";
import { stateOf } from "./losses.ts";
import { FAULTY_NODE } from "./node.ts";
import { pause, Tormentor } from "./tormentor.ts";

/** How to torture. */
export interface TortureOptions {
  /** For about so long, in seconds: a round is not cut short. */
  readonly seconds: number;
  /** Decides what is done. */
  readonly seed: number;
  /** How many nodes found the cluster; one more comes and goes. */
  readonly nodes: number;
  /** Whether the nodes run with leases. */
  readonly master: boolean;
  /** How long faults go on in a round, in milliseconds; 8,000 if it is not given. */
  readonly roundMs?: number;
  /** The file of the composition that the nodes run, if it is not the usual one. */
  readonly nodeFile?: string;
}

/** What came of it. */
export interface TortureReport extends TortureOptions {
  /** How many rounds were judged. */
  readonly rounds: number;
  /** Operations of clients, by kind and outcome. */
  readonly operations: Readonly<Record<string, number>>;
  /** How many instances were chosen. */
  readonly instances: number;
  /** What was done. */
  readonly faults: Tormentor["counts"];
  /** What is wrong, a sentence each. */
  readonly violations: readonly string[];
}

const CLIENTS = 6;
const ROUND_MS = 8_000;
/** A client waits for up to so long between two operations, in milliseconds. */
const THINK_MS = 40;
/** Short enough that some outcomes are unknown, in milliseconds. */
const TIMEOUT_MS = 700;
/** When the faults are over an update must be chosen, and reach all members, within this time, in milliseconds; machines may be busy. */
const CALM_MS = 60_000;
/** Short, so that many leases end; the shortest that a slow machine keeps, in milliseconds. */
const LEASE_WINDOW_MS = 1000;
const MAX_STATES = 1_000_000;

/** Tortures; `progress` is told of each round. */
export async function torture(
  options: TortureOptions,
  progress: (line: string) => void = () => {},
): Promise<TortureReport> {
  const random = new Random(options.seed);
  const { roundMs = ROUND_MS, nodeFile } = options;
  const founders = Array.from({ length: options.nodes }, (_, index) => String.fromCharCode(65 + index));
  const other = String.fromCharCode(65 + options.nodes);
  let judge: Judge | null = null;
  await using cluster = await Cluster.create({
    ...{ names: founders, others: [other], program: FAULTY_NODE },
    serveArgs: [...options.master ? ["--master"] : [], ...nodeFile === undefined ? [] : ["--node", nodeFile]],
    settings: () => ({ leaseWindowMs: LEASE_WINDOW_MS }),
    printed: (name, line) => judge?.printed(name, line),
  });
  judge = new Judge(founders.map((name) => [name, writeAddress(cluster.nodes[name]!)]));
  await cluster.start();
  await cluster.founded().catch((error) => judge!.violations.push(`the cluster is not founded: ${error}`));
  const tormentor = new Tormentor(cluster, [...founders, other], random);
  const { cluster: name, nodes } = cluster;
  const clients = await Promise.all(Array.from({ length: CLIENTS }, () => PaxosClient.open({ cluster: name, nodes })));
  const counts = new Map<string, number>();
  const violations = () => [...tormentor.violations, ...judge.violations];
  let rounds = 0;
  try {
    const endMs = performance.now() + options.seconds * 1000;
    while (performance.now() < endMs && violations().length === 0) {
      const round = new Round(`round ${++rounds}`, cluster, judge, clients, random);
      await round.run(() => tormentor.torment(roundMs));
      for (const { operation, outcome } of round.history) {
        const kind = `${operation.type} ${outcome.type}`;
        counts.set(kind, (counts.get(kind) ?? 0) + 1);
      }
      progress(
        `${round.name}: ${round.history.length} operations, ${judge.next} instances, ${tormentor.counts.kills} kills`,
      );
    }
  } finally {
    for (const client of clients) client.close();
  }
  return {
    ...options,
    rounds,
    operations: Object.fromEntries([...counts].sort()),
    instances: judge.next,
    faults: tormentor.counts,
    violations: violations(),
  };
}

/** Operations on two values, judged at the end. */
class Round {
  readonly history: RecordedOperation[] = [];
  readonly keys: readonly string[];
  #moments = 0;

  constructor(
    readonly name: string,
    readonly cluster: Cluster,
    readonly judge: Judge,
    readonly clients: readonly PaxosClient[],
    readonly random: Random,
  ) {
    this.keys = [`${name}, a`, `${name}, b`];
  }

  async run(torment: () => Promise<void>): Promise<void> {
    let isOver = false;
    const work = async (client: PaxosClient, index: number) => {
      const seen = new Map<string, string | null>();
      for (let count = 0; !isOver; count++) {
        const key = this.random.pick(this.keys);
        const operation = { ...this.#draw(`${this.name}, ${index}.${count}`, seen.get(key) ?? null), key };
        const call = this.#moments++;
        const outcome = await this.#perform(client, operation);
        this.history.push({ client: index, call, return: this.#moments++, operation, outcome });
        if (outcome.type === "ok") seen.set(key, outcome.value);
        if (outcome.type === "chosen" && operation.type !== "read") seen.set(key, operation.value);
        await pause(this.random.unit() * THINK_MS);
      }
    };
    const works = this.clients.map(work);
    await torment();
    isOver = true;
    await Promise.all(works);
    if (await this.#settle()) this.#judge();
  }

  #draw(value: string, seen: string | null): ClientOperation {
    const kind = this.random.below(5);
    if (kind < 2) return { type: "read" };
    return kind === 2 ? { type: "write", value } : { type: "compareAndSet", expected: seen, value };
  }

  async #perform(client: PaxosClient, operation: ClientOperation & { key: string }): Promise<OperationOutcome> {
    const node = this.random.chance(0.5) ? this.random.pick(client.nodes) : undefined;
    const options = { key: operation.key, timeoutMs: TIMEOUT_MS, ...(node !== undefined && { node }) };
    if (operation.type === "read") return ofRead(await client.get(options));
    const expect = operation.type === "write" ? {} : { expect: operation.expected };
    return ofUpdate(await client.propose(operation.value, { ...options, ...expect }));
  }

  /** An update must be chosen, reach all members, and be replayed. */
  async #settle(): Promise<boolean> {
    const { cluster, judge, name: round, keys: [a, b] } = this;
    await cluster.client.propose(null, { key: a!, timeoutMs: CALM_MS });
    const told = await cluster.client.propose(null, { key: b!, timeoutMs: CALM_MS });
    if (told.outcome !== "chosen") {
      const all = await Promise.all(cluster.names.map((node) => cluster.client.status(node)));
      judge.violations.push(
        `${round}: nothing was chosen for ${CALM_MS} ms after the last fault: ${told.reason}; ${JSON.stringify(all)}`,
      );
      return false;
    }
    const isPast = ({ nodeInstanceNumber }: { nodeInstanceNumber: number }) => nodeInstanceNumber > told.instanceNumber;
    // From this answer the client also learns where the members are.
    const status = await cluster.client.status(told.node, { timeoutMs: CALM_MS });
    for (const { name } of status?.members ?? []) {
      try {
        await cluster.until(name, `instance ${told.instanceNumber}`, isPast, CALM_MS);
      } catch (error) {
        // It may have been removed, and has ended.
        if (cluster.running.has(name)) judge.violations.push(`${round}: ${error}`);
      }
    }
    judge.replay();
    if (judge.next <= told.instanceNumber) {
      const [name] = cluster.running.keys();
      judge.skipTo(stateOf(cluster, name!)!);
    }
    return true;
  }

  #judge(): void {
    const { judge } = this;
    const isWhole = judge.replayedAll;
    for (const { operation, outcome } of this.history) {
      if (operation.type !== "read" && isWhole) judge.compare(operation.value, outcome);
    }
    // What clients were not told nodes do tell: that makes the judgement stricter, and much faster.
    const end = this.#moments;
    const known = this.history.flatMap((record): RecordedOperation[] => {
      const { operation, outcome } = record;
      if (operation.type === "read") return outcome.type === "unknown" ? [] : [record];
      if (outcome.type !== "unknown") return [record];
      const instanceNumber = judge.placeOf(operation.value);
      if (instanceNumber === null) return isWhole ? [] : [record];
      return [{ ...record, return: end, outcome: { type: "chosen", instanceNumber } }];
    });
    const judged = checkLinearizability(known, MAX_STATES);
    if (judged.verdict === "LINEARIZABLE") return;
    const file = Deno.makeTempFileSync({ prefix: "paxos-torture-", suffix: ".jsonl" });
    Deno.writeTextFileSync(file, known.map((record) => `${JSON.stringify(record)}\n`).join(""));
    judge.violations.push(`${this.name}, its history in ${file}: ${explainLinearizability(judged)}`);
  }
}

function ofRead(told: GetOutcome): OperationOutcome {
  if (told.outcome !== "value") return { type: "unknown" };
  return { type: "ok", value: told.value, instanceNumber: told.instanceNumber };
}

function ofUpdate(told: ProposeOutcome): OperationOutcome {
  return told.outcome === "chosen" ? { type: "chosen", instanceNumber: told.instanceNumber } : { type: told.outcome };
}

if (import.meta.main) {
  const option = (name: string, other: number): number => {
    const at = Deno.args.indexOf(`--${name}`);
    return at < 0 ? other : Number(Deno.args[at + 1]);
  };
  const seed = option("seed", Math.floor(Math.random() * 2 ** 32));
  const [seconds, nodes, master] = [option("seconds", 60), option("nodes", 3), Deno.args.includes("--master")];
  console.error(`torture for ${seconds} s, seed ${seed}`);
  const report = await torture({ seconds, seed, nodes, master }, (line) => console.error(line));
  console.log(JSON.stringify(report, null, 2));
  Deno.exit(report.violations.length === 0 ? 0 : 1);
}
