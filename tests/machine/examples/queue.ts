// The guide's queue, without Zod.
import { collection, machine } from "@paxos/paxos/machine";

/** A job's key. It changes with each delivery, so it also serves as the worker's receipt. */
type Receipt = [visibleAt: number, id: number];

const MAX_ATTEMPTS = 5;
const NONE = { added: 0, finished: 0, failed: 0 };

export default machine({
  name: "queue",
  collections: {
    jobs: collection<Receipt, { task: string; attempts: number }>(),
    failed: collection<number, string>(),
    totals: collection<"all", typeof NONE>(),
  },
  commands: {
    add({ jobs, totals }, tasks: string[], { now }) {
      if (!Array.isArray(tasks)) throw new Error("give a list of tasks");
      const sum = { ...totals.get("all") ?? NONE };
      const ids = tasks.map((task) => {
        if (typeof task !== "string" || task.length > 10_000) throw new Error("a task must be a short text");
        jobs.set([now, ++sum.added], { task, attempts: 0 });
        return sum.added;
      });
      totals.set("all", sum);
      return ids;
    },
    /** Hides the oldest jobs for a while. Unless they are finished by then, another worker gets them. */
    take({ jobs, failed, totals }, { count, timeoutMs }: { count: number; timeoutMs: number }, { now }) {
      if (![count, timeoutMs].every((n) => Number.isInteger(n) && n > 0)) throw new Error("invalid count or timeoutMs");
      const taken = [];
      for (const [[visibleAt, id], { task, attempts }] of jobs.scan({ before: [now + 1], limit: count })) {
        jobs.delete([visibleAt, id]);
        if (attempts < MAX_ATTEMPTS) {
          const receipt: Receipt = [now + timeoutMs, id];
          jobs.set(receipt, { task, attempts: attempts + 1 });
          taken.push({ receipt, id, task, attempts: attempts + 1 });
        } else {
          const sum = totals.get("all")!;
          failed.set(id, task);
          totals.set("all", { ...sum, failed: sum.failed + 1 });
        }
      }
      return taken;
    },
    /** Returns for each receipt whether it was still valid. */
    finish({ jobs, totals }, receipts: Receipt[]) {
      const results = receipts.map((receipt) => jobs.delete(receipt));
      const sum = totals.get("all") ?? NONE;
      totals.set("all", { ...sum, finished: sum.finished + results.filter(Boolean).length });
      return results;
    },
  },
  queries: {
    totals: ({ totals }) => totals.get("all") ?? NONE,
    failed: ({ failed }, cursor?: number) => failed.scan({ cursor, limit: 20 }),
  },

  // For the simulator: a command that somebody may send, and what must always hold.
  sample(random, { jobs }) {
    if (random() < 0.3) return ["add", ["send a letter"]];
    if (random() < 0.7) return ["take", { count: 2, timeoutMs: 50 }];
    return ["finish", jobs.scan({ limit: 1 }).map(([receipt]) => receipt)];
  },
  check({ jobs, failed, totals }) {
    const { added, finished } = totals.get("all") ?? NONE;
    if (jobs.scan().length + failed.scan().length + finished !== added) throw new Error("a job is lost or duplicated");
  },
});
