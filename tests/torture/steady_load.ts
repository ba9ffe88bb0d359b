import type { PaxosClient } from "../../src/client/client.ts";
import type { OperationOutcome, RecordedOperation } from "../../src/sim/checkers/history.ts";
import { pause } from "./tormentor.ts";

/** How long a client waits between two operations, in milliseconds. */
const THINK_MS = 5;

/** Clients that write and read one value. The last thing that they do is to read it. */
export class SteadyLoad {
  /** The longest time between two writes that were chosen, in milliseconds. */
  longestGapMs = 0;
  #chosenAtMs = performance.now();
  #moments = 0;
  #isOver = false;
  readonly #history: RecordedOperation[] = [];
  readonly #works: readonly Promise<void>[];

  constructor(readonly clients: readonly PaxosClient[]) {
    this.#works = clients.map((client, index) => this.#work(client, index));
  }

  /** Waits until another write is chosen, for this time at most. The wait counts as a gap. */
  async nextWrite(limitMs: number): Promise<void> {
    const lastMs = this.#chosenAtMs;
    while (this.#chosenAtMs === lastMs && performance.now() - lastMs < limitMs) await pause(THINK_MS);
    this.longestGapMs = Math.max(this.longestGapMs, performance.now() - this.#chosenAtMs);
  }

  async end(): Promise<readonly RecordedOperation[]> {
    this.#isOver = true;
    await Promise.all(this.#works);
    for (const [index, client] of this.clients.entries()) await this.#read(client, index);
    return this.#history;
  }

  async #work(client: PaxosClient, index: number): Promise<void> {
    for (let count = 0; !this.#isOver; count++) {
      if (count % 3 === 2) await this.#read(client, index);
      else await this.#write(client, index, `${index}.${count}`);
      await pause(THINK_MS);
    }
  }

  async #write(client: PaxosClient, index: number, value: string): Promise<void> {
    const call = this.#moments++;
    const told = await client.propose(value);
    const outcome: OperationOutcome = told.outcome === "chosen"
      ? { type: "chosen", instanceNumber: told.instanceNumber }
      : { type: told.outcome };
    this.#history.push({ client: index, call, return: this.#moments++, operation: { type: "write", value }, outcome });
    const nowMs = performance.now();
    if (told.outcome !== "chosen") return;
    this.longestGapMs = Math.max(this.longestGapMs, nowMs - this.#chosenAtMs);
    this.#chosenAtMs = nowMs;
  }

  async #read(client: PaxosClient, index: number): Promise<void> {
    const call = this.#moments++;
    const told = await client.get();
    const outcome: OperationOutcome = told.outcome === "value"
      ? { type: "ok", value: told.value, instanceNumber: told.instanceNumber }
      : { type: "unknown" };
    this.#history.push({ client: index, call, return: this.#moments++, operation: { type: "read" }, outcome });
  }
}
