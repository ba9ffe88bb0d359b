// Records what the queue has told its clients, and decides from that whether every job has ended exactly once.
// Answers may be recorded in any order, because a worker can get a job before its producer gets the ID.

export const MAX_ATTEMPTS = 5;
const EXAMPLES_PER_RULE = 3;

export type Outcome<Answer> =
  | { readonly outcome: "chosen"; readonly answer: Answer }
  | { readonly outcome: "not_chosen" | "unknown" };

export interface Delivery {
  readonly id: number;
  readonly task: string;
  /** Counts from 1. */
  readonly attempts: number;
}

export interface Totals {
  readonly added: number;
  readonly finished: number;
  readonly failed: number;
}

interface Job {
  id: number | null;
  /** A bit for each attempt that a worker has received. */
  delivered: number;
  /** A bit for each attempt whose `finish` was confirmed. */
  finished: number;
  /** A bit for each attempt whose `finish` ended as unknown. */
  maybeFinished: number;
  failed: boolean;
}

export class Ledger {
  /** Jobs whose `add` or `finish` was confirmed. */
  readonly confirmed = { added: 0, finished: 0 };
  /** Commands that ended as unknown. */
  readonly unknown = { add: 0, take: 0, finish: 0 };
  readonly #jobs = new Map<string, Job>();
  readonly #ids = new Set<number>();
  readonly #adds: { tasks: readonly string[]; outcome: Outcome<unknown>["outcome"] }[] = [];
  readonly #violations = new Map<string, string[]>();
  #deliveries = 0;
  /** How many jobs the `take` commands with an unknown outcome can have handed out. */
  #maxUnseenDeliveries = 0;

  /** Returns tasks for one `add`. None is sent twice, so a duplicate is never the client's fault. */
  newTasks(count: number): string[] {
    return Array.from({ length: count }, () => {
      const task = `task ${this.#jobs.size}`;
      this.#jobs.set(task, { id: null, delivered: 0, finished: 0, maybeFinished: 0, failed: false });
      return task;
    });
  }

  recordAdd(tasks: readonly string[], result: Outcome<readonly number[]>): void {
    this.#adds.push({ tasks, outcome: result.outcome });
    if (result.outcome === "unknown") this.unknown.add++;
    if (result.outcome !== "chosen") return;
    this.confirmed.added += tasks.length;
    tasks.forEach((task, i) => this.#identify(task, result.answer[i]!));
  }

  recordTake(count: number, result: Outcome<readonly Delivery[]>): void {
    if (result.outcome === "unknown") {
      this.unknown.take++;
      this.#maxUnseenDeliveries += count;
    }
    if (result.outcome !== "chosen") return;
    for (const { id, task, attempts } of result.answer) {
      const job = this.#identify(task, id);
      if (job === undefined) continue;
      if (attempts > MAX_ATTEMPTS) this.#violate("attempted too often", task);
      if (job.delivered & 1 << attempts) this.#violate("one attempt delivered twice", task);
      job.delivered |= 1 << attempts;
      this.#deliveries++;
    }
  }

  recordFinish(deliveries: readonly Delivery[], result: Outcome<readonly boolean[]>): void {
    if (result.outcome === "unknown") this.unknown.finish++;
    for (const [i, { task, attempts }] of deliveries.entries()) {
      const job = this.#jobs.get(task);
      if (job === undefined) continue;
      if (result.outcome === "unknown") job.maybeFinished |= 1 << attempts;
      if (result.outcome !== "chosen" || !result.answer[i]) continue;
      if (job.finished !== 0) this.#violate("completed twice", task);
      job.finished |= 1 << attempts;
      this.confirmed.finished++;
    }
  }

  recordFailed(id: number, task: string): void {
    const job = this.#identify(task, id);
    if (job !== undefined) job.failed = true;
  }

  /**
   * Call it once the queue is empty. An unknown `add` has happened if its jobs have appeared. An unknown `finish` has
   * happened if it was for the last attempt, and the job has not ended otherwise. That leaves no tolerance: the queue's
   * totals must match exactly.
   */
  audit(totals: Totals): { counts: Record<string, number>; violations: string[] } {
    const counts = { added: 0, finished: 0, failed: 0, addedByUnknown: 0, finishedByUnknown: 0, attempts: 0 };
    for (const { tasks, outcome } of this.#adds) {
      const exists = tasks.some((task) => this.#jobs.get(task)!.id !== null);
      if (!exists) continue;
      if (outcome === "not_chosen") this.#violate("added although not chosen", tasks[0]!);
      if (outcome === "unknown") counts.addedByUnknown += tasks.length;
      counts.added += tasks.length;
      for (const task of tasks) {
        const { delivered, finished, maybeFinished, failed } = this.#jobs.get(task)!;
        const last = failed ? MAX_ATTEMPTS : 31 - Math.clz32(delivered | 1);
        counts.attempts += last;
        if (finished !== 0) {
          counts.finished++;
          if (failed) this.#violate("both completed and failed", task);
          else if (finished !== 1 << last) this.#violate("completed, but also delivered again", task);
        } else if (failed) counts.failed++;
        else if (maybeFinished & 1 << last) counts.finishedByUnknown++;
        else this.#violate("lost", task);
      }
    }
    counts.finished += counts.finishedByUnknown;
    const unseen = counts.attempts - this.#deliveries;
    if (unseen > this.#maxUnseenDeliveries) {
      this.#violate("attempts that nobody received", `${unseen}, of which ${this.#maxUnseenDeliveries} are explained`);
    }
    for (const name of ["added", "finished", "failed"] as const) {
      if (totals[name] === counts[name]) continue;
      this.#violate("wrong total", `${totals[name]} ${name} instead of ${counts[name]}`);
    }
    const violations = [...this.#violations]
      .map(([rule, cases]) => `${rule} (${cases.length}): ${cases.slice(0, EXAMPLES_PER_RULE).join("; ")}`);
    return { counts, violations };
  }

  /** Tasks and IDs must correspond one to one. */
  #identify(task: string, id: number): Job | undefined {
    const job = this.#jobs.get(task);
    if (job === undefined) return void this.#violate("never added", task);
    if (job.id === null && this.#ids.has(id)) this.#violate("ID used twice", task);
    if ((job.id ??= id) !== id) this.#violate("added twice", task);
    this.#ids.add(id);
    return job;
  }

  #violate(rule: string, example: string): void {
    if (!this.#violations.has(rule)) this.#violations.set(rule, []);
    this.#violations.get(rule)!.push(example);
  }
}
