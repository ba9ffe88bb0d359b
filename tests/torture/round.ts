import type { Random } from "../../src/machine/define/random.ts";
import type { ClientOperation, OperationOutcome, RecordedOperation } from "../../src/sim/checkers/history.ts";
import { checkLinearizability, explainLinearizability } from "../../src/sim/checkers/linearizability.ts";
import type { Cluster } from "../support/cluster.ts";
import { sleep, until } from "../support/until.ts";
import type { ChainChecker } from "./chain_checker.ts";
import { PATIENT_MS, type Target, type TortureClient } from "./clients.ts";
import { wholeStateOf } from "./losses.ts";

const OPERATIONS = ["read", "read", "write", "compareAndSet", "compareAndSet"] as const;
/** Maximum delay between a client's operations. */
const THINK_MS = 40;
/** Time allowed for an update to reach all members once faults end. Generous, because the host may be busy. */
export const RECOVERY_MS = 60_000;
/** The share of plain writes that are large, if any are. */
const LARGE_SHARE = 0.15;
const MAX_STATES = 1_000_000;

export const isSuccess = ({ type }: OperationOutcome): boolean => type === "ok" || type === "chosen";

/** One period of faults and client operations on two keys, checked at its end. */
export class Round {
  readonly history: RecordedOperation[] = [];
  readonly keys: readonly string[];
  #logicalTime = 0;

  constructor(
    readonly name: string,
    readonly cluster: Cluster,
    readonly checker: ChainChecker,
    readonly clients: readonly TortureClient[],
    readonly random: Random,
    /** The maximum size of the large values among the writes; 0 for none. */
    readonly valueBytes: number = 0,
  ) {
    this.keys = [`${name}, a`, `${name}, b`];
  }

  /** Keeps all clients busy during the faults, and checks the round. Returns the operations begun during the faults. */
  async run(injectFaults: () => Promise<void>): Promise<RecordedOperation[]> {
    let isOver = false;
    const work = async (client: number) => {
      while (!isOver) {
        await this.perform(client, this.random.pick(OPERATIONS), this.random.pick(this.keys));
        await sleep(this.random.unit() * THINK_MS);
      }
    };
    const report = (error: unknown) => this.checker.violations.push(`${this.name}: ${error}`);
    const workers = this.clients.map((_, client) => work(client).catch(report));
    await injectFaults();
    isOver = true;
    await Promise.all(workers);
    const duringFaults = [...this.history];
    await this.#serveEveryClient().catch(report);
    await this.finish();
    return duringFaults;
  }

  /** Has the client with this index perform one operation, and records it. */
  async perform(
    client: number,
    type: ClientOperation["type"],
    key: string,
    target?: Target,
  ): Promise<OperationOutcome> {
    const call = this.#logicalTime++;
    const { random, valueBytes } = this;
    const label = `${this.name}, ${client}.${call}`;
    // A compare-and-set may expect a large value already, and two would exceed the limit of an update.
    const isLarge = valueBytes > 0 && type === "write" && target === undefined && random.chance(LARGE_SHARE);
    const value = isLarge ? label.padEnd(valueBytes / random.pick([1, 2, 10, 50]), ` ${call}`) : label;
    const performed = await this.clients[client]!.perform(type, key, value, target);
    this.history.push({ client, call, return: this.#logicalTime++, ...performed });
    return performed.outcome;
  }

  /** Checks recovery and the history. Call it once all faults and operations have ended. */
  async finish(): Promise<void> {
    if (await this.#settle()) this.#check();
  }

  /**
   * Each client must read and write after the faults. On a slow host, all its earlier operations may have timed out.
   */
  async #serveEveryClient(): Promise<void> {
    let failures = 0;
    for (const [client, { kind }] of this.clients.entries()) {
      const key = this.keys[client % this.keys.length]!;
      for (const type of ["read", "write"] as const) {
        const attempt = async () => {
          // A running node need not be a member, so each failure moves on to the next one.
          const nodes = [...this.cluster.running.keys()];
          const target = { node: nodes[failures % nodes.length]!, timeoutMs: PATIENT_MS };
          const outcome = await this.perform(client, type, key, target);
          if (!isSuccess(outcome)) failures++;
          return outcome;
        };
        const options = { holds: isSuccess, timeoutMs: RECOVERY_MS, intervalMs: THINK_MS };
        await until(`a ${kind} ${type} succeeds after the last fault`, attempt, options);
      }
    }
  }

  /** Commits a final update, waits for all members to learn it, and replays the chain. False if none is chosen. */
  async #settle(): Promise<boolean> {
    const { cluster, checker, name: round } = this;
    // The round's keys stay as they are, because a node may still be working on a write that its client has given up.
    const commit = () => cluster.client.propose(null, { key: `${round}, end`, timeoutMs: RECOVERY_MS });
    await commit();
    const result = await commit();
    if (result.outcome !== "chosen") {
      const all = await Promise.all(cluster.names.map((node) => cluster.client.status(node)));
      checker.violations.push(
        `${round}: nothing was chosen for ${RECOVERY_MS} ms after the last fault: ${result.reason}; ${
          JSON.stringify(all)
        }`,
      );
      return false;
    }
    const isPast = ({ nodeInstanceNumber }: { nodeInstanceNumber: number }) =>
      nodeInstanceNumber > result.instanceNumber;
    // From this answer the client also learns where the members are.
    const status = await cluster.client.status(result.node, { timeoutMs: RECOVERY_MS });
    for (const { name } of status?.members ?? []) {
      try {
        await cluster.until(name, `instance ${result.instanceNumber}`, isPast, RECOVERY_MS);
      } catch (error) {
        // A removed node may have exited.
        if (cluster.running.has(name)) checker.violations.push(`${round}: ${error}`);
      }
    }
    checker.replay();
    if (checker.next <= result.instanceNumber) {
      checker.skipTo(wholeStateOf(cluster, result.node));
    }
    return true;
  }

  #check(): void {
    const { checker } = this;
    const hasFullChain = checker.replayedAll;
    for (const { operation, outcome } of this.history) {
      if (operation.type !== "read" && hasFullChain) checker.compare(operation.value, outcome);
    }
    // Resolve unknown outcomes from the nodes' logs, which makes the check stricter and much faster.
    const end = this.#logicalTime;
    const known = this.history.flatMap((record): RecordedOperation[] => {
      const { operation, outcome } = record;
      if (operation.type === "read") return outcome.type === "unknown" ? [] : [record];
      if (outcome.type !== "unknown") return [record];
      const instanceNumber = checker.instanceOf(operation.value);
      if (instanceNumber === null) return hasFullChain ? [] : [record];
      return [{ ...record, return: end, outcome: { type: "chosen", instanceNumber } }];
    });
    const checked = checkLinearizability(known, MAX_STATES);
    if (checked.verdict === "LINEARIZABLE") return;
    const file = Deno.makeTempFileSync({ prefix: "paxos-torture-", suffix: ".jsonl" });
    Deno.writeTextFileSync(file, known.map((record) => `${JSON.stringify(record)}\n`).join(""));
    checker.violations.push(`${this.name}, its history in ${file}: ${explainLinearizability(checked)}`);
  }
}
