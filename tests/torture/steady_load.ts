import type { PaxosClient } from "../../src/client/client.ts";
import type { OperationOutcome, RecordedOperation } from "../../src/sim/checkers/history.ts";
import { sleep } from "../support/until.ts";

/** How long a client waits between two operations, in milliseconds. */
const THINK_MS = 5;

/** Clients that keep writing and reading one key and record the history. Each ends with a final read. */
export class SteadyLoad {
  /** The longest time between two writes that were chosen, in milliseconds. */
  longestGapMs = 0;
  #chosenAtMs = performance.now();
  #logicalTime = 0;
  #isOver = false;
  readonly #history: RecordedOperation[] = [];
  readonly #workers: readonly Promise<void>[];

  /** `target` names the key, if it is not the default one. */
  constructor(readonly clients: readonly PaxosClient[], readonly target: { readonly key?: string } = {}) {
    this.#workers = clients.map((client, index) => this.#work(client, index));
  }

  async end(): Promise<readonly RecordedOperation[]> {
    this.#isOver = true;
    await Promise.all(this.#workers);
    for (const [index, client] of this.clients.entries()) await this.#read(client, index);
    return this.#history;
  }

  async #work(client: PaxosClient, index: number): Promise<void> {
    for (let count = 0; !this.#isOver; count++) {
      if (count % 3 === 2) await this.#read(client, index);
      else await this.#write(client, index, `${index}.${count}`);
      await sleep(THINK_MS);
    }
  }

  async #write(client: PaxosClient, index: number, value: string): Promise<void> {
    const call = this.#logicalTime++;
    const result = await client.propose(value, this.target);
    const outcome: OperationOutcome = result.outcome === "chosen"
      ? { type: "chosen", instanceNumber: result.instanceNumber }
      : { type: result.outcome };
    this.#history.push({
      client: index,
      call,
      return: this.#logicalTime++,
      operation: { type: "write", value },
      outcome,
    });
    const nowMs = performance.now();
    if (result.outcome !== "chosen") return;
    this.longestGapMs = Math.max(this.longestGapMs, nowMs - this.#chosenAtMs);
    this.#chosenAtMs = nowMs;
  }

  async #read(client: PaxosClient, index: number): Promise<void> {
    const call = this.#logicalTime++;
    const result = await client.get(this.target);
    const outcome: OperationOutcome = result.outcome === "value"
      ? { type: "ok", value: result.value, instanceNumber: result.instanceNumber }
      : { type: "unknown" };
    this.#history.push({ client: index, call, return: this.#logicalTime++, operation: { type: "read" }, outcome });
  }
}
