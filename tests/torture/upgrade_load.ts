// What the clients of upgrade.ts do, and the checks of what they were told.
import type { PaxosClient } from "../../src/client/client.ts";
import type { RecordedOperation } from "../../src/sim/checkers/history.ts";
import { checkLinearizability, explainLinearizability } from "../../src/sim/checkers/linearizability.ts";
import type { Cluster } from "../support/cluster.ts";
import { HANG_MS, until } from "../support/until.ts";
import { CommandLoad } from "./command_load.ts";
import { FullStore } from "./full_store.ts";
import { SteadyLoad } from "./steady_load.ts";
import { checkTimers } from "./timer_runs.ts";

/** A state machine would take a write to the default key for a command. */
const REGISTER = { key: "register" };

/** Each client writes, reads and watches one key, keeps the store full, and optionally sends commands. */
export class UpgradeLoad {
  readonly #violations: string[] = [];
  readonly #register: SteadyLoad;
  readonly #commands: CommandLoad | null;
  /** The latest value that each client's watch has delivered. */
  readonly #watched: (string | null)[];
  #history: readonly RecordedOperation[] = [];

  static async start(clients: readonly PaxosClient[], hasCommands: boolean): Promise<UpgradeLoad> {
    return new UpgradeLoad(clients, await FullStore.start(clients), hasCommands);
  }

  private constructor(readonly clients: readonly PaxosClient[], readonly store: FullStore, hasCommands: boolean) {
    this.#register = new SteadyLoad(clients, REGISTER);
    this.#commands = hasCommands ? new CommandLoad(clients) : null;
    this.#watched = clients.map(() => null);
    for (const index of clients.keys()) {
      this.#watch(index).catch((error) => this.#violations.push(`the watch of client ${index} has failed: ${error}`));
    }
  }

  /** The number of calls by kind and outcome, once the load has ended. */
  get counts(): Record<string, number> {
    const calls = [
      ...this.#history.map(({ operation, outcome }) => `${operation.type} ${outcome.type}`),
      ...this.store.outcomes.flat().map((outcome) => `put ${outcome}`),
      ...this.#commands?.outcomes.flat().map((outcome) => `command ${outcome}`) ?? [],
    ];
    return Object.fromEntries([...Map.groupBy(calls, (call) => call)].map(([call, { length }]) => [call, length]));
  }

  /** A load whose calls all fail loses nothing, so this waits until each client is served again. */
  async awaitService(): Promise<void> {
    const served = (what: string, outcomes: readonly string[], wanted: string) => {
      const from = outcomes.length;
      return until(what, () => outcomes.slice(from), { holds: (recent) => recent.includes(wanted) });
    };
    await Promise.all(this.clients.map(async (client, index) => {
      const watched = this.#watched[index];
      await Promise.all([
        served(`client ${index} adds a key`, this.store.outcomes[index]!, "chosen"),
        served(`client ${index} finds the store full`, this.store.outcomes[index]!, "no_room"),
        this.#commands && served(`client ${index} runs a command`, this.#commands.outcomes[index]!, "chosen"),
        until(`client ${index} reads`, () => client.get(REGISTER), { holds: ({ outcome }) => outcome === "value" }),
        until(`the watch of client ${index} advances`, () => this.#watched[index] !== watched),
      ]);
    }));
  }

  /** Returns the longest time without an acknowledged write since the last call. */
  takeLongestPauseMs(): number {
    const { longestGapMs } = this.#register;
    this.#register.longestGapMs = 0;
    return longestGapMs;
  }

  async end(): Promise<void> {
    [this.#history] = await Promise.all([this.#register.end(), this.store.end(), this.#commands?.end()]);
  }

  /** Checks each node's data after the load has ended. Returns the violations. */
  async check({ client, names }: Cluster): Promise<string[]> {
    const violations = this.#violations;
    const checked = checkLinearizability(this.#history, 1_000_000);
    if (checked.verdict !== "LINEARIZABLE") violations.push(explainLinearizability(checked));
    await client.propose("last", { ...REGISTER, timeoutMs: HANG_MS });
    await until("all watches deliver the last value", () => this.#watched, {
      holds: (values) => values.every((value) => value === "last"),
    });
    for (const node of names) violations.push(...await this.store.check(client, node));
    if (this.#commands !== null) {
      violations.push(...await this.#commands.check(client, names, HANG_MS));
      violations.push(...await checkTimers(client, names, HANG_MS));
    }
    return violations;
  }

  async #watch(index: number): Promise<void> {
    for await (const event of this.clients[index]!.watch(REGISTER)) {
      if (event.kind === "update") this.#watched[index] = event.value;
    }
  }
}
