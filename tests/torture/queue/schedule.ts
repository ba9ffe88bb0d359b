// Spreads faults over a phase by its progress, so that each meets load whatever the speed of the host.
import process from "node:process";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

/** The clients print this and a fault. They get a line on standard input when the cluster has recovered. */
export const FAULT_REQUEST = "fault: ";

const KILLS = ["kill the leader", "kill a follower", "kill all nodes"] as const;
export const FAULTS_WHILE_FILLING = [...KILLS, "wipe the leader"] as const;
export const FAULTS_WHILE_EMPTYING = ["upgrade the machine", ...KILLS] as const;
export type Fault = typeof FAULTS_WHILE_FILLING[number] | typeof FAULTS_WHILE_EMPTYING[number];

const BATCH_SIZE = 100;
const THROTTLE_MS = 200;

/** Opened on first use, because the program that injects faults imports this module too. */
let input: AsyncIterator<string> | undefined;

export class Schedule {
  readonly faults: readonly Fault[];
  /** Runs from 0 to 1. */
  readonly progress: () => number;
  #done = 0;

  constructor(faults: readonly Fault[], progress: () => number) {
    this.faults = faults;
    this.progress = progress;
  }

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
    input ??= createInterface(process.stdin)[Symbol.asyncIterator]();
    for (const fault of this.faults) {
      while (this.progress() < this.#startOf(this.#done)) await sleep(10);
      console.log(FAULT_REQUEST + fault);
      if ((await input.next()).done) throw new Error("the program that injects faults has ended");
      await afterEach();
      this.#done++;
    }
  }

  #startOf(index: number): number {
    return (index + 0.5) / (this.faults.length + 1);
  }
}
