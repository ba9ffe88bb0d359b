// Spreads faults over a phase by its progress, so that each meets load whatever the speed of the host.
import { setTimeout as sleep } from "node:timers/promises";

/** The clients print this and a fault. They get a line on standard input when the cluster has recovered. */
export const FAULT_REQUEST = "fault: ";

const KILLS = ["kill the leader", "kill a follower", "kill all nodes"] as const;
export const FAULTS_WHILE_FILLING = [...KILLS, "wipe the leader"] as const;
export const FAULTS_WHILE_EMPTYING = ["upgrade the machine", ...KILLS] as const;
export type Fault = typeof FAULTS_WHILE_FILLING[number] | typeof FAULTS_WHILE_EMPTYING[number];

const BATCH_SIZE = 100;
const THROTTLE_MS = 200;

export class Schedule {
  #done = 0;

  /** `progress` runs from 0 to 1. */
  constructor(readonly faults: readonly Fault[], readonly progress: () => number) {}

  get isOver(): boolean {
    return this.#done === this.faults.length;
  }

  /** Returns the number of jobs for a client's next command. During a long fault, it saves jobs for the later ones. */
  async nextBatch(): Promise<number> {
    if (this.isOver || this.progress() < this.#startOf(this.#done + 0.8)) return BATCH_SIZE;
    await sleep(THROTTLE_MS);
    return 1;
  }

  async run(afterEach: () => Promise<void>): Promise<void> {
    for (const fault of this.faults) {
      while (this.progress() < this.#startOf(this.#done)) await sleep(10);
      console.log(FAULT_REQUEST + fault);
      if (await Deno.stdin.read(new Uint8Array(100)) === null) {
        throw new Error("the program that injects faults has ended");
      }
      await afterEach();
      this.#done++;
    }
  }

  #startOf(index: number): number {
    return (index + 0.5) / (this.faults.length + 1);
  }
}
