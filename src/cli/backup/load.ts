// Writes the items of a plan to a cluster.
import type { PaxosClient, ProposeOutcome } from "../../client/client.ts";
import { MAX_UPDATE_BYTES } from "../../state/limits.ts";
import { type Item, type OnProgress, stepBytes } from "./item.ts";
import { type Action, type Items, type Plan, type PlanOptions, planWrites } from "./plan.ts";

type Unwritten = Pick<Exclude<ProposeOutcome, { outcome: "chosen" }>, "outcome" | "reason">;

/** Leaves room for the rest of the update. */
const MAX_ATOMIC_BYTES = MAX_UPDATE_BYTES - 1000;
/** Small enough that other clients' writes hardly wait. */
const BATCH_BYTES = 400_000;
/** How often to send a transaction again because another client has just created one of its keys. */
const MAX_ATTEMPTS = 5;

const CONFLICT: Unwritten = {
  outcome: "not_chosen",
  reason: "the cluster has another value: to replace it, add --overwrite",
};

export function needsBatches({ hasTransactions, bytes, writes }: Plan): boolean {
  return hasTransactions && writes > 1 && bytes > MAX_ATOMIC_BYTES;
}

export interface LoadListener {
  /** Called for a single key that the cluster does not get. */
  skipped(key: string, why: Unwritten): void;
  readonly onProgress: OnProgress;
}

/** Carries out a plan. Each write leaves a key as the input has it, so a new plan after an interruption leads to the same result. */
export class Loader {
  /** The number of items that are known to be written. */
  written = 0;

  constructor(
    private readonly client: PaxosClient,
    private readonly options: PlanOptions,
    private readonly listener: LoadListener,
  ) {}

  /** Returns why it has stopped early; `null` if it has not. Throws a `ReadError`. */
  async run(source: Items, plan: Plan): Promise<Unwritten | null> {
    const { client, listener, client: { clusterId } } = this;
    if (!plan.hasTransactions) {
      this.#reportConflicts(source, plan);
      await this.#writeEach(select(source, plan, "shrinks", "write"));
      return null;
    }
    for (const batch of transactionsOf(source, plan)) {
      const failure = await this.#writeTogether(batch);
      if (failure !== null) return failure;
      if (clusterId !== undefined && client.clusterId !== clusterId) {
        return { outcome: "unknown", reason: "the cluster was recovered or re-created meanwhile" };
      }
      listener.onProgress("writing", this.written, plan.writes);
    }
    this.#reportConflicts(source, plan);
    return null;
  }

  #reportConflicts(source: Items, plan: Plan): void {
    for (const { key } of select(source, plan, "conflict")) this.listener.skipped(key, CONFLICT);
  }

  async #writeTogether(items: readonly Item[]): Promise<Unwritten | null> {
    const { client, options: { overwrite, ...options } } = this;
    for (let attempt = 1; items.length > 0; attempt++) {
      const steps = items.map((item) => ({ op: "set", ...item, ...(!overwrite && { ifExists: false }) } as const));
      const outcome = await client.kv.txn(steps, options);
      if (outcome.outcome === "chosen") break;
      if (outcome.outcome === "unknown" || outcome.cause !== "condition" || attempt === MAX_ATTEMPTS) return outcome;
      const batch = { count: items.length, items: items.values.bind(items) };
      const plan = await planWrites(client, batch, this.options);
      this.#reportConflicts(batch, plan);
      items = [...select(batch, plan, "shrinks", "write")];
    }
    this.written += items.length;
    return null;
  }

  async #writeEach(items: Iterable<Item>): Promise<void> {
    const { client, listener, options: { overwrite, ...options } } = this;
    for (const { key, value } of items) {
      const outcome = await client.propose(value, { key, ...options, ...(!overwrite && { expect: null }) });
      if (outcome.outcome === "chosen") this.written++;
      else if (outcome.outcome === "unknown") return listener.skipped(key, outcome);
      else if (outcome.cause !== "condition") listener.skipped(key, outcome);
      else {
        const found = await client.get({ key });
        if (found.outcome !== "value" || found.value !== value) listener.skipped(key, CONFLICT);
      }
    }
  }
}

function* transactionsOf(source: Items, plan: Plan): Generator<Item[], void> {
  if (!needsBatches(plan)) return yield [...select(source, plan, "shrinks", "write")];
  // In this order the store is never larger than at the start or at the end.
  for (const action of ["shrinks", "write"] as const) {
    let [batch, bytes]: [Item[], number] = [[], 0];
    for (const item of select(source, plan, action)) {
      const more = stepBytes(item);
      if (bytes > 0 && bytes + more > BATCH_BYTES) {
        yield batch;
        [batch, bytes] = [[], 0];
      }
      batch.push(item);
      bytes += more;
    }
    yield batch;
  }
}

function* select(source: Items, { actions }: Plan, ...wanted: Action[]): Generator<Item, void> {
  if (!actions.some((action) => wanted.includes(action))) return;
  let index = 0;
  for (const item of source.items()) if (wanted.includes(actions[index++]!)) yield item;
}
